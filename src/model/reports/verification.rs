//! The output of `volume verify`.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{ClusterName, VolumeName};

/// The result of `volume verify`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VerifyReport {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The name of the volume.
    pub volume: VolumeName,
    /// Where `--save` or `--repair` has saved the versions that differed: `NODE:PATH`. Null if it has saved none.
    pub saved: Option<String>,
    /// The comparison. With `--repair`, it is the one after the repair.
    pub verification: Verification,
}

/// A completed comparison of the replicas of a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Verification {
    /// When it ended, by the clock of the node.
    #[schemars(with = "String")]
    pub ended: Timestamp,
    /// Whether the contents of files were compared.
    pub contents: bool,
    /// The number of files, directories and links that were found.
    pub entries: usize,
    /// The number of bytes that were compared, without the ranges that no replica has written.
    pub bytes: u64,
    /// How many entries were deleted, moved or changed too quickly to compare them.
    pub busy: usize,
    /// How many entries differ. A directory that a replica lacks counts as one.
    pub different: usize,
    /// Up to 100 of the entries that differ.
    pub differences: Vec<ReplicaDifference>,
    /// The nodes that could not read some blocks, even if a later read succeeded. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<String>,
}

/// A name for which the replicas differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaDifference {
    /// The path in the volume. Backslashes, control characters and invalid UTF-8 are written as `\xNN`.
    pub path: String,
    /// The first property that differs.
    pub kind: ReplicaDifferenceKind,
    /// The nodes, in groups that agree. For `missing` and `extraLink`, the first group has the name. For
    /// `unreadable`, the first group cannot read the file.
    pub nodes: Vec<Vec<String>>,
    /// The nodes whose version is known to be right: it passes the checksums of btrfs, most replicas agree with it, or
    /// the others cannot be read. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub intact: Vec<String>,
    /// For a shard of an image with btrfs, how many blocks fail their checksum on each node, and pass it on another.
    /// Absent if there are none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failed_checksums: BTreeMap<String, usize>,
    /// For a shard of an image, the first byte and the end of each range of its file system that differs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub image_ranges: Vec<[u64; 2]>,
    /// The files of the image in these ranges. Only `volume verify` looks for them, and only in a mounted image.
    /// If no file in use is there, it is a file in a snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image_files: Option<Vec<String>>,
}

impl ReplicaDifference {
    /// Whether a repair can change it without `--from`.
    #[must_use]
    pub fn has_evidence(&self) -> bool {
        !self.intact.is_empty() || !self.failed_checksums.is_empty()
    }
}

/// How replicas differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ReplicaDifferenceKind {
    /// A replica lacks the name.
    Missing,
    /// Only one replica has the name, as a hard link to a file that all replicas have.
    ExtraLink,
    /// The type, such as file or directory.
    Type,
    /// GlusterFS's id of the file (GFID).
    Id,
    /// The target of a symbolic link, or the number of a device.
    Target,
    /// The user or the group.
    Owner,
    /// The permissions.
    Mode,
    /// The ACLs, or the extended attributes below `user.`.
    Attributes,
    /// The size of a file.
    Size,
    /// The contents of a file.
    Contents,
    /// A replica cannot read a part of the file.
    Unreadable,
}
