//! The journal: a log file of all commands that change a node. Each command is logged before it runs, and again with
//! its result.
//!
//! Each line is one JSON object. No decision of bricklayer depends on the journal.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use jiff::Timestamp;
use serde::Serialize;

use crate::model::{Command, NodeName, StepId};

/// A larger journal gets the extension `1`, in place of the one before it.
const LARGEST: u64 = 64 << 20;

/// The append-only log of all commands that change a node. The default has no file and drops entries, for tests.
#[derive(Debug, Default)]
pub struct Journal(Option<Mutex<File>>);

/// One line of the journal.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct JournalEntry<'a> {
    pub at: Timestamp,
    /// The run of bricklayer that sent the command. This is the name with which it owns the leases of the nodes.
    pub run: &'a str,
    pub step: &'a StepId,
    pub node: &'a NodeName,
    pub command: String,
    /// The result of the command. `None` before the command runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
}

impl<'a> JournalEntry<'a> {
    /// A journal entry for a command that has not run yet.
    #[must_use]
    pub fn new(at: Timestamp, run: &'a str, step: &'a StepId, node: &'a NodeName, command: &Command) -> Self {
        Self { at, run, step, node, command: command.to_string(), outcome: None }
    }
}

impl Journal {
    /// Opens the journal at `path` or creates it, readable only by its owner.
    ///
    /// # Errors
    /// If the file cannot be opened or is a symbolic link.
    pub fn open(path: &Path) -> io::Result<Self> {
        if fs::symlink_metadata(path).is_ok_and(|it| it.len() > LARGEST) {
            // Another run may have been first.
            let _ = fs::rename(path, path.with_extension("1"));
        }
        let no_follow = rustix::fs::OFlags::NOFOLLOW.bits().cast_signed();
        let mut options = OpenOptions::new();
        let mut file = options.create(true).read(true).append(true).mode(0o600).custom_flags(no_follow).open(path)?;
        // A killed run may have left an incomplete line. The next entry must start on a new line.
        let mut last_byte = [b'\n'];
        if let Some(at) = file.metadata()?.len().checked_sub(1) {
            file.read_exact_at(&mut last_byte, at)?;
        }
        if last_byte != [b'\n'] {
            file.write_all(b"\n")?;
        }
        Ok(Self(Some(Mutex::new(file))))
    }

    /// Writes an entry and waits until it is on disk.
    ///
    /// # Errors
    /// If the entry cannot be written. A command that cannot be logged must not run.
    pub fn write(&self, entry: &JournalEntry<'_>) -> io::Result<()> {
        let Some(file) = &self.0 else { return Ok(()) };
        let mut file = file.lock().unwrap_or_else(PoisonError::into_inner);
        let mut text = serde_json::to_vec(entry)?;
        text.push(b'\n');
        file.write_all(&text)?;
        file.sync_data()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_journal_is_kept_beside_a_new_one() {
        let folder = tempfile::tempdir().unwrap();
        let paths = ["journal", "journal.1"].map(|name| folder.path().join(name));
        File::create(&paths[0]).unwrap().set_len(LARGEST + 1).unwrap();
        Journal::open(&paths[0]).unwrap();
        assert_eq!(paths.map(|path| path.metadata().unwrap().len()), [0, LARGEST + 1]);
    }

    #[test]
    fn opening_the_journal_completes_an_unfinished_last_line() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("journal");
        let text_after_opening = |text: &str| {
            std::fs::write(&path, text).unwrap();
            Journal::open(&path).unwrap();
            std::fs::read_to_string(&path).unwrap()
        };
        assert_eq!(["", "{}\n", "{}\n{\"at"].map(text_after_opening), ["", "{}\n", "{}\n{\"at\n"]);
    }

    #[test]
    fn a_journal_that_is_a_symbolic_link_is_not_opened() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("journal");
        std::os::unix::fs::symlink(folder.path().join("elsewhere"), &path).unwrap();
        assert!(Journal::open(&path).is_err());
    }
}
