//! `backup restore`: checks the time, shows what will be lost, and runs the requests of a restore.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use clap_complete::engine::ArgValueCandidates;

use super::options::JOB_LIMIT;
use super::outcome::{BackupCommand, Ending};
use super::search::{PathMatch, PathSearch};
use super::time::{self, TypedTime};
use super::{choice, files};
use crate::cli::change::{ChangeArgs, time_limit};
use crate::cli::commands::apply::AllowedRisk;
use crate::cli::commands::completions;
use crate::cli::{CliError, Exit};
use crate::features::backups::Job;
use crate::features::backups::report::{RestorePhase, RestoreState};
use crate::model::{BackupName, BackupTask, Next, RestoreTarget, StoredBackup};
use crate::run::cluster::Cluster;
use crate::view::{Paint, WrappedText};

/// Restore a database or a volume to a point in time, or put one folder or file back
///
/// `--only` takes the path from the last backup that contains it, and replaces nothing: if the path exists, the restored
/// one gets a name with the date of the backup. The service keeps running.
///
/// Otherwise, the data is first restored next to the current data, while the service keeps running. Then the service stops for a
/// moment, and starts on the restored data. The old data is removed only after that.
///
/// If both versions of the files do not fit, `--overwrite` saves the current files to the repository and deletes them,
/// with all snapshots of their storage. The service is then stopped until the restore has ended.
///
/// After an interruption, run it again with the exact time that it has printed, or `--cancel` it.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("what").required(true).multiple(true).args(["to", "only", "cancel"]))]
#[command(mut_arg("timeout", time_limit("24h", JOB_LIMIT)))]
pub(super) struct RestoreArgs {
    /// The name of the backup in the spec. With `--only`, it can be left out
    #[arg(value_name = "NAME", required_unless_present = "only", add = ArgValueCandidates::new(completions::backups))]
    pub(super) name: Option<PathBuf>,
    #[command(flatten)]
    pub(super) options: ChangeArgs,
    /// `latest`, a backup's ID, `yesterday`, `10m ago`, a local time such as `2030-01-31 14:05:00`, or a time with its offset
    #[arg(long, value_name = "TIME", value_parser = time::parse)]
    to: Option<TypedTime>,
    /// With `destructive`, replace the current data. Without it, only show what would be lost
    #[arg(long, value_name = "RISKS", value_delimiter = ',', hide_possible_values = true)]
    allow: Vec<AllowedRisk>,
    /// Leave the service alone, and restore a copy to the scratch directory of its node
    #[arg(long, conflicts_with = "cancel")]
    beside: bool,
    /// Restore only this folder or file: `office/Projects`, `'\\server\office\Projects'`, or its path on the nodes
    #[arg(long, value_name = "PATH")]
    pub(super) only: Option<String>,
    /// Delete the current files and their snapshots first, if the storage has no room for both versions
    #[arg(long, conflicts_with_all = ["beside", "only", "cancel"])]
    overwrite: bool,
    /// Undo a restore that is not finished
    #[arg(long, conflicts_with_all = ["to", "only"])]
    cancel: bool,
}

/// `names` are the backups that NAME selects.
pub(super) async fn run(
    args: &RestoreArgs,
    names: &[BackupName],
    command: &mut BackupCommand<'_>,
) -> Result<Ending, CliError> {
    match (&args.only, names) {
        (Some(only), _) if args.beside => path_beside(command, names, (only, args.to.as_ref())).await,
        (Some(only), _) => files::put_back(command, names, (only, args.to.as_ref())).await,
        (None, [name]) if *name == command.name => restore_all(args, command).await,
        (None, _) => {
            let names: Vec<&str> = names.iter().map(BackupName::as_str).collect();
            Err(CliError::new(format!("a restore needs the full name of one backup, and not `{}`", command.name))
                .hint(format!("write {}; or name a folder or file with `--only`", names.join(" or "))))
        }
    }
}

