//! Parses what the program prints about a backup.

use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;

use crate::model::{
    BackupChanges, BackupCheck, BackupName, Next, Output, ReadError, RestoreTarget, StoredBackup, StoredFile,
};
use crate::tools::{field, succeeded};

/// The state of a backup on one node. A value is `None` if the node has printed no line for it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent line of the output")]
pub(crate) struct NodeReport {
    /// The clock of the node.
    pub(crate) now: Timestamp,
    /// Whether the units and the programs' configuration match the installed settings and secrets.
    pub(crate) is_configured: bool,
    pub(crate) configured_at: Option<Timestamp>,
    pub(crate) has_repository: bool,
    /// Whether the repository is on a disk of the node.
    pub(crate) is_local: bool,
    /// The identifier of the database or volume that the repository has backups of.
    pub(crate) source: Option<String>,
    /// Oldest first.
    pub(crate) backups: Vec<StoredBackup>,
    pub(crate) damage: Option<BackupDamage>,
    /// The backups that a new repository has beyond `keep`.
    pub(crate) surplus: Option<u64>,
    pub(crate) repository_failure: Option<JobNote>,
    pub(crate) backup_failure: Option<JobNote>,
    pub(crate) verify_failure: Option<JobNote>,
    pub(crate) verified: Option<Timestamp>,
    /// The last test, if it has passed without a restore.
    pub(crate) partial_test: Option<JobNote>,
    pub(crate) is_mounted: bool,
    pub(crate) active: Option<ActiveSource>,
    /// The identifiers that the running database had before its upgrades.
    pub(crate) predecessors: Vec<String>,
    /// The folder of a copy that was restored beside the service.
    pub(crate) beside: Option<String>,
    /// What the running job does, and how many percent of that are done.
    pub(crate) busy: Option<(String, Option<u64>)>,
    pub(crate) job: Option<JobState>,
    pub(crate) restore: Option<RestoreState>,
    /// Whether a restore has files on the volume.
    pub(crate) has_leftovers: bool,
    /// The identifier of the database in the data directory, also while it is stopped.
    pub(crate) identifier: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct JobNote {
    pub(crate) at: Timestamp,
    pub(crate) message: String,
}

/// The latest backups are damaged, or follow one that has failed its verification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BackupDamage {
    pub(crate) last_good: Option<String>,
}

