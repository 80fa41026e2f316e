//! The file systems and mounts of a simulated machine, and the bricks on them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::image::state::StoredImage;
use crate::postgresql::state::DataDirectory;
use crate::world::shared::Shared;

/// The mount point of the root file system.
pub(crate) const ROOT: &str = "/";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ActiveMount {
    /// The mount source: a device or `HOST:/VOLUME`.
    pub source: String,
    /// `xfs`, `ext4` or `fuse.glusterfs`.
    pub fstype: String,
    /// The volume's `client.tcp-user-timeout` at the time of the mount, in seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tcp_timeout: Option<u64>,
    /// Whether it was mounted with this option.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dirsync: bool,
}

/// A local file system.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LocalFilesystem {
    /// `xfs` or `ext4`.
    pub kind: String,
    /// Without one, udev gives the file system no name in `/dev/disk/by-uuid`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uuid: Option<String>,
    pub size_kb: u64,
    pub free_kb: u64,
    /// Directories by their absolute path while the file system is mounted.
    pub directories: Shared<BTreeMap<String, Directory>>,
}

impl LocalFilesystem {
    /// An empty file system.
    #[must_use]
    pub fn new(kind: &str) -> Self {
        let (size_kb, free_kb) = (2_086_912, 2_037_624);
        Self { kind: kind.to_owned(), uuid: None, size_kb, free_kb, directories: Shared::default() }
    }

    /// The name that udev gives to the file system.
    pub(crate) fn by_uuid(&self) -> Option<String> {
        Some(format!("/dev/disk/by-uuid/{}", self.uuid.as_ref()?))
    }

    /// Whether bricks refuse writes because less than 1 % of the space is free (`storage.reserve`).
    #[must_use]
    pub(crate) fn is_full(&self) -> bool {
        self.free_kb < self.size_kb / 100
    }
}

/// A directory. The fields describe the brick in it, if there is one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "they are independent properties of a real directory")]
pub struct Directory {
    /// The extended attribute `trusted.glusterfs.volume-id`. It remains when the volume is deleted.
    pub volume_id: Option<String>,
    /// Whether a brick process has ever run here and created `.glusterfs/indices`.
    pub indexed: bool,
    /// When that happened. It distinguishes a brick from the one that it has replaced.
    #[serde(default)]
    pub indexed_ms: u64,
    /// The number of files.
    pub files: u64,
    /// When a client last wrote to the brick.
    #[serde(default)]
    pub written_ms: u64,
    /// Pending heals: for each stale brick (`NODE:PATH`), the number of its entries that this brick has to heal.
    pub blames: BTreeMap<String, u64>,
    /// The number of entries in split-brain, which self-heal cannot repair.
    pub split_brain: u64,
    /// Whether a file differs from the other replicas without any mark.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_corrupt_file: bool,
    /// When the full self-heal crawl of a new brick starts. Until then, at most its root directory is pending.
    pub crawl_ms: Option<u64>,
    /// The brick process, while it runs.
    pub process: Option<Process>,
    /// `PostgreSQL` databases by path relative to the brick.
    #[serde(default)]
    pub databases: BTreeMap<String, DataDirectory>,
    /// The header of the image on the brick.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<StoredImage>,
    /// Whether the shards on the brick have the flag for synced writes, or will inherit it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub syncs_shards: bool,
    /// Whether it has the flag `chattr +D`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_dirsync_flag: bool,
    /// How large the image can become without new shards.
    #[serde(default)]
    pub reserved_bytes: u64,
}

impl Directory {
    /// Whether the directory contains more than the empty `.glusterfs` that a failed `volume create` leaves.
    #[must_use]
    pub(crate) fn is_used(&self) -> bool {
        self.indexed || self.files > 0
    }

    /// The number of entries in `.glusterfs/indices/xattrop`: one for each file that is stale on any other brick.
    #[must_use]
    pub(crate) fn pending(&self) -> u64 {
        self.blames.values().copied().max().unwrap_or(0) + self.split_brain
    }
}

/// A brick process (`glusterfsd`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Process {
    pub pid: u32,
    /// The TCP port on which the brick listens.
    pub port: u16,
    /// Whether the brick process still runs but does not respond.
    #[serde(default)]
    pub hangs: bool,
    /// Whether it was started with `server.ssl`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uses_tls: bool,
}

/// Whether `path` is `ancestor` or inside it.
#[must_use]
pub fn is_below(ancestor: &str, path: &str) -> bool {
    ancestor == ROOT || path.strip_prefix(ancestor).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
