//! What a user can ask of a backup.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::BackupName;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupRequest {
    pub backup: BackupName,
    pub task: BackupTask,
    /// The name of the request's job on the nodes. No other request has the same.
    pub id: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum BackupTask {
    Run,
    Verify,
    /// Restore to a local folder. `only` is a path on the volume.
    Beside {
        to: RestoreTarget,
        only: Option<String>,
    },
    /// Restore one path while the service runs, without replacing anything.
    #[serde(rename_all = "camelCase")]
    PutBack {
        /// The backup that has it.
        label: String,
        /// Relative to the volume.
        path: String,
        /// Is added to a name that is taken.
        note: String,
        /// If the path is a share that exists, the copy goes into it.
        is_share: bool,
    },
    /// Remove what was restored to a local folder.
    Clean,
    /// Restore next to the current data on the volume.
    Stage(RestoreTarget),
    /// Check the backup and save the current files, so that `Swap` can delete them before it restores.
    StageOverwrite(RestoreTarget),
    /// Replace the current data with the staged data.
    Swap,
    /// Undo a restore that is not finished.
    Cancel,
}

/// The state that a restore goes back to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RestoreTarget {
    /// Everything that the repository has.
    Latest,
    Time(Timestamp),
}

/// Prints the value of `--to`.
impl fmt::Display for RestoreTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Latest => f.write_str("latest"),
            Self::Time(time) => time.fmt(f),
        }
    }
}
