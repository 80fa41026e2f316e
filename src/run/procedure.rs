//! A procedure: several requests that run one after another. Those that are left are stored in the state folder, so
//! that the same command can continue after an interruption.
//!
//! Only the order is stored. Each request observes how far it has come, so it does no harm to run one again.

use std::collections::VecDeque;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use crate::input;
use crate::model::Request;

const FORMAT_VERSION: u64 = 1;

pub struct Procedure {
    folder: PathBuf,
    file: PathBuf,
    left: VecDeque<Request>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct StoredProcedure {
    format_version: u64,
    saved_at: Timestamp,
    left: VecDeque<Request>,
}

#[derive(Debug, thiserror::Error)]
pub enum ProcedureError {
    #[error("cannot use {0} to record the progress: {1}")]
    Io(PathBuf, io::Error),
    #[error("cannot continue from {0}, which is damaged or from a newer bricklayer; delete it to begin again")]
    Unreadable(PathBuf),
}

impl Procedure {
    /// The procedure `name` with the requests that an interrupted run has left, if that was less than `valid_for` ago.
    pub fn open(state_folder: &Path, name: &str, valid_for: Duration) -> Result<Self, ProcedureError> {
        let file = state_folder.join(format!("procedure-{name}.json"));
        let left = match input::state(&file) {
            Ok(bytes) => match serde_json::from_slice(&bytes) {
                Ok(StoredProcedure { format_version: FORMAT_VERSION, saved_at, left }) => {
                    let is_recent = Timestamp::now().duration_since(saved_at).unsigned_abs() < valid_for;
                    if is_recent { left } else { VecDeque::new() }
                }
                _ => return Err(ProcedureError::Unreadable(file)),
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => VecDeque::new(),
            Err(error) => return Err(ProcedureError::Io(file, error)),
        };
        Ok(Self { folder: state_folder.to_owned(), file, left })
    }

    /// The requests that are not complete, in order.
    pub fn left(&self) -> impl Iterator<Item = &Request> {
        self.left.iter()
    }

    /// Replaces the requests that are left. Without any, the procedure has ended.
    pub fn set(&mut self, requests: impl IntoIterator<Item = Request>) -> Result<(), ProcedureError> {
        let before = std::mem::replace(&mut self.left, requests.into_iter().collect());
        if before.is_empty() && self.left.is_empty() { Ok(()) } else { self.save() }
    }

    pub fn append(&mut self, request: Request) -> Result<(), ProcedureError> {
        self.left.push_back(request);
        self.save()
    }

    pub fn complete_first(&mut self) -> Result<(), ProcedureError> {
        self.left.pop_front();
        self.save()
    }

    fn save(&self) -> Result<(), ProcedureError> {
        let saved = if self.left.is_empty() { fs::remove_file(&self.file) } else { self.write() };
        saved.map_err(|error| ProcedureError::Io(self.file.clone(), error))
    }

    /// The file is replaced as a whole, so a crash leaves the old or the new list.
    fn write(&self) -> io::Result<()> {
        let mut file = NamedTempFile::new_in(&self.folder)?;
        serde_json::to_writer(
            &mut file,
            &StoredProcedure { format_version: FORMAT_VERSION, saved_at: Timestamp::now(), left: self.left.clone() },
        )?;
        writeln!(file)?;
        file.as_file().sync_data()?;
        file.persist(&self.file)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::NodeName;

    #[test]
    fn the_next_run_finds_the_requests_that_are_left() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Procedure::open(folder.path(), "reboot", Duration::MAX).unwrap();
        let node = NodeName::new("node01").unwrap();
        open().set([Request::Drain(node.clone()), Request::Resume(node.clone())]).unwrap();
        open().complete_first().unwrap();
        assert_eq!(open().left().collect::<Vec<_>>(), [&Request::Resume(node)]);
        open().complete_first().unwrap();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        open().set([]).unwrap();
    }

    #[test]
    fn a_procedure_that_was_interrupted_long_ago_is_not_continued() {
        let folder = tempfile::tempdir().unwrap();
        let stored = r#"{"formatVersion":1,"savedAt":"2020-01-01T00:00:00Z","left":[{"resume":"node01"}]}"#;
        fs::write(folder.path().join("procedure-reboot.json"), stored).unwrap();
        let left = |valid_for| Procedure::open(folder.path(), "reboot", valid_for).unwrap().left().count();
        assert_eq!([left(Duration::MAX), left(Duration::from_secs(3600))], [1, 0]);
    }

    #[test]
    fn a_newer_format_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("procedure-reboot.json"), r#"{"formatVersion":2,"left":[]}"#).unwrap();
        assert!(matches!(Procedure::open(folder.path(), "reboot", Duration::MAX), Err(ProcedureError::Unreadable(_))));
    }
}
