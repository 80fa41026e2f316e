//! Tests `service recover` and `node replace` without lockstep, where they change the bricks that the heal gate knows.

use crate::lab::functional::recovery::{COUNT, recover_without_node02};
use crate::lab::harness::TUNED_SPEC;
use crate::lab::soak::replace_node::{
    NEW_BRICK_PATH, assert_nothing_lost, reinstall_node02_under_load, replace_node02,
};
use crate::lab::timing::failover::{SERVICE, VIP};
use crate::lab::timing::heal_gate::deploy_without_lockstep;
use crate::lab::timing::lockstep::cluster::WITHOUT_LOCKSTEP;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_recovery_removes_the_lost_brick_and_leaves_its_data_alone() {
    let (lab, spec) = deploy_without_lockstep(&[]);
    recover_without_node02(&lab, &spec, "node02 is not available");

    // The lost node is repaired. The data on its disk is older, and bricklayer does not touch it until an administrator
    // deletes it.
    lab.set_hypervisor_mode("works");
    lab.run(&["boot", "node02"]).exits(0);
    lab.wait_until_booted("node02");
    lab.bricklayer(&["apply", "--yes", "--timeout", "15s", &spec]).prints("is no longer a brick of volume data00");
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
    lab.sh("node02", "rm -rf /glvol00/brick");
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec]).exits(0);
    lab.assert_healed("data00");
    assert_eq!(lab.plan(&spec).code, 0);
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_heal_gate_and_the_guard_follow_a_replaced_node_to_its_new_brick_path() {
    let (lab, _) = deploy_without_lockstep(&[]);
    let client = reinstall_node02_under_load(&lab);

    let spec = lab.spec_from(TUNED_SPEC, &[WITHOUT_LOCKSTEP, NEW_BRICK_PATH]);
    replace_node02(&lab, &spec);
    lab.sh("node01", "cibadmin --query | grep -q 'node02:/glvol00/brick2\"'");
    lab.sh("node01", "grep -q 'node02m /glvol00/brick2$' /etc/systemd/system/glusterd.service.d/bricklayer.conf");
    lab.apply(&spec).exits(0);
    assert_eq!(lab.plan(&spec).code, 0);
    // The database stops once, for the new path.
    assert_nothing_lost(&lab, &spec, client, 1);
}
