//! Stores the last known values of a cluster in its state folder, because a blackout also restarts `watch`.
//!
//! This is the only place that writes and reads the format. Nothing but the status page depends on the file, so one that
//! is damaged or newer counts as missing.

use std::path::{Path, PathBuf};
use std::{fs, io};

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use crate::model::Status;
use crate::view::status_page::LastKnown;

const FORMAT: u32 = 1;
const NAME: &str = "last-known.json";
/// The free space changes all the time, so only a new backup or snapshot is stored at once.
const STORE_EVERY: SignedDuration = SignedDuration::from_mins(5);

#[derive(Serialize, Deserialize)]
struct StoredValues {
    format: u32,
    values: LastKnown,
}

pub struct LastKnownFile {
    pub folder: PathBuf,
    pub values: LastKnown,
    stored_at: Option<Timestamp>,
}

impl LastKnownFile {
    pub fn open(folder: &Path) -> Self {
        let stored = fs::read(folder.join(NAME)).ok().and_then(|it| serde_json::from_slice::<StoredValues>(&it).ok());
        let values = stored.filter(|it| it.format == FORMAT).map(|it| it.values).unwrap_or_default();
        Self { folder: folder.to_owned(), values, stored_at: None }
    }

    /// Adds the values of `status`. Returns the write that is due, if any. It blocks for as long as the disk does.
    pub fn add(&mut self, status: &Status, now: Timestamp) -> Option<impl FnOnce() + use<>> {
        let former = self.values.clone();
        self.values.add(status, now);
        let is_recent = self.stored_at.is_some_and(|at| now.duration_since(at).abs() < STORE_EVERY);
        if self.values == former || (is_recent && self.values.has_same_copies(&former)) {
            return None;
        }
        self.stored_at = Some(now);
        let (folder, stored) = (self.folder.clone(), StoredValues { format: FORMAT, values: self.values.clone() });
        Some(move || {
            if let Err(error) = write(&folder, &stored) {
                tracing::debug!(target: "bricklayer::watch", %error, "the last known values were not stored");
            }
        })
    }
}

fn write(folder: &Path, stored: &StoredValues) -> io::Result<()> {
    let file = NamedTempFile::new_in(folder)?;
    fs::write(&file, serde_json::to_vec(stored)?)?;
    file.as_file().sync_data()?;
    file.persist(folder.join(NAME))?;
    fs::File::open(folder)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::status::tests::degraded;

    const FORMAT_1: &str = r#"{"format":1,"values":{"clockLead":0,"nodes":{},"space":{"data00":{"value":{"free":7,"size":9},"at":"1970-01-01T00:00:00Z"}},"backups":{"nightly":"2026-01-04T00:00:10Z"},"snapshots":{}}}"#;

    fn status() -> Status {
        let mut status = degraded();
        (status.bricks[0].free, status.bricks[0].size) = (Some(7), Some(9));
        status
    }

    #[test]
    fn the_values_survive_a_restart_in_format_1() {
        let folder = tempfile::tempdir().unwrap();
        let mut file = LastKnownFile::open(folder.path());
        file.add(&status(), Timestamp::UNIX_EPOCH).unwrap()();
        assert_eq!(fs::read_to_string(folder.path().join(NAME)).unwrap(), FORMAT_1);
        assert_eq!(LastKnownFile::open(folder.path()).values, file.values);
    }

    #[test]
    fn only_a_new_backup_is_stored_at_once() {
        let (mut file, mut status) = (LastKnownFile::open(tempfile::tempdir().unwrap().path()), status());
        let mut stores = |status: &Status, second| file.add(status, Timestamp::from_second(second).unwrap()).is_some();
        assert_eq!([0, 30, 300].map(|second| stores(&status, second)), [true, false, true]);
        status.backups[0].last_backup = "2026-01-05T00:00:10Z".parse().ok();
        assert!(stores(&status, 330));
    }

    #[test]
    fn a_damaged_or_newer_file_counts_as_missing() {
        let folder = tempfile::tempdir().unwrap();
        for text in [&FORMAT_1[..40], &FORMAT_1.replace(":1,", ":2,")] {
            fs::write(folder.path().join(NAME), text).unwrap();
            assert_eq!(LastKnownFile::open(folder.path()).values, LastKnown::default());
        }
    }
}
