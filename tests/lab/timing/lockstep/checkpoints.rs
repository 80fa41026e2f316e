//! Shows which files a resync reads. A bait is a file that differs on the bricks, although no client has changed it. A
//! resync that reads it also repairs it.

use super::cluster::Cluster;
use crate::lab::timing::failover::NODES;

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
