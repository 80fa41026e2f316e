//! `backup`: lists, makes, verifies and restores backups.

pub(super) mod choice;
mod files;
mod names;
mod options;
pub(super) mod outcome;
pub(super) mod placement;
mod restore;
mod search;
pub(super) mod time;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCandidates;

use super::completions;
use crate::cli::change::{ChangeArgs, time_limit};
use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::specs::single_spec;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt, OutputFormat};
use crate::features::backups::state::BackupState;
use crate::features::backups::{Job, program};
use crate::features::snapshots::request::lacks_snapshots;
use crate::model::{BackupList, BackupName, BackupTask, RepositoryContents};
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::{Ui, backups};
use options::{BackupOutput, JOB_LIMIT};
use outcome::{BackupCommand, Ending, first_answer};

/// List, make, verify and restore backups
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer backup list
  bricklayer backup files --only office/Projects --to yesterday
  bricklayer backup restore --only office/Projects/2030
  bricklayer backup restore nightly --to '10m ago' --beside
  bricklayer backup restore nightly --to latest --allow destructive

Exit codes:
  0  Success
  1  Error, such as a damaged backup
  2  Not finished: the time limit was reached, or the command was interrupted
  3  The request is blocked. The reason is printed.")]
pub struct BackupArgs {
    #[command(subcommand)]
    command: BackupSubcommand,
}

#[derive(Debug, Subcommand)]
enum BackupSubcommand {
    List(BackupListArgs),
    Files(files::FilesArgs),
    /// Make a full backup now
    Run(BackupTarget),
    /// Restore the latest state to a scratch directory, check it, and remove it
    Verify(BackupTarget),
    Restore(restore::RestoreArgs),
    /// Remove the copy that `restore --beside` has made
    Clean(BackupTarget),
}

/// List the backups in the repositories
///
/// NAME is a backup of the spec, or the beginning of several names. The default is all backups.
#[derive(Debug, Args)]
#[command(override_usage = "bricklayer backup list [OPTIONS] [NAME] [PATH]")]
struct BackupListArgs {
    /// The name of a backup, or the spec
    #[arg(value_name = "PATH", hide = true)]
    name: Option<PathBuf>,
    #[command(flatten)]
    options: BackupOutput,
}

#[derive(Debug, Args)]
#[command(mut_arg("timeout", time_limit("24h", JOB_LIMIT)))]
struct BackupTarget {
    /// The name of the backup in the spec, or the beginning of several names: `nightly` for each `nightly-*`
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(completions::backups))]
    name: String,
    #[command(flatten)]
    options: ChangeArgs,
}

pub async fn run(args: &BackupArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let (name, path) = match &args.command {
        BackupSubcommand::List(BackupListArgs { name, options })
        | BackupSubcommand::Files(files::FilesArgs { name, options, .. }) => {
            names::and_spec(name.as_deref(), &options.path)
        }
        BackupSubcommand::Run(target) | BackupSubcommand::Verify(target) | BackupSubcommand::Clean(target) => {
            (Some(target.name.clone()), &*target.options.path)
        }
        BackupSubcommand::Restore(args) if args.only.is_some() => {
            names::and_spec(args.name.as_deref(), &args.options.path)
        }
        BackupSubcommand::Restore(args) => (args.name.as_ref().map(|it| it.display().to_string()), &*args.options.path),
    };
    names::refuse_mix_up(name.as_deref(), path)?;
    let file = single_spec(ui, path)?;
    let mut cluster = open(ui, &file, global)?;
    let exit = dispatch(&args.command, name.as_deref(), ui, &mut cluster).await;
    cluster.close().await;
    exit
}

async fn dispatch(
    subcommand: &BackupSubcommand,
    typed: Option<&str>,
    ui: &mut Ui,
    cluster: &mut OpenCluster,
) -> Result<Exit, CliError> {
    let names = names::select(cluster.spec(), typed)?;
    let options = match subcommand {
        BackupSubcommand::List(args) => return list(&names, args.options.output, ui, cluster).await,
        BackupSubcommand::Files(args) => return files::list(args, &names, ui, cluster).await,
        BackupSubcommand::Run(it) | BackupSubcommand::Verify(it) | BackupSubcommand::Clean(it) => &it.options,
        BackupSubcommand::Restore(args) => &args.options,
    };
    let name = typed.and_then(|it| BackupName::new(it).ok()).or_else(|| names.first().cloned());
    let name = name.ok_or_else(|| CliError::new("the spec has no `backups`"))?;
    let mut command = BackupCommand { ui, cluster, name, options, interrupt: Interrupt::listen()? };
    let ending = match subcommand {
        BackupSubcommand::Restore(args) => restore::run(args, &names, &mut command).await?,
        BackupSubcommand::Clean(_) if !command.confirm("Delete the restored copy?")? => Ending::declined(),
        _ if names == [command.name.clone()] => run_task(subcommand, &mut command).await?,
        _ => return run_for_group(subcommand, names, &mut command).await,
    };
    command.print(ending)
}

