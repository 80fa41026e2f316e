//! Tests that a database session outlasts the loss of one replica and its resync.

use std::thread::sleep;

use super::cluster::Cluster;
use super::faults::Fault;
use crate::lab::timing::failover::STEADY_TIME;

/// Causes a fault on `node`, lets the service run on the replica of `survivor`, and waits for the resync.
pub fn survive(cluster: &Cluster, fault: Fault, (node, survivor): (&str, &str)) {
    fault.cause(&cluster.lab, node);
    cluster.wait_for_record(survivor, survivor);
    sleep(STEADY_TIME);
    fault.repair(&cluster.lab, node);
    cluster.wait_until_resynced();
}

/// `soak/lockstep.rs` has the other losses.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_session_survives_a_power_cut_of_the_standby() {
    let cluster = Cluster::deploy();
    let (active, standby) = cluster.active_and_standby();
    let client = cluster.start_client();
    survive(&cluster, Fault::PowerCut, (standby, active));
    cluster.assert_undisturbed(client);
    cluster.lab.keep_for_next_test();
}