async fn restore_all(args: &RestoreArgs, command: &mut BackupCommand<'_>) -> Result<Ending, CliError> {
    // Like `plan`, a dry run also shows the steps that need `--allow`.
    let is_allowed = command.options.dry_run || args.allow.contains(&AllowedRisk::Destructive);
    if args.overwrite && command.job().database.is_some() {
        let message = format!("`--overwrite` is only for files, and backup {} has a database", command.name);
        return Ok(Ending::new(Exit::Blocked, message, "enlarge the storage, or restore with `--beside`"));
    }
    let begun = command.unfinished_restore().await;
    let Some(typed) = &args.to else { return cancel(command, begun.as_ref(), is_allowed).await };
    if let (Some(begun), TypedTime::Ago(_) | TypedTime::Yesterday(..), false) = (&begun, typed, args.beside) {
        let again = command.cluster.arguments().suggest(begun.continuation(&command.name));
        let message = format!("a restore to {} has begun, and a relative time now means a later one", begun.target);
        return Ok(Ending::new(Exit::Blocked, message, format!("to continue, run {again}; or name an exact time")));
    }
    // The rest of such a restore does not need the repository.
    let is_swapping = |it: &&RestoreState| matches!(it.phase, RestorePhase::Swapping | RestorePhase::Swapped);
    let to = match begun.as_ref().filter(is_swapping) {
        Some(begun) if *typed == TypedTime::Exact(begun.target) && !args.beside => begun.target,
        _ => match choose(command, typed).await {
            Ok((to, backup)) => {
                if args.beside {
                    return beside(command, to, &backup, None).await;
                }
                announce(command, to, &backup, args.overwrite);
                to
            }
            Err(ending) => return Ok(ending),
        },
    };
    let (next, stage) = if args.overwrite {
        (Next::Overwrite(&command.name, to), BackupTask::StageOverwrite(to))
    } else {
        (Next::Restore(&command.name, to), BackupTask::Stage(to))
    };
    let again = command.cluster.arguments().suggest(next);
    if !is_allowed {
        let message = "nothing was restored, because that needs `--allow destructive`";
        return Ok(Ending::new(Exit::Blocked, message, format!("run {again}")));
    }
    if !command.confirm("Replace the current data?")? {
        return Ok(Ending::declined());
    }
    let staged = command.request(stage).await?;
    if command.options.dry_run {
        return Ok(Ending { then: Some("replace the current data, which needs `--allow destructive`"), ..staged });
    }
    let cancel = command.cluster.arguments().suggest(Next::CancelRestore(&command.name));
    let unfinished = Some(format!("to continue, run {again}; to go back to the old data, run {cancel}"));
    match staged.exit {
        Exit::Success => {}
        Exit::Differs => return Ok(Ending { hint: unfinished, ..staged }),
        Exit::Blocked => return Ok(staged),
        Exit::Error | Exit::OfProgram(_) => {
            return Ok(Ending { hint: Some("the current data was not changed".to_owned()), ..staged });
        }
    }
    let swapped = command.request(BackupTask::Swap).await?;
    if swapped.exit != Exit::Success {
        return Ok(Ending { hint: unfinished, ..swapped });
    }
    Ok(swapped.saying(format!("{} is restored to {}", command.job().source(), describe(to))))
}

fn describe(to: RestoreTarget) -> String {
    match to {
        RestoreTarget::Latest => "the latest state in the repository".to_owned(),
        RestoreTarget::Time(time) => time.to_string(),
    }
}

/// Also warns if the backup can be damaged.
async fn choose(command: &mut BackupCommand<'_>, typed: &TypedTime) -> Result<(RestoreTarget, StoredBackup), Ending> {
    let job = command.job();
    let (to, backup) = choice::choose(command.cluster, &job, &choice::stored(command.cluster, &job).await?, typed)?;
    choice::doubt(&job, to, &backup).inspect(|doubt| command.ui.warning(doubt));
    Ok((to, backup))
}

