//! Tests which files a resync reads. A bait is a file that differs on the bricks, although no client has changed it. A
//! resync that reads it also repairs it.

use std::thread::sleep;

use super::cluster::Cluster;
use super::faults::Fault;
use crate::lab::timing::failover::{NODES, STEADY_TIME};

pub const VOLATILE: &str = "/run/bricklayer/lockstep-data00";

impl Cluster {
    pub fn lay_bait(&self) {
        self.lab.sh(self.active_and_standby().0, "echo nodeXX >/gldata00/bait && sync /gldata00/bait && sleep 3");
        for node in NODES {
            self.lab.sh(node, "cd /glvol00/brick && hostname 1<>bait && touch -d @1 bait && sync bait");
        }
        self.await_checkpoints();
    }

    /// Waits until each node has a checkpoint that is later than this call.
    pub fn await_checkpoints(&self) {
        let now = jiff::Timestamp::now().as_second();
        for node in NODES {
            self.wait_until(node, &format!("read -r time _ <{VOLATILE}/checkpoint && [ $time -gt {now} ]"));
        }
    }

    pub fn has_read_bait(&self) -> bool {
        self.wait_until_current();
        let [first, second] = NODES.map(|node| self.lab.sh(node, "cat /glvol00/brick/bait"));
        first == second
    }
}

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
    cluster.lab.keep_for_next_test();
}
