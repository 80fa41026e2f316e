//! Checks with glusterd, and with the records of lockstep, that a volume has nothing to heal.

use std::time::{Duration, Instant};

use super::{Lab, pause_before_next_check};

/// How long a file may be listed as pending heal because it is being written, as during a checkpoint.
const CHECKPOINT_TIME: Duration = Duration::from_secs(10);

impl Lab {
    /// Asserts that glusterd reports no pending heals for `volume`, and that both replicas are current if it is in
    /// lockstep.
    #[track_caller]
    pub fn assert_healed(&self, volume: &str) {
        if self.is_in_lockstep(volume) {
            for node in &self.nodes[..2] {
                assert_eq!(self.current_replica(node, volume), "both", "the record on {node}");
            }
        }
        if let Err(info) = self.await_empty_heal_info(volume) {
            panic!("{info}");
        }
    }

    /// Like [`Lab::assert_healed`], for the volume `data00` after its service has moved.
    ///
    /// A client marks a file as clean up to a second after its last write. If it is unmounted before that, glusterd
    /// lists the file on both bricks until the next self-heal, although neither is stale. So this starts one, but only
    /// if no brick blames the other. A lockstep volume has no self-heal, and must be left clean.
    #[track_caller]
    pub fn assert_healed_after_move(&self) {
        if self.is_in_lockstep("data00") {
            return self.assert_healed("data00");
        }
        let Err(info) = self.await_empty_heal_info("data00") else { return };
        for node in ["node01", "node02"] {
            let blamed = self.sh(node, "find /glvol00/brick/.glusterfs/indices/xattrop -type f ! -name 'xattrop-*'");
            assert_eq!(blamed, "", "{info}");
        }
        self.gluster("volume heal data00");
        self.assert_healed("data00");
    }

    pub fn is_in_lockstep(&self, volume: &str) -> bool {
        self.succeeds(&self.nodes[0], &format!("systemctl is-enabled bricklayer-lockstep-{volume}"))
    }

    /// The node with the only current replica of a lockstep volume, or `both`, according to the record on `node`.
    #[track_caller]
    pub fn current_replica(&self, node: &str, volume: &str) -> String {
        let record = self.sh(node, &format!("cat /var/lib/bricklayer/lockstep/{volume}/record"));
        record.split([' ', '@']).nth(2).expect("a record has four fields").to_owned()
    }

    /// glusterd also lists files that are being written, such as `pg_control` during a checkpoint, so this retries for
    /// a few seconds. The error is its last report.
    #[track_caller]
    fn await_empty_heal_info(&self, volume: &str) -> Result<(), String> {
        let start = Instant::now();
        loop {
            let info = self.gluster(&format!("volume heal {volume} info"));
            let counts: Vec<&str> =
                info.lines().filter_map(|line| line.strip_prefix("Number of entries: ")).map(str::trim).collect();
            if !counts.is_empty() && counts.iter().all(|count| *count == "0") {
                return Ok(());
            }
            if start.elapsed() > CHECKPOINT_TIME {
                return Err(info);
            }
            pause_before_next_check(start);
        }
    }
}
