//! The versions of a file in the snapshots and backups, and the request to put one back.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::backups::StoredFileKind;
use crate::model::{BackupName, ClusterName, MountName, NodeName};

/// The versions of one file or folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FileHistory {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The path on the nodes.
    pub path: String,
    /// Whether the path exists now. Null if that is unknown.
    pub exists: Option<bool>,
    /// The distinct versions, from the oldest on. The current one is the last.
    pub versions: Vec<FileVersion>,
    /// Why snapshots or backups were not searched. Unless this is empty, there can be more versions.
    pub warnings: Vec<String>,
}

/// One state of a file or folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FileVersion {
    /// The value for `file restore --to`. Null if no snapshot or backup has this version.
    pub to: Option<String>,
    /// Whether the service has this version now.
    pub current: bool,
    /// What it is.
    pub kind: StoredFileKind,
    /// When it, or anything in the folder, was last changed.
    #[schemars(with = "String")]
    pub modified: Timestamp,
    /// The bytes in the file or folder. Null for the other kinds, and for a folder that took too long to read.
    pub size: Option<u64>,
    /// The number of files in a folder, at any depth. Null for the other kinds, and if `size` is null.
    pub files: Option<u64>,
    /// The snapshots and backups that have it, from the oldest on.
    pub copies: Vec<FileCopy>,
}

/// A snapshot or a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FileCopy {
    /// The name of the snapshot, or the ID of the backup.
    pub name: String,
    /// The name of the backup in the spec. Null for a snapshot.
    pub backup: Option<BackupName>,
    /// When the snapshot was taken, or the backup began.
    #[schemars(with = "String")]
    pub taken: Timestamp,
}

/// Puts a path of a snapshot back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PutBackRequest {
    /// The node stores the result under it.
    pub id: String,
    pub node: NodeName,
    pub mount: MountName,
    pub snapshot: String,
    /// Relative to the volume.
    pub path: String,
    /// The copy has it in its name if the place is taken.
    pub note: String,
    pub is_share: bool,
}