/// A database that runs on the node, or a volume that is mounted there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ActiveSource {
    pub(crate) identifier: String,
    /// For how many seconds a WAL file has been waiting. `None` if there is no archive.
    pub(crate) lag: Option<u64>,
    pub(crate) has_gap: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum JobState {
    Running,
    Done(String),
    Failed(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RestoreState {
    pub(crate) phase: RestorePhase,
    pub(crate) target: RestoreTarget,
    /// The id of the job that has staged it.
    pub(crate) job: String,
    /// Whether it deletes the current files first. The repository has them meanwhile.
    pub(crate) overwrites: bool,
}

impl RestoreState {
    /// The command that continues it.
    pub(crate) fn continuation<'a>(&self, backup: &'a BackupName) -> Next<'a> {
        if self.overwrites { Next::Overwrite(backup, self.target) } else { Next::Restore(backup, self.target) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestorePhase {
    /// The old data is in use, and the restored data is incomplete.
    Staging,
    Staged,
    /// Neither is completely in place.
    Swapping,
    Swapped,
    SwappingBack,
    /// The old data is back in place. The restored data stays until the service runs.
    Returned,
}

pub(super) fn read(output: &Output) -> Result<NodeReport, ReadError> {
    succeeded(output, "backup")?;
    let mut report = NodeReport::default();
    for line in output.stdout.lines() {
        read_line(&mut report, line)?;
    }
    if report.now == Timestamp::UNIX_EPOCH {
        return Err(ReadError::Garbled("`now` is missing".to_owned()));
    }
    Ok(report)
}

/// A path in the last backup that has it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct FoundPath {
    pub(crate) label: String,
    /// Relative to the volume, as the backup spells it.
    pub(crate) path: String,
    pub(crate) entries: Vec<StoredFile>,
}

pub(super) fn read_search(output: &Output) -> Result<Vec<Option<FoundPath>>, ReadError> {
    succeeded(output, "backup")?;
    serde_json::from_str(&output.stdout).map_err(|error| ReadError::Garbled(error.to_string()))
}

pub(super) fn time(text: &str) -> Result<Timestamp, ReadError> {
    let time = text.parse::<u32>().ok().and_then(|seconds| Timestamp::from_second(seconds.into()).ok());
    time.ok_or_else(|| ReadError::Garbled(format!("invalid time `{text}`")))
}

fn changes(text: &str) -> Option<BackupChanges> {
    let mut counts = text.split('/').map(|it| it.parse().ok());
    Some(BackupChanges { new: counts.next()??, changed: counts.next()??, deleted: counts.next()?? })
}

fn read_line(report: &mut NodeReport, line: &str) -> Result<(), ReadError> {
    let garbled = || ReadError::Garbled(format!("`{line}`"));
    let failure = |at, message: &str| Ok::<_, ReadError>(Some(JobNote { at: time(at)?, message: message.into() }));
    match line.split('\t').collect::<Vec<_>>()[..] {
        ["now", now] => report.now = time(now)?,
        ["configured"] => report.is_configured = true,
        ["since", at] => report.configured_at = Some(time(at)?),
        ["repository", state] => report.has_repository = state == "ready",
        ["local"] => report.is_local = true,
        ["source", source] => report.source = Some(source.to_owned()),
        ["archive", ..] => {}
        ["backup", label, kind, began, ended, size, _timeline, ref rest @ ..] => report.backups.push(StoredBackup {
            label: label.to_owned(),
            kind: kind.to_owned(),
            began: time(began)?,
            // The script of release f8dbaf4b prints no more fields, and takes a backup only for a later second.
            ended: time(ended)? + SignedDuration::from_secs(rest.is_empty().into()),
            size: field(size)?,
            check: match rest {
                ["verified", ..] => Some(BackupCheck::Passed),
                ["damaged" | "failed", ..] => Some(BackupCheck::Damaged),
                ["live" | "restored", ..] => Some(BackupCheck::Live),
                _ => None,
            },
            gap_after: None,
            changes: rest.get(4).and_then(|it| changes(it)),
        }),
        ["gap", label, after] => {
            let after = time(after)?;
            report.backups.iter_mut().filter(|it| it.label == label).for_each(|it| it.gap_after = Some(after));
        }
        ["surplus", count] => report.surplus = field(count)?.filter(|count| *count > 0),
        ["good", label] => report.damage = Some(BackupDamage { last_good: field(label)? }),
        ["failed-repository", at, message] => report.repository_failure = failure(at, message)?,
        ["failed-backup", at, message] => report.backup_failure = failure(at, message)?,
        ["failed-verify", at, message] => report.verify_failure = failure(at, message)?,
        ["verified", at] => report.verified = Some(time(at)?),
        ["partly-tested", at, message] => report.partial_test = failure(at, message)?,
        ["mounted"] => report.is_mounted = true,
        ["active", identifier, _timeline, lag, gap] => {
            let identifier = identifier.to_owned();
            report.active = Some(ActiveSource { identifier, lag: field(lag)?, has_gap: gap == "yes" });
        }
        ["predecessor", identifier] => report.predecessors.push(identifier.to_owned()),
        ["beside", folder] => report.beside = Some(folder.to_owned()),
        ["busy", step, percent] => report.busy = Some((step.to_owned(), field(percent)?)),
        ["job", "running", _] => report.job = Some(JobState::Running),
        ["job", "done", message] => report.job = Some(JobState::Done(message.to_owned())),
        ["job", "failed", message] => report.job = Some(JobState::Failed(message.to_owned())),
        ["restore", phase, target, job, ref mode @ ..] if matches!(mode, [] | ["overwrite"]) => {
            let phase = match phase {
                "staging" => RestorePhase::Staging,
                "staged" => RestorePhase::Staged,
                "clearing" | "erasing" | "filling" => RestorePhase::Swapping,
                "swapped" => RestorePhase::Swapped,
                "unfilling" | "unerasing" | "unclearing" => RestorePhase::SwappingBack,
                "returned" => RestorePhase::Returned,
                _ => return Err(garbled()),
            };
            let target = match target {
                "latest" => RestoreTarget::Latest,
                time => RestoreTarget::Time(time.parse().map_err(|_| garbled())?),
            };
            report.restore = Some(RestoreState { phase, target, job: job.to_owned(), overwrites: !mode.is_empty() });
        }
        ["leftovers"] => report.has_leftovers = true,
        ["identifier", identifier] => report.identifier = Some(identifier.to_owned()),
        _ => return Err(garbled()),
    }
    Ok(())
}
