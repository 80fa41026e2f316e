//! Two faults in a row, of which the gate tests one variation each.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::timing::failover::{
    NODES, STEADY_TIME, VIP, apply_and_assert_recovered, kill_standby_brick_and_cut_active_node,
};
use crate::lab::timing::heal_gate::{JOIN_AT_BOOT, deploy_without_lockstep};
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::double_faults::cut_active_node_after;
use crate::lab::timing::lockstep::faults::Fault;

/// The healer's path depends on the order in which it meets the old and the new name, so this renames many files.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_rename_in_each_of_two_outages_leaves_equal_replicas() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let each = |command: &str| {
        lab.sh(active, &format!("cd /gldata00/renamed && for n in $(seq 8); do {command} || exit; done && sync ."));
    };
    lab.sh(active, "mkdir /gldata00/renamed");
    each("echo $n >a$n && sync a$n");
    for rename in ["mv a$n b$n", "mv b$n c$n"] {
        Fault::BrickDies.cause(lab, standby);
        cluster.wait_for_record(active, active);
        each(rename);
        Fault::BrickDies.repair(lab, standby);
        cluster.wait_until_resynced();
    }
    each("echo other >b$n && sync b$n");
    for node in NODES {
        assert_eq!(lab.sh(node, "cat /glvol00/brick/renamed/c? | xargs"), "1 2 3 4 5 6 7 8\n");
    }
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_reset_connection_and_a_power_cut_of_the_active_node_lose_no_rows() {
    cut_active_node_after(Fault::BrickIsReset, Duration::from_millis(800));
}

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
