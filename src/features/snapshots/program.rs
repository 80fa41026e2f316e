//! The commands of the agent for snapshots, and its report.

use std::time::Duration;

use jiff::Timestamp;
use serde::Deserialize;

use crate::desired::resources::mount::IMAGE_PROGRAM;
use crate::model::{
    Command, Output, Program, Query, ReadError, ReplacedFiles, Snapshot, SnapshotReason, SnapshotTask, VolumeName,
};
use crate::tools::succeeded;

/// A command waits for the comparison of two snapshots, or mounts the image first.
const LIMIT: Duration = Duration::from_secs(1800);

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SnapshotReport {
    /// The clock of the node.
    pub(crate) now: i64,
    pub(crate) size: u64,
    pub(crate) free: u64,
    snapshots: Vec<ReportedSnapshot>,
    /// Whether a snapshot had to make room within the last day.
    pub(super) evicted_lately: bool,
    pub(super) failure: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct ReportedSnapshot {
    name: String,
    taken: i64,
    reason: SnapshotReason,
    held: bool,
    replaced: Option<ReplacedFiles>,
    settings: Option<String>,
}

impl SnapshotReport {
    pub(crate) fn read(text: &str) -> Result<Self, ReadError> {
        serde_json::from_str(text).map_err(|error| ReadError::Garbled(format!("the list of snapshots: {error}")))
    }

    /// From the oldest on, without those that will soon be gone.
    pub(crate) fn snapshots(&self) -> Vec<Snapshot> {
        let lasts =
            |it: &&ReportedSnapshot| it.held || !matches!(it.reason, SnapshotReason::Probe | SnapshotReason::Backup);
        let of_node = |it: &ReportedSnapshot| Snapshot {
            name: it.name.clone(),
            taken: Timestamp::from_second(it.taken).unwrap_or_default(),
            reason: it.reason,
            held: it.held,
            replaced: it.replaced,
            settings: it.settings.clone(),
        };
        self.snapshots.iter().filter(lasts).map(of_node).collect()
    }

    pub(crate) fn bytes(&self) -> u64 {
        let sum: u64 = self.snapshots.iter().filter_map(|it| it.replaced).map(|it| it.bytes).sum();
        sum.min(self.size.saturating_sub(self.free))
    }
}

/// Unlike the report in the state of the image, this compares the snapshots with the files in use.
pub(crate) fn list(volume: &VolumeName) -> Query<SnapshotReport> {
    let read = |output: &Output| {
        succeeded(output, "bricklayer")?;
        SnapshotReport::read(&output.stdout)
    };
    let command = Command::reads(Program::Tool(IMAGE_PROGRAM), ["snapshots", volume.as_str(), "list"]);
    Query { command: command.within(LIMIT), read }
}

pub(super) fn run(volume: &VolumeName, task: &SnapshotTask) -> Command {
    let words = match task {
        SnapshotTask::Take => vec!["take", "manual"],
        SnapshotTask::Remove(name) => vec!["remove", name],
        SnapshotTask::Release => vec!["release"],
        SnapshotTask::RollBack(name) => vec!["rollback", name],
    };
    Command::changes(Program::Tool(IMAGE_PROGRAM), [vec!["snapshots", volume.as_str()], words].concat()).within(LIMIT)
}
