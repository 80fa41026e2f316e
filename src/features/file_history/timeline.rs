//! Groups the copies of a path into versions, and chooses the one that a user means.

use std::fmt;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;

use super::program::{ScannedFile, time};
use crate::model::{BackupCheck, BackupName, FileCopy, FileVersion, StoredBackup};

/// `None` unless `name` has the form of a snapshot's name.
pub(crate) fn snapshot_time(name: &str) -> Option<Timestamp> {
    Offset::UTC.to_timestamp(DateTime::strptime("%Y-%m-%dT%H.%M.%SZ", name).ok()?).ok()
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CopyOrigin {
    Snapshot { is_temporary: bool },
    Backup(BackupName, StoredBackup),
}

impl fmt::Display for CopyOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if matches!(self, Self::Backup(..)) { "backup" } else { "snapshot" })
    }
}

/// A path in one snapshot or backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SavedPath {
    pub(crate) name: String,
    pub(crate) taken: Timestamp,
    pub(crate) origin: CopyOrigin,
    pub(crate) file: Option<ScannedFile>,
}

impl SavedPath {
    /// A copy from a snapshot takes no room. The name of a temporary one may be gone when a user pastes it.
    fn rank(&self) -> (u8, Timestamp) {
        let rank = match &self.origin {
            CopyOrigin::Snapshot { is_temporary: false } => 3,
            CopyOrigin::Backup(_, stored) if stored.check == Some(BackupCheck::Damaged) => 0,
            CopyOrigin::Backup(..) => 2,
            CopyOrigin::Snapshot { is_temporary: true } => 1,
        };
        (rank, self.taken)
    }

    /// A backup that was running at that time can have later changes. Its own start names it, as for `backup restore`.
    fn is_complete_at(&self, limit: Timestamp) -> bool {
        match &self.origin {
            CopyOrigin::Snapshot { .. } => self.taken <= limit,
            CopyOrigin::Backup(_, stored) => stored.ended <= limit || stored.began == limit,
        }
    }

    fn has(&self, file: Option<&ScannedFile>) -> bool {
        let both = self.file.as_ref().zip(file);
        both.is_some_and(|(own, other)| own.fingerprint.is_some() && own.fingerprint == other.fingerprint)
    }

