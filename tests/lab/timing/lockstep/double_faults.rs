//! Tests the faults that lose rows, or leave the service down, if the safety of two replicas depends on timers.

use std::thread::sleep;
use std::time::Duration;

use super::cluster::Cluster;
use super::faults::Fault;

/// Causes a fault on the standby node, and cuts the power of the active one after `delay`.
pub fn cut_active_node_after(fault: Fault, delay: Duration) {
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