async fn run_task(subcommand: &BackupSubcommand, command: &mut BackupCommand<'_>) -> Result<Ending, CliError> {
    match subcommand {
        BackupSubcommand::Verify(_) => verify(command).await,
        BackupSubcommand::Clean(_) => Ok(command.request(BackupTask::Clean).await?.saying("no restored copy is left")),
        _ => command.request(BackupTask::Run).await,
    }
}

/// A backup that fails does not keep the others from running.
async fn run_for_group(
    subcommand: &BackupSubcommand,
    names: Vec<BackupName>,
    command: &mut BackupCommand<'_>,
) -> Result<Exit, CliError> {
    let (group, mut endings, mut worst) = (command.name.clone(), Vec::new(), Exit::Success);
    let prints_each = command.options.output == OutputFormat::Human && !command.options.dry_run;
    for name in names {
        command.name = name.clone();
        let ending = run_task(subcommand, command).await?;
        let is_interrupted = ending.exit == Exit::Differs && !command.options.dry_run;
        if !prints_each {
            endings.push((name, ending));
        } else if ending.exit == Exit::Success {
            command.print(ending)?;
        } else {
            worst = worst.max(command.print(Ending { message: format!("{name}: {}", ending.message), ..ending })?);
        }
        if is_interrupted {
            break;
        }
    }
    command.name = group;
    if prints_each { Ok(worst) } else { command.print(Ending::of_group(endings)) }
}

async fn verify(command: &mut BackupCommand<'_>) -> Result<Ending, CliError> {
    let ending = command.request(BackupTask::Verify).await?;
    let job = command.job();
    if ending.exit != Exit::Success {
        return Ok(ending);
    }
    let is_live = command.cluster.query(|cx| BackupState::observed(cx, &job, None).is_live()).await;
    if !is_live && !job.copies_live_database() {
        return Ok(ending);
    }
    let has_snapshots =
        job.mount.has_snapshots() && !command.cluster.query(|cx| lacks_snapshots(cx, job.mount_name)).await;
    let job_stops = job.stops() || (!has_snapshots && job.stops_without_snapshot());
    let message = format!("{}; but it is not verified, because it has the files of a running database", ending.message);
    let (exit, hint) = match (job_stops, &job.desired.before) {
        _ if has_snapshots => (Exit::Error, "make a new backup, which reads a snapshot"),
        (true, _) => (Exit::Error, "make a new backup, which stops the service"),
        (false, Some(_)) => (Exit::Success, "after a restore, load the dump that `before` has written"),
        (false, None) => (Exit::Error, job.advice_for_database()),
    };
    Ok(Ending { exit, message, hint: Some(hint.to_owned()), ..ending })
}

async fn list(
    names: &[BackupName],
    output: OutputFormat,
    ui: &mut Ui,
    cluster: &OpenCluster,
) -> Result<Exit, CliError> {
    let mut list = BackupList { cluster: cluster.name().clone(), backups: Vec::new() };
    for job in names.iter().filter_map(|name| Job::named(cluster.spec(), name)) {
        let found = first_answer(cluster, &job, &program::catalog(job.name)).await;
        list.backups.push(RepositoryContents {
            name: job.name.clone(),
            source: job.source(),
            repository: job.location(),
            error: found.as_ref().err().cloned(),
            stored: found.map(|report| report.backups).unwrap_or_default(),
        });
    }
    match output {
        OutputFormat::Json => ui.data(&Document::new(&list, cluster.label()).text())?,
        OutputFormat::Human if list.backups.is_empty() => ui.message("the spec has no `backups`\n"),
        OutputFormat::Human => ui.data(&backups::list(&list, ui.data_style()))?,
    }
    Ok(if list.backups.iter().any(|it| it.error.is_some()) { Exit::Error } else { Exit::Success })
}
