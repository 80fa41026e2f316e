//! Tests which files a resync reads after a power cut of one node, a clean stop, and a power cut of both nodes.

use std::thread::sleep;

use crate::lab::timing::failover::STEADY_TIME;
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn unchanged_files_are_read_only_if_both_nodes_have_crashed() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    lab.sh(active, "cd /gldata00 && echo old | tee lost half-done && sync lost half-done");
    cluster.lay_bait();

    // The standby loses a write that has no mark any more, and has a change that the other node has never seen.
    lab.sh(active, "echo new 1<>/gldata00/lost");
    sleep(STEADY_TIME);
    lab.sh(standby, "cd /glvol00/brick && echo old 1<>lost && chmod 700 half-done && sync lost half-done");
    Fault::PowerCut.cause(lab, standby);
    cluster.wait_for_record(active, active);
    assert!(!cluster.has_read_bait());
    assert_eq!(lab.sh(standby, "cd /glvol00/brick && cat lost && test ! -x half-done"), "new\n");

    lab.bricklayer(&["cluster", "stop", "--yes", &cluster.spec]).exits(0);
    Fault::Blackout.cause(lab, active);
    lab.boot_all();
    lab.bricklayer(&["cluster", "start", &cluster.spec]).exits(0);
    assert!(!cluster.has_read_bait());

    Fault::Blackout.cause(lab, active);
    lab.boot_all();
    assert!(cluster.has_read_bait());
    cluster.wait_until_resynced();
}
