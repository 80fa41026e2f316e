//! The snapshots of a service's files, and the requests for them.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{AbsPath, ClusterName, MountName, ServiceName};

/// The snapshots of one mount.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SnapshotList {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The service that has the mount.
    pub service: ServiceName,
    /// The mount point.
    pub path: AbsPath,
    /// The snapshots, from the oldest on.
    pub snapshots: Vec<Snapshot>,
}

/// The files of a service at one time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Snapshot {
    /// The name for `--to`.
    pub name: String,
    /// When it was taken.
    #[schemars(with = "String")]
    pub taken: Timestamp,
    /// Why it was taken.
    pub reason: SnapshotReason,
    /// Whether it stays until `snapshot release`, because a flood of changes has followed it.
    pub held: bool,
    /// The files and bytes of it that were overwritten or deleted before the next snapshot. Null if that is unknown.
    pub replaced: Option<ReplacedFiles>,
    /// The checksum of the settings with which a Compose application has last run on these files.
    #[serde(skip)]
    pub settings: Option<String>,
}

/// Why a snapshot was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum SnapshotReason {
    /// It is an hourly, daily or weekly one.
    Schedule,
    /// A person has asked for it.
    Manual,
    /// An update of the application has followed it.
    Update,
    /// A rollback has replaced these files.
    Rollback,
    /// A backup has read it.
    Backup,
    /// It serves to compare the others with the files in use.
    #[serde(other)]
    Probe,
}

/// The contents of a snapshot that the next one lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplacedFiles {
    /// The number of files.
    pub files: u64,
    /// The bytes in these files that differ.
    pub bytes: u64,
}

/// The snapshots of an image in `status`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SnapshotStatus {
    /// How many there are.
    pub count: usize,
    /// About how many bytes they take in addition to the files in use.
    pub bytes: u64,
    /// When the last one was taken.
    #[schemars(with = "Option<String>")]
    pub last: Option<Timestamp>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SnapshotRequest {
    pub mount: MountName,
    pub task: SnapshotTask,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SnapshotTask {
    Take,
    Remove(String),
    Release,
    /// The service must be stopped.
    RollBack(String),
}
