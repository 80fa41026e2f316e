//! What `status` and the commands below `backup` report about backups.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{BackupName, ClusterName, NodeName};

/// The state of a backup of the spec.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupStatus {
    /// The name of the backup.
    pub name: BackupName,
    /// What it protects: `the database of service db`, or `volume shared`.
    pub source: String,
    /// Whether it works. If not, `because` has the reasons. Null until the first backup is complete.
    pub ok: Option<bool>,
    /// When the nodes reported this, by their clocks. Null if no node knows what the repository has.
    #[schemars(with = "Option<String>")]
    pub checked: Option<Timestamp>,
    /// When the last complete backup began. Null if there is none, or if `checked` is null.
    #[schemars(with = "Option<String>")]
    pub last_backup: Option<Timestamp>,
    /// When a test restore last succeeded. Null if none has.
    #[schemars(with = "Option<String>")]
    pub verified: Option<Timestamp>,
    /// How long the oldest complete WAL file has been waiting for the archive. Null without a running database.
    pub archive_lag_seconds: Option<u64>,
}

/// The contents of the repositories of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupList {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// One entry for each backup of the spec.
    pub backups: Vec<RepositoryContents>,
}

/// The contents of one repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RepositoryContents {
    /// The name of the backup in the spec.
    pub name: BackupName,
    /// What it protects: `the database of service db`, or `volume shared`.
    pub source: String,
    /// Where the backups are.
    pub repository: String,
    /// Why the repository cannot be listed. Null if it can.
    pub error: Option<String>,
    /// The complete backups, oldest first.
    pub stored: Vec<StoredBackup>,
}

/// One complete backup in a repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoredBackup {
    /// Its name in pgBackRest or restic.
    pub label: String,
    /// `full` or `diff` for a database, and `snapshot` for files.
    pub kind: String,
    /// When it began.
    #[schemars(with = "String")]
    pub began: Timestamp,
    /// The earliest time that it can restore.
    #[schemars(with = "String")]
    pub ended: Timestamp,
    /// The size of the restored data in bytes. Null if the backup has not recorded it.
    pub size: Option<u64>,
    /// What is known about its contents. Null if nothing is.
    pub check: Option<BackupCheck>,
    /// MariaDB: the archive has a gap, so do not count on the times between this one and the next backup. It is missing
    /// if no gap is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub gap_after: Option<Timestamp>,
    /// How the files differ from those of the backup before. It is missing for a database, and if it is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changes: Option<BackupChanges>,
}

/// The numbers of files that differ between two backups. A renamed file counts as deleted and as new.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct BackupChanges {
    /// Only the later backup has them.
    pub new: u64,
    /// Their contents differ.
    pub changed: u64,
    /// Only the earlier backup has them.
    pub deleted: u64,
}

/// What is known about the contents of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum BackupCheck {
    /// It has passed a verification. For files, only the first one after a failure is recorded.
    Passed,
    /// It has pages with wrong checksums, or has failed a verification.
    Damaged,
    /// It has the files of a database that was running.
    Live,
}

/// The files at a path in the backups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupFiles {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// One entry for each place that the path can mean, and that a backup has.
    pub paths: Vec<StoredPath>,
}

/// A file or folder in the last backup that has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoredPath {
    /// The name of the backup in the spec.
    pub backup: BackupName,
    /// That backup in the repository.
    pub stored: StoredBackup,
    /// The path on the nodes.
    pub path: String,
    /// The entries of the folder, or the file itself.
    pub files: Vec<StoredFile>,
}

/// An entry of a folder in a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoredFile {
    /// Its name, in which U+FFFD replaces bytes that are not UTF-8.
    pub name: String,
    /// What it is.
    pub kind: StoredFileKind,
    /// The size of a file in bytes. Null for the other kinds.
    pub size: Option<u64>,
    /// When it was last changed.
    #[schemars(with = "String")]
    pub modified: Timestamp,
}

/// The kind of an entry of a folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum StoredFileKind {
    /// A regular file.
    File,
    /// A directory.
    Folder,
    /// A symbolic link.
    Link,
    /// A device, a socket or a pipe.
    Other,
}

/// The result of `backup run`, `backup verify`, `backup restore` or `backup clean`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupOutcome {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The name of the backup, or the common beginning of several names.
    pub backup: BackupName,
    /// Whether the command has done all of its work.
    pub completed: bool,
    /// The result in one sentence, or why the command is not completed.
    pub message: String,
    /// What to do next.
    pub hint: Option<String>,
    /// The node that has done the work.
    pub node: Option<NodeName>,
    /// After `--beside`, the folder on that node with the files, or with the socket of the database. After
    /// `--only` alone, the restored path on that node.
    pub folder: Option<String>,
}
