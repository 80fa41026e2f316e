//! The command lines that describe a path and put it back, and their output.

use std::time::Duration;

use jiff::Timestamp;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::desired::Mount;
use crate::features::backups;
use crate::model::{BackupName, Command, Output, Program, PutBackRequest, Query, ReadError, StoredFileKind};
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::launcher;
use crate::tools::succeeded;

const FILE: &str = "/usr/local/lib/bricklayer/history";
const SEARCH_LIMIT: Duration = Duration::from_secs(600);
/// A folder can have millions of files.
const COPY_LIMIT: Duration = Duration::from_secs(24 * 3600);

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "[list the versions](backups.md#put-a-folder-or-file-back) of a file in snapshots, and put one back",
    files: &[OwnFile::program(FILE, launcher!("history"))],
    ..Installation::NOTHING
};

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct ScanReport {
    /// The clock of the node.
    pub(crate) now: i64,
    pub(crate) copies: Vec<ScannedCopy>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct ScannedCopy {
    /// Empty for the files in use.
    pub(crate) name: String,
    /// One entry for each path of the query, or none after an error.
    pub(crate) found: Vec<Option<ScannedFile>>,
    pub(crate) error: Option<String>,
    #[serde(default)]
    pub(crate) temporary: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct ScannedFile {
    /// Relative to the volume, as this copy spells it.
    pub(crate) path: String,
    pub(super) kind: StoredFileKind,
    pub(super) modified: i64,
    pub(super) size: Option<u64>,
    pub(super) files: Option<u64>,
    pub(super) fingerprint: Option<String>,
}

pub(crate) fn time(seconds: i64) -> Timestamp {
    Timestamp::from_second(seconds).unwrap_or_default()
}

fn read<T: DeserializeOwned>(output: &Output) -> Result<T, ReadError> {
    succeeded(output, "history")?;
    serde_json::from_str(&output.stdout).map_err(|error| ReadError::Garbled(error.to_string()))
}

fn scan(program: &'static str, words: &[&str], paths: &[&str]) -> Query<ScanReport> {
    Query { command: Command::reads(Program::Tool(program), [words, paths].concat()).within(SEARCH_LIMIT), read }
}

/// The report also has the files in use.
pub(crate) fn in_snapshots(mount: &Mount, paths: &[&str]) -> Query<ScanReport> {
    scan(FILE, &["versions", mount.volume.as_str(), mount.path.as_str()], paths)
}

pub(crate) fn in_use(backup: &BackupName, paths: &[&str]) -> Query<ScanReport> {
    scan(backups::program::FILE, &[backup.as_str(), "current"], paths)
}

pub(crate) fn in_backups(backup: &BackupName, paths: &[&str]) -> Query<ScanReport> {
    scan(backups::program::FILE, &[backup.as_str(), "versions"], paths)
}

pub(super) fn put_back(mount: &Mount, request: &PutBackRequest) -> Command {
    let PutBackRequest { id, snapshot, path, note, is_share, .. } = request;
    let kind = if *is_share { "share" } else { "path" };
    let args = ["put-back", mount.volume.as_str(), mount.path.as_str(), id, snapshot, path, note, kind];
    Command::changes(Program::Tool(FILE), args).within(COPY_LIMIT)
}

/// Where the request has put the path, relative to the volume.
pub(crate) fn result(request: &PutBackRequest) -> Query<Option<String>> {
    Query { command: Command::reads(Program::Tool(FILE), ["result", &request.id]), read }
}