/// With `--to`, this takes exactly that backup, and prefers a path that is relative to the volume.
async fn path_beside(
    command: &mut BackupCommand<'_>,
    names: &[BackupName],
    (typed, to): (&str, Option<&TypedTime>),
) -> Result<Ending, CliError> {
    let search = PathSearch { cluster: command.cluster, names, typed, to, lists: false };
    let found = search.run(command.ui).await.and_then(|mut matches| {
        let is_literal = |it: &PathMatch<'_>| it.is_chosen && it.path == typed.trim_end_matches('/');
        if to.is_some() && matches.iter().any(is_literal) {
            matches.retain(is_literal);
        }
        let PathMatch { path, found, is_chosen, .. } = files::only_match(typed, matches)?;
        if is_chosen || to.is_none() {
            return Ok((found.backup, found.stored, path));
        }
        let hint = format!("the last one before it that does is {0}: write `--to {0}`", found.stored.label);
        Err(Ending::new(Exit::Error, format!("the backup of that time does not contain `{}`", found.path), hint))
    });
    match (found, to) {
        (Ok((name, backup, path)), _) => {
            let to = RestoreTarget::Time(backup.ended);
            command.name = name;
            choice::doubt(&command.job(), to, &backup).inspect(|doubt| command.ui.warning(doubt));
            beside(command, to, &backup, Some(path)).await
        }
        // The job needs no search. It also knows the path that the volume had when it was saved.
        (Err(failure), Some(to)) if names == [command.name.clone()] && command.job().database.is_none() => {
            let Ok((to, backup)) = choose(command, to).await else { return Ok(failure) };
            let ending = beside(command, to, &backup, Some(typed.to_owned())).await?;
            Ok(if ending.exit == Exit::Error { failure } else { ending })
        }
        (Err(failure), _) => Ok(failure),
    }
}

/// What a restore to `to` has. Files have only the state of their backup.
fn state_of(job: &Job<'_>, to: RestoreTarget, backup: &StoredBackup) -> String {
    if job.database.is_some() { describe(to) } else { backup.began.to_string() }
}

fn announce(command: &mut BackupCommand<'_>, to: RestoreTarget, backup: &StoredBackup, overwrites: bool) {
    let job = command.job();
    let what =
        format!("This restores {} to {}, from backup {}.", job.source(), state_of(&job, to, backup), backup.label);
    let services = job.service.map(|(name, _)| name).into_iter().chain(job.mount_users());
    let effect = if overwrites {
        "is stopped until all files are restored"
    } else {
        "runs until the data is restored and checked, and then restarts"
    };
    let mut pause: Vec<String> = services.map(|name| format!("Service {name} {effect}.")).collect();
    let loss = if overwrites && job.mount.image.is_some() {
        "All later changes are lost, and so are all snapshots of the storage."
    } else {
        "All later changes are lost."
    };
    if job.service.is_none() {
        pause.push(format!(
            "Stop {} programs that use the volume first.",
            if pause.is_empty() { "the" } else { "other" }
        ));
    }
    let pause = pause.join(" ");
    let mut page = WrappedText::new(command.ui.message_style());
    page.paragraph(0, 0, &[(Paint::Plain, &what), (Paint::Warn, loss), (Paint::Plain, &pause)]);
    command.ui.message(&page.finish());
}

async fn beside(
    command: &mut BackupCommand<'_>,
    to: RestoreTarget,
    backup: &StoredBackup,
    only: Option<String>,
) -> Result<Ending, CliError> {
    let ending = command.request(BackupTask::Beside { to, only }).await?;
    let Ending { exit: Exit::Success, node: Some(node), message: folder, .. } = &ending else { return Ok(ending) };
    let job = command.job();
    let clean = command.cluster.arguments().command(format_args!("backup clean {}", job.name));
    let usage = match job.database {
        Some(database) => format!("on {node}, connect with `{}`", database.connect_command(folder)),
        None => format!("on {node}, the files are in {folder}"),
    };
    Ok(Ending {
        message: format!("a copy of {} is restored to {}", job.source(), state_of(&job, to, backup)),
        hint: Some(format!("{usage}; afterwards, run `{clean}`")),
        folder: Some(folder.clone()),
        ..ending
    })
}

async fn cancel(
    command: &mut BackupCommand<'_>,
    begun: Option<&RestoreState>,
    is_allowed: bool,
) -> Result<Ending, CliError> {
    if !is_allowed {
        let loss = match begun.map(|restore| restore.phase) {
            Some(RestorePhase::Staging | RestorePhase::Staged) => "it removes the restored data",
            _ => "it loses all changes to the restored data",
        };
        let message = format!("cancelling a restore needs `--allow destructive`, because {loss}");
        let again = command.cluster.arguments().suggest(Next::CancelRestore(&command.name));
        return Ok(Ending::new(Exit::Blocked, message, format!("run {again}")));
    }
    if !command.confirm("Discard the restored data, and all changes to it?")? {
        return Ok(Ending::declined());
    }
    Ok(command.request(BackupTask::Cancel).await?.saying("no unfinished restore is left"))
}