    fn as_copy(&self) -> FileCopy {
        let backup = match &self.origin {
            CopyOrigin::Snapshot { .. } => None,
            CopyOrigin::Backup(name, _) => Some(name.clone()),
        };
        FileCopy { name: self.name.clone(), backup, taken: self.taken }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum VersionChoice<'a> {
    /// The last version that differs from the current one.
    Previous,
    Named(&'a str),
    Until(Timestamp),
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum NoVersion {
    NotSaved,
    /// Each copy equals the current version.
    Unchanged,
    UnknownName,
    /// The named copy lacks the path.
    NotInCopy,
    /// The time of the first copy.
    TooEarly(Timestamp),
}

/// All that is known about one path.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timeline {
    pub(crate) current: Option<ScannedFile>,
    pub(crate) is_current_known: bool,
    saved: Vec<SavedPath>,
}

impl Timeline {
    pub(crate) fn add(&mut self, copy: SavedPath) {
        // `snapshot rollback` takes no temporary snapshot.
        let is_whole = copy.file.as_ref().is_some_and(|it| it.path.is_empty());
        if is_whole && copy.origin == (CopyOrigin::Snapshot { is_temporary: true }) {
            return;
        }
        self.saved.insert(self.saved.partition_point(|it| it.taken <= copy.taken), copy);
    }

    fn with_path(&self) -> impl DoubleEndedIterator<Item = &SavedPath> + Clone {
        self.saved.iter().filter(|it| it.file.is_some())
    }

    /// The path as the newest copy spells it. `None` if none has it.
    pub(crate) fn path(&self) -> Option<&str> {
        Some(&self.current.as_ref().or_else(|| self.with_path().next_back()?.file.as_ref())?.path)
    }

    pub(crate) fn versions(&self) -> Vec<FileVersion> {
        let mut groups: Vec<(&ScannedFile, Vec<&SavedPath>)> = self.current.iter().map(|it| (it, Vec::new())).collect();
        for (copy, file) in self.saved.iter().rev().filter_map(|it| Some((it, it.file.as_ref()?))) {
            match groups.iter_mut().find(|(known, _)| copy.has(Some(known))) {
                Some((_, copies)) => copies.push(copy),
                None => groups.push((file, vec![copy])),
            }
        }
        let version = |(index, (file, copies)): (usize, (&ScannedFile, Vec<&SavedPath>))| FileVersion {
            to: copies.iter().max_by_key(|it| it.rank()).map(|it| it.name.clone()),
            current: index == 0 && self.current.is_some(),
            kind: file.kind,
            modified: time(file.modified),
            size: file.size,
            files: file.files,
            copies: copies.into_iter().rev().map(SavedPath::as_copy).collect(),
        };
        groups.into_iter().enumerate().rev().map(version).collect()
    }

    /// The result has the path.
    pub(crate) fn choose(&self, choice: VersionChoice<'_>) -> Result<&SavedPath, NoVersion> {
        let first = self.with_path().next().ok_or(NoVersion::NotSaved)?;
        match choice {
            VersionChoice::Named(name) => {
                let named = self.saved.iter().find(|it| it.name == name).ok_or(NoVersion::UnknownName)?;
                named.file.as_ref().map(|_| named).ok_or(NoVersion::NotInCopy)
            }
            VersionChoice::Previous => self.last(|it| !it.has(self.current.as_ref())).ok_or(NoVersion::Unchanged),
            VersionChoice::Until(limit) => {
                self.last(|it| it.is_complete_at(limit)).ok_or(NoVersion::TooEarly(first.taken))
            }
        }
    }

    /// The best copy of the last version among those that qualify.
    fn last(&self, qualifies: impl Fn(&&SavedPath) -> bool) -> Option<&SavedPath> {
        let last = self.with_path().rfind(&qualifies)?;
        let equal = self.with_path().filter(qualifies).filter(|it| it.has(last.file.as_ref()));
        equal.max_by_key(|it| it.rank()).or(Some(last))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::StoredFileKind;

    /// A letter is a fingerprint, `?` a folder that took too long to read, and `-` a missing path.
    fn file(letter: char) -> Option<ScannedFile> {
        let (kind, fingerprint) = (StoredFileKind::File, (letter != '?').then(|| letter.to_string()));
        (letter != '-').then(|| ScannedFile {
            path: "f".into(),
            kind,
            modified: 0,
            size: None,
            files: None,
            fingerprint,
        })
    }

    /// In `s1=A`, a snapshot of second 10 has version A. `t` is a temporary one, `b` a backup and `d` a damaged one.
    fn timeline(copies: &str, current: char) -> Timeline {
        let mut timeline = Timeline { current: file(current), ..Timeline::default() };
        for (name, letter) in copies.split_whitespace().rev().filter_map(|it| it.split_once('=')) {
            let second = name[1..].parse::<i64>().unwrap() * 10;
            let stored = StoredBackup {
                label: name.into(),
                kind: "snapshot".into(),
                began: time(second),
                ended: time(second + 5),
                size: None,
                check: name.starts_with('d').then_some(BackupCheck::Damaged),
                gap_after: None,
                changes: None,
            };
            let origin = match &name[..1] {
                "s" | "t" => CopyOrigin::Snapshot { is_temporary: name.starts_with('t') },
                _ => CopyOrigin::Backup(BackupName::new("nightly").unwrap(), stored),
            };
            let file = file(letter.parse().unwrap());
            timeline.add(SavedPath { name: name.into(), taken: time(second), origin, file });
        }
        timeline
    }

    #[test]
    fn equal_copies_are_one_version_and_the_current_one_comes_last() {
        for (copies, current, expected) in [
            ("b1=A s2=A b3=A s4=- s5=B", 'C', "s2 of 3, s5 of 1, - of 0 now"),
            ("s1=A s2=B", 'A', "s2 of 1, s1 of 1 now"),
            ("b1=A t2=A d3=A", '-', "b1 of 3"),
            ("s1=? s2=?", '?', "s1 of 1, s2 of 1, - of 0 now"),
        ] {
            let text = |it: &FileVersion| {
                let now = if it.current { " now" } else { "" };
                format!("{} of {}{now}", it.to.as_deref().unwrap_or("-"), it.copies.len())
            };
            let versions: Vec<_> = timeline(copies, current).versions().iter().map(text).collect();
            assert_eq!(versions.join(", "), expected);
        }
    }

    #[test]
    fn the_choice_skips_the_overwritten_version_and_prefers_a_snapshot() {
        use VersionChoice::{Named, Previous, Until};
        for (copies, current, choice, expected) in [
            ("b1=A b2=B b3=C", 'C', Previous, Ok("b2")),
            ("s1=A b2=A s3=B", 'B', Previous, Ok("s1")),
            ("s1=A s2=B s3=-", '-', Previous, Ok("s2")),
            ("s1=? s2=?", '?', Previous, Ok("s2")),
            ("s1=- s2=A b3=A", 'A', Previous, Err(NoVersion::Unchanged)),
            ("s1=-", 'A', Previous, Err(NoVersion::NotSaved)),
            ("s1=A b2=A", 'A', Named("b2"), Ok("b2")),
            ("s1=A s2=-", '-', Named("s2"), Err(NoVersion::NotInCopy)),
            ("s1=A", '-', Named("s2"), Err(NoVersion::UnknownName)),
            ("b1=A s2=- s3=A", 'B', Until(time(29)), Ok("b1")),
            ("s1=A b2=B", 'B', Until(time(22)), Ok("s1")),
            ("s1=A b2=B", 'B', Until(time(20)), Ok("b2")),
            ("s1=- s2=A", 'B', Until(time(19)), Err(NoVersion::TooEarly(time(20)))),
        ] {
            assert_eq!(timeline(copies, current).choose(choice).map(|it| &*it.name), expected, "{copies} {choice:?}");
        }
    }
}
