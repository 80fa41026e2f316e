//! Chooses the backup in a repository from which a restore starts.

use jiff::Timestamp;

use super::outcome::{Ending, first_answer};
use super::time::TypedTime;
use crate::cli::Exit;
use crate::cli::cluster::session::OpenCluster;
use crate::features::backups::report::NodeReport;
use crate::features::backups::{Job, program};
use crate::model::{BackupCheck, Next, RestoreTarget, StoredBackup};
use crate::run::cluster::Cluster;

/// Lists the repository.
pub(super) async fn stored(cluster: &OpenCluster, job: &Job<'_>) -> Result<NodeReport, Ending> {
    let status = format!("{} shows the state of the backup", cluster.arguments().suggest(Next::Status));
    first_answer(cluster, job, &program::catalog(job.name)).await.map_err(|it| Ending::new(Exit::Error, it, status))
}

/// The exact time, and the backup from which a restore to it starts.
pub(super) fn choose(
    cluster: &OpenCluster,
    job: &Job<'_>,
    stored: &NodeReport,
    typed: &TypedTime,
) -> Result<(RestoreTarget, StoredBackup), Ending> {
    let (arguments, now, backups) = (cluster.arguments(), stored.now, &stored.backups);
    let list = format!("`{}` shows the backups", arguments.command("backup list"));
    let Some(oldest) = backups.first().map(|backup| backup.ended) else {
        let run = arguments.command(format_args!("backup run {}", job.name));
        return Err(Ending::new(Exit::Error, "the repository has no backup yet", format!("`{run}` makes one now")));
    };
    let Some(to) = typed.at(now, backups) else {
        return Err(Ending::new(Exit::Error, "the repository has no backup with this ID", list));
    };
    // The JSON of `backup list` and the preview of a restore name files by the start of their backup.
    let begun = backups.iter().find(|it| job.database.is_none() && to == RestoreTarget::Time(it.began));
    if let Some(backup) = backups.iter().rfind(|it| to == RestoreTarget::Time(it.ended)).or(begun) {
        return Ok((RestoreTarget::Time(backup.ended), backup.clone()));
    }
    let limit = match to {
        RestoreTarget::Latest => Timestamp::MAX,
        RestoreTarget::Time(time) if time.as_second() > now.as_second() => {
            let message = format!("{time} is in the future: the nodes' time is {now}");
            return Err(Ending::new(Exit::Error, message, "for the latest state, write `--to latest`"));
        }
        RestoreTarget::Time(time) => time,
    };
    let backup = backups.iter().rfind(|backup| backup.ended <= limit).cloned();
    let too_early = || Ending::new(Exit::Error, format!("only times after {oldest} can be restored, not {to}"), list);
    Ok((to, backup.ok_or_else(too_early)?))
}

pub(crate) fn doubt(job: &Job<'_>, to: RestoreTarget, backup: &StoredBackup) -> Option<String> {
    if let Some(gap) = backup.gap_after.filter(|gap| !matches!(to, RestoreTarget::Time(time) if time <= *gap)) {
        return Some(format!("the archive of backup {} has a gap after {gap}, so the restore can fail", backup.label));
    }
    let doubt = match backup.check? {
        BackupCheck::Passed => return None,
        BackupCheck::Live => "has the files of a running database, which can be corrupt",
        BackupCheck::Damaged if job.database.is_none() || to == RestoreTarget::Time(backup.ended) => "is damaged",
        BackupCheck::Damaged => "is damaged; an earlier one is used instead if its archive leads to that time",
    };
    Some(format!("backup {} {doubt}", backup.label))
}
