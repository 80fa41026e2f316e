//! Tests a dead brick, and then a power cut of the other node.

use std::thread::sleep;

use crate::lab::timing::failover::{
    STEADY_TIME, VIP, apply_and_assert_recovered, kill_standby_brick_and_cut_active_node,
};
use crate::lab::timing::heal_gate::{JOIN_AT_BOOT, deploy_without_lockstep};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn apply_starts_the_service_after_a_dead_brick_and_a_power_cut_of_the_active_node() {
    let (lab, spec) = deploy_without_lockstep(&[JOIN_AT_BOOT]);
    let client = kill_standby_brick_and_cut_active_node(&lab);
    lab.wait_until("node01", "journalctl -q -b -u glusterd | grep 'may be in split-brain'");
    apply_and_assert_recovered(&lab, &spec);
    sleep(STEADY_TIME);
    client.stop().assert_no_rows_lost(&lab, VIP);
    lab.sh("node01", "test ! -e /run/bricklayer/stopped-bricks");
}
