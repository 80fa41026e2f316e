//! Speeds up a commit: one small write, and then a flush. If the last flush has ended a commit, the server syncs the next
//! write without waiting for its flush. A wrong guess costs only that sync.

use std::time::Duration;

/// The client cuts larger writes into pieces.
const MOST_BYTES: usize = 128 << 10;
/// One of so many commits takes the slower way, in case the disks have changed.
const TRIAL_INTERVAL: usize = 128;
const SAMPLES: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// One request. But the brick also syncs the time of the change, which takes a second flush of its disk.
    SyncedWrite,
    /// Two requests, and one flush of the disk.
    WriteThenSync,
}

#[derive(Default)]
pub struct Commits {
    has_synced_writes: bool,
    writes_since_flush: usize,
    is_expected: bool,
    count: usize,
    /// The latest durations of each way.
    times: [[Option<Duration>; SAMPLES]; 2],
}

impl Commits {
    /// With `storage.linux-io_uring` or `storage.linux-aio`, a brick would not sync a write that asks for it. GlusterFS
    /// changes the first option only while the volume is stopped, and the second one fails each write of an image.
    pub fn for_volume(info: &str) -> Self {
        Self { has_synced_writes: !info.is_empty() && !info.contains("storage.linux-"), ..Self::default() }
    }

    /// `None` unless a flush is likely to follow this write.
    pub fn way_for(&mut self, bytes: usize) -> Option<Way> {
        self.writes_since_flush += 1;
        (self.is_expected && self.writes_since_flush == 1 && bytes <= MOST_BYTES).then(|| {
            self.count += 1;
            // The shortest time ignores a stall.
            let [synced, separate] = self.times.map(|it| it.into_iter().min().flatten());
            let is_trial = self.count.is_multiple_of(TRIAL_INTERVAL);
            if self.has_synced_writes && (synced <= separate) != is_trial {
                Way::SyncedWrite
            } else {
                Way::WriteThenSync
            }
        })
    }

    pub fn note_time(&mut self, way: Way, time: Duration) {
        let times = &mut self.times[way as usize];
        times.rotate_right(1);
        times[0] = Some(time);
    }

    pub fn note_flush(&mut self) {
        if self.writes_since_flush > 0 {
            self.is_expected = self.writes_since_flush == 1;
        }
        self.writes_since_flush = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::time::millis;

    #[test]
    fn only_a_small_write_after_a_commit_is_taken_for_one() {
        let mut commits = Commits::default();
        let mut guesses = |sizes: &[usize]| {
            let guesses: Vec<bool> = sizes.iter().map(|it| commits.way_for(*it).is_some()).collect();
            commits.note_flush();
            guesses
        };
        assert_eq!([guesses(&[8192]), guesses(&[8192]), guesses(&[1 << 20])], [[false], [true], [false]]);
        assert_eq!([guesses(&[8192, 8192]), guesses(&[8192])], [vec![true, false], vec![false]]);
    }

    #[test]
    fn a_brick_that_ignores_the_flag_of_a_write_gets_a_sync() {
        let mut commits = Commits { is_expected: true, ..Commits::for_volume("type=2\nstorage.linux-io_uring=on") };
        assert_eq!(commits.way_for(8192), Some(Way::WriteThenSync));
    }

    #[test]
    fn commits_take_the_faster_way_and_follow_a_change_of_the_disks() {
        let mut commits = Commits { is_expected: true, ..Commits::for_volume("type=2") };
        for (times, faster) in [([1, 2], Way::SyncedWrite), ([17, 10], Way::WriteThenSync), ([1, 2], Way::SyncedWrite)]
        {
            let commit = |_| {
                let way = commits.way_for(8192).unwrap();
                commits.note_time(way, millis(times[way as usize]));
                commits.note_flush();
                way
            };
            let ways: Vec<Way> = (0..6 * TRIAL_INTERVAL).map(commit).collect();
            assert_eq!(ways[5 * TRIAL_INTERVAL..].iter().filter(|it| **it != faster).count(), 1);
        }
    }
}
