//! `backup`: lists, makes, verifies and restores backups.

mod outcome;
mod restore;
mod time;

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCandidates;

use super::completions;
use crate::cli::change::{ChangeArgs, time_limit};
use crate::cli::cluster::request::find_by_name;
use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::specs::single_spec;
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt, OutputFormat};
use crate::features::backups::Job;
use crate::features::backups::state::BackupState;
use crate::model::{BackupList, BackupTask, RepositoryContents};
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::{Ui, backups};
use outcome::{BackupCommand, Ending, catalog};

/// List, make, verify and restore backups
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer backup list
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
    /// List the backups in the repositories
    List(BackupOutput),
    /// Make a full backup now
    Run(BackupTarget),
    /// Restore the latest state to a scratch directory, check it, and remove it
    Verify(BackupTarget),
    Restore(restore::RestoreArgs),
    /// Remove the copy that `restore --beside` has made
    Clean(BackupTarget),
}

#[derive(Debug, Args)]
struct BackupOutput {
    /// The output format
    #[arg(short, long, value_name = "FORMAT", default_value = "human")]
    output: OutputFormat,
    #[command(flatten)]
    path: SpecFileArg,
}

#[derive(Debug, Args)]
#[command(mut_arg("timeout", time_limit("24h", "Stop waiting after this time. A job that has begun goes on")))]
struct BackupTarget {
    /// The name of the backup in the spec
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(completions::backups))]
    name: String,
    #[command(flatten)]
    options: ChangeArgs,
}

pub async fn run(args: &BackupArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let (path, output, target) = match &args.command {
        BackupSubcommand::List(BackupOutput { output, path }) => (path, *output, None),
        BackupSubcommand::Run(target)
        | BackupSubcommand::Verify(target)
        | BackupSubcommand::Clean(target)
        | BackupSubcommand::Restore(restore::RestoreArgs { target, .. }) => {
            (&target.options.path, target.options.output, Some(target))
        }
    };
    let file = single_spec(ui, path)?;
    let mut cluster = open(ui, &file, global)?;
    let exit = match target {
        Some(target) => run_task(&args.command, target, ui, &mut cluster).await,
        None => list(output, ui, &cluster).await,
    };
    cluster.close().await;
    exit
}

async fn run_task(
    subcommand: &BackupSubcommand,
    target: &BackupTarget,
    ui: &mut Ui,
    cluster: &mut OpenCluster,
) -> Result<Exit, CliError> {
    let name = find_by_name("backup", &target.name, cluster.spec().backups.keys())?.clone();
    let mut command = BackupCommand { ui, cluster, name, options: &target.options, interrupt: Interrupt::listen()? };
    let ending = match subcommand {
        BackupSubcommand::Restore(args) => restore::run(args, &mut command).await?,
        BackupSubcommand::Verify(_) => verify(&mut command).await?,
        BackupSubcommand::Clean(_) if !command.confirm("Delete the restored copy?")? => Ending::declined(),
        BackupSubcommand::Clean(_) => command.request(BackupTask::Clean).await?.saying("no restored copy is left"),
        BackupSubcommand::Run(_) | BackupSubcommand::List(_) => command.request(BackupTask::Run).await?,
    };
    command.print(ending)
}

async fn verify(command: &mut BackupCommand<'_>) -> Result<Ending, CliError> {
    let ending = command.request(BackupTask::Verify).await?;
    let job = command.job();
    let is_live = command.cluster.query(|cx| BackupState::observed(cx, &job, None).is_live());
    if ending.exit != Exit::Success || !(job.copies_live_database() || is_live.await) {
        return Ok(ending);
    }
    let message = format!("{}; but it is not verified, because it has the files of a running database", ending.message);
    let (exit, hint) = match (job.desired.stop, &job.desired.before) {
        (true, _) => (Exit::Error, "make a new backup, which stops the service"),
        (false, Some(_)) => (Exit::Success, "after a restore, load the dump that `before` has written"),
        (false, None) => (Exit::Error, job.advice_for_database()),
    };
    Ok(Ending { exit, message, hint: Some(hint.to_owned()), ..ending })
}

async fn list(output: OutputFormat, ui: &mut Ui, cluster: &OpenCluster) -> Result<Exit, CliError> {
    let mut list = BackupList { cluster: cluster.name().clone(), backups: Vec::new() };
    for job in Job::all(cluster.spec()) {
        let found = catalog(cluster, &job).await;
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
