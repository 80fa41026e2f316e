//! Tests the faults that lose rows, or leave the service down, if the safety of two replicas depends on timers.

use std::thread::sleep;
use std::time::Duration;

use super::cluster::Cluster;
use super::faults::Fault;
use crate::lab::harness::{Lab, Release};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME};

/// Causes a fault on the standby node, and cuts the power of the active one after `delay`.
fn cut_active_node_after(fault: Fault, delay: Duration) {
    let cluster = Cluster::deploy();
    let (active, standby) = cluster.active_and_standby();
    let client = cluster.start_client();
    fault.cause(&cluster.lab, standby);
    sleep(delay);
    Fault::PowerCut.cause(&cluster.lab, active);
    cluster.lab.wait_until_fenced(standby, active);
    // The service must start before the fault is repaired.
    cluster.active_and_standby();
    fault.repair(&cluster.lab, standby);
    cluster.assert_intact(client);
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_reset_connection_and_a_power_cut_of_the_active_node_lose_no_rows() {
    cut_active_node_after(Fault::BrickIsReset, Duration::from_millis(800));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn after_a_dead_brick_and_a_power_cut_of_the_active_node_the_service_starts_by_itself() {
    cut_active_node_after(Fault::BrickDies, Duration::from_millis(1500));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_service_fails_over_if_fencing_succeeds_after_forty_seconds_and_the_node_stays_off() {
    let cluster = Cluster::deploy();
    let lab = &cluster.lab;
    let (active, standby) = cluster.active_and_standby();
    let client = cluster.start_client();
    lab.block_hypervisor(standby);
    Fault::PowerCut.cause(lab, active);
    sleep(Duration::from_secs(40));
    assert_eq!(lab.owner(standby, SERVICE), None, "the service has started without fencing");
    lab.set_hypervisor_mode("only-off");
    lab.unblock_hypervisor(standby);
    lab.wait_until_fenced(standby, active);
    lab.wait_for_service_on(standby, SERVICE);
    lab.bricklayer(&["status", &cluster.spec])
        .prints(&format!("only the replica of volume data00 on {standby} is current"));
    sleep(STEADY_TIME);
    lab.set_hypervisor_mode("works");
    lab.run(&["boot", active]).exits(0);
    cluster.assert_intact(client);
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn without_its_only_current_replica_a_service_on_debian_13_stops_and_its_node_is_not_fenced() {
    let cluster = Cluster::deploy_on(Lab::up_with(Release::Trixie, &NODES));
    let lab = &cluster.lab;
    let (active, standby) = cluster.active_and_standby();
    let client = cluster.start_client();
    Fault::BrickDies.cause(lab, active);
    cluster.wait_for_record(standby, standby);
    sleep(STEADY_TIME);
    Fault::LinkDown("storage").cause(lab, standby);
    lab.wait_until(active, "! grep -q /gldata00 /proc/mounts && ! pidof postgres");
    lab.wait_for_service_on(standby, SERVICE);
    assert!(!lab.sh(standby, "crm_mon -1 --output-as=xml").contains("<fence_event"), "a node was fenced");
    Fault::LinkDown("storage").repair(lab, standby);
    Fault::BrickDies.repair(lab, active);
    cluster.assert_intact(client);
}
