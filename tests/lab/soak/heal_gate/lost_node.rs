//! Tests `service recover` and `node replace` without lockstep, where they change the bricks that the heal gate knows.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::lab::functional::recovery::{COUNT, black_out};
use crate::lab::harness::{Lab, TUNED_SPEC, report};
use crate::lab::soak::replace_node::{
    NEW_BRICK_PATH, assert_nothing_lost, reinstall_node02_under_load, replace_node02,
};
use crate::lab::timing::failover::{SERVICE, VIP};
use crate::lab::timing::heal_gate::{GATE_UPDATE_TIME, deploy_without_lockstep};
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

/// Recovers the service with the single commands, after a blackout. In between, `status` must print `why_it_waits`.
#[track_caller]
fn recover_without_node02(lab: &Lab, spec: &str, why_it_waits: &str) {
    black_out(lab);

    // `status` names the command that unblocks the cluster.
    lab.wait_until("node01", "systemctl is-active --quiet pacemaker");
    lab.bricklayer(&["status", spec]).exits(2).prints("cluster recover");
    let refused = lab.bricklayer(&["node", "confirm-off", "node01", "--off", "node01", spec]);
    refused.exits(3).prints("node01 answers, so it is not off");
    lab.bricklayer(&["node", "confirm-off", "node02", spec]).exits(1);
    lab.bricklayer(&["node", "confirm-off", "node02", "--off", "node02", spec])
        .exits(0)
        .prints("goes on without node02");
    lab.wait_until_within(
        Duration::from_secs(120),
        "node01",
        "attrd_updater --name healgate-data00 --query | grep -q 'value=.0.'",
    );
    sleep(GATE_UPDATE_TIME);
    assert_eq!(lab.owner("node01", SERVICE), None, "the service started although its replica may be stale");
    lab.bricklayer(&["status", "-v", spec]).exits(2).prints(why_it_waits);

    let recover = ["service", "recover", SERVICE, "--from", "node01", "--off", "node02", spec];
    let began = Instant::now();
    lab.bricklayer(&recover).exits(0).prints("service service01: started on node01");
    report(&format!("recovered in {:.1} s", began.elapsed().as_secs_f64()));
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
    lab.bricklayer(&recover).exits(0);
}
