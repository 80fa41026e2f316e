//! The repositories of backups, which are outside the nodes, and the jobs and restores that use them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::NodeName;
use crate::postgresql::state::DataDirectory;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupWorld {
    /// By their location.
    pub repositories: BTreeMap<String, RemoteRepository>,
    /// The unfinished restores, by the ID of their volume.
    pub restores: BTreeMap<String, StagedRestore>,
    /// Whether no repository can be reached.
    pub are_unreachable: bool,
    /// The nodes on which each `directory` is on their own disk.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unmounted: BTreeSet<NodeName>,
}

impl BackupWorld {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RemoteRepository {
    /// A digest of the password.
    pub password: String,
    /// The identifier of the database or volume.
    pub source: Option<String>,
    /// When each backup was made, in seconds since 1970, and whether it is a full one.
    pub backups: Vec<(u64, bool)>,
    /// Each state of the database, with the time from which it had it.
    pub archive: Vec<(u64, DataDirectory)>,
    pub is_damaged: bool,
    /// The times of the backups that have passed a verification.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub verified: BTreeSet<u64>,
    /// The times of the backups with `stop`, or from a snapshot. A simulated job takes no time, so no service notices it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub stopped: BTreeSet<u64>,
    /// The files of the volume, each with the time at which it was deleted. Only tests add them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, Option<u64>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StagedRestore {
    pub phase: String,
    pub target: String,
    pub job: String,
    /// Whether it deletes the current files first.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub overwrites: bool,
    /// The database that is not in use: the restored one before the swap, and the old one after it.
    pub aside: Option<DataDirectory>,
}
