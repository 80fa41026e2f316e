//! Remembers which exercises have passed, so that `status` rarely waits for one. A failure is never remembered.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::exercises::Exercise;
use crate::error::Result;
use crate::system::files;

/// An update, and most mistakes, change one of these. That makes the next report repeat the rehearsal.
const WATCHED: [&str; 12] = [
    "/dev/fuse",
    "/dev/loop-control",
    "/etc",
    "/etc/ssl",
    "/etc/systemd/system",
    "/usr/bin",
    "/usr/sbin",
    "/usr/lib/ocf/resource.d/bricklayer",
    "/usr/lib/ocf/resource.d/heartbeat",
    "/usr/local/bin",
    "/usr/local/lib/bricklayer",
    "/var/lib/dpkg/status",
];

#[derive(Default, Serialize, Deserialize)]
pub struct Memory {
    /// When each of the watched paths has last changed.
    versions: Vec<Option<(i64, i64)>>,
    #[serde(skip)]
    has_changed: bool,
    /// Each with the uptime of its pass.
    passed: Vec<(Exercise, Duration)>,
}

impl Memory {
    pub fn load(path: &Path) -> Self {
        let stored: Self = serde_json::from_str(&files::read_text(path)).unwrap_or_default();
        let version = |path| Path::new(path).metadata().ok().map(|it| (it.ctime(), it.ctime_nsec()));
        let versions = WATCHED.map(version).to_vec();
        Self { has_changed: versions != stored.versions, versions, passed: stored.passed }
    }

    pub fn save(&self, path: &Path) -> Result<()> {
        files::write(path, serde_json::to_string(self)?)
    }

    /// Forgets the passes that are too old, and returns all that has none. A mount costs the most, and most of its needs
    /// are the same for all volumes. So they take turns.
    pub fn take_due<'a>(&mut self, all: &BTreeSet<&'a Exercise>, oldest: Duration, now: Duration) -> Vec<&'a Exercise> {
        let is_old = |at: Duration| self.has_changed || now >= at + oldest;
        self.passed.retain(|it| all.contains(&it.0));
        let mounts = || self.passed.iter().filter(|it| matches!(it.0, Exercise::Mount(_)));
        let next_mount = mounts().min_by_key(|it| it.1).filter(|_| mounts().all(|it| is_old(it.1))).cloned();
        self.passed.retain(|it| match it {
            (Exercise::Mount(_), _) => Some(it) != next_mount.as_ref(),
            (_, at) => !is_old(*at),
        });
        all.iter().copied().filter(|exercise| self.passed.iter().all(|it| it.0 != **exercise)).collect()
    }

    pub fn note_pass(&mut self, exercise: &Exercise, now: Duration) {
        self.passed.push((exercise.clone(), now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::time::seconds;

    #[test]
    fn a_pass_counts_until_it_is_old_or_the_system_changes_and_mounts_take_turns() {
        let [firewall, one, other] = [Exercise::Firewall, Exercise::Mount("a".into()), Exercise::Mount("b".into())];
        let (all, mut memory) = (BTreeSet::from([&firewall, &one, &other]), Memory::default());
        for (now, has_changed, expected) in [
            (0, false, vec![&firewall, &one, &other]),
            (59, false, vec![]),
            (60, false, vec![&firewall, &one]),
            (61, true, vec![&firewall, &other]),
        ] {
            memory.has_changed = has_changed;
            assert_eq!(memory.take_due(&all, seconds(60), seconds(now)), expected, "at {now}");
            for it in expected {
                memory.note_pass(it, seconds(now));
            }
        }
        memory.has_changed = false;
        memory.passed.retain(|it| it.0 != one);
        assert_eq!(memory.take_due(&all, seconds(60), seconds(62)), [&one], "a failure is tried again at once");
    }
}
