//! `snapshot`: lists, takes, removes and restores the snapshots of a service's files.

mod application;
mod rollback;
mod target;

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCandidates;
use jiff::tz::TimeZone;

use super::completions;
use crate::cli::change::{ChangeArgs, declined, time_limit};
use crate::cli::cluster::outcome::print_result;
use crate::cli::cluster::request::run_request;
use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::specs::single_spec;
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt, OutputFormat};
use crate::model::{SnapshotList, SnapshotReason, SnapshotTask, Verdict};
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::{Ui, snapshot_list};
use target::SnapshotTarget;

const LIMIT_HELP: &str = "End the run after this time, also if a command still runs";

/// List, take and roll back to snapshots of a service's files
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer snapshot list files
  bricklayer snapshot take app
  bricklayer snapshot rollback files --to '2h ago'

Exit codes:
  0  Success
  1  Error, such as a snapshot that does not exist
  2  Not finished: the time limit was reached, or the command was interrupted
  3  The request is blocked. The reason is printed.")]
pub struct SnapshotArgs {
    #[command(subcommand)]
    command: SnapshotCommand,
}

#[derive(Debug, Subcommand)]
enum SnapshotCommand {
    /// List the snapshots, with how much of each was overwritten or deleted before the next one
    List(SnapshotListArgs),
    /// Take a snapshot now
    Take(StorageArgs),
    Rollback(rollback::RollbackArgs),
    /// Accept a flood of changes, so that the snapshots before it can expire and make room
    Release(StorageArgs),
    /// Remove one snapshot
    Remove(RemoveArgs),
}

#[derive(Debug, Args)]
struct StorageName {
    /// The name of the service. If it has several images, the name of the mount
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(completions::services))]
    name: String,
}

#[derive(Debug, Args)]
struct SnapshotListArgs {
    #[command(flatten)]
    storage: StorageName,
    /// The output format
    #[arg(short, long, value_name = "FORMAT", default_value = "human")]
    output: OutputFormat,
    #[command(flatten)]
    path: SpecFileArg,
}

#[derive(Debug, Args)]
#[command(mut_arg("timeout", time_limit("1h", LIMIT_HELP)))]
struct StorageArgs {
    #[command(flatten)]
    storage: StorageName,
    #[command(flatten)]
    options: ChangeArgs,
}

#[derive(Debug, Args)]
#[command(mut_arg("timeout", time_limit("1h", LIMIT_HELP)))]
struct RemoveArgs {
    #[command(flatten)]
    storage: StorageName,
    /// The name of the snapshot in `snapshot list`
    #[arg(value_name = "SNAPSHOT")]
    snapshot: String,
    #[command(flatten)]
    options: ChangeArgs,
}

pub async fn run(args: &SnapshotArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let (storage, path) = match &args.command {
        SnapshotCommand::List(SnapshotListArgs { storage, path, .. }) => (storage, path),
        SnapshotCommand::Take(StorageArgs { storage, options })
        | SnapshotCommand::Release(StorageArgs { storage, options })
        | SnapshotCommand::Remove(RemoveArgs { storage, options, .. })
        | SnapshotCommand::Rollback(rollback::RollbackArgs { storage, options, .. }) => (storage, &options.path),
    };
    let file = single_spec(ui, path)?;
    let mut cluster = open(ui, &file, global)?;
    let exit = async {
        let target = SnapshotTarget::find(&cluster, &storage.name).await?;
        match &args.command {
            SnapshotCommand::List(args) => list(&target, args.output, ui, &cluster).await,
            SnapshotCommand::Rollback(args) => rollback::run(args, &target, &file, ui, &mut cluster).await,
            SnapshotCommand::Take(args) => change(&target, SnapshotTask::Take, &args.options, ui, &mut cluster).await,
            SnapshotCommand::Release(args) => {
                change(&target, SnapshotTask::Release, &args.options, ui, &mut cluster).await
            }
            SnapshotCommand::Remove(args) => {
                let snapshot = target.named(&cluster, target.list(&cluster).await?.snapshots(), &args.snapshot)?;
                change(&target, SnapshotTask::Remove(snapshot.name), &args.options, ui, &mut cluster).await
            }
        }
    };
    let exit = exit.await;
    cluster.close().await;
    exit
}

async fn list(
    target: &SnapshotTarget,
    output: OutputFormat,
    ui: &mut Ui,
    cluster: &OpenCluster,
) -> Result<Exit, CliError> {
    let list = SnapshotList {
        cluster: cluster.name().clone(),
        service: target.service.clone(),
        path: cluster.spec().mounts[&target.mount].path.clone(),
        snapshots: target.list(cluster).await?.snapshots(),
    };
    ui.data(&match output {
        OutputFormat::Json => Document::new(&list, cluster.label()).text(),
        OutputFormat::Human => snapshot_list::text(&list, &TimeZone::system(), ui.data_style()),
    })?;
    Ok(Exit::Success)
}

async fn change(
    target: &SnapshotTarget,
    task: SnapshotTask,
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &mut OpenCluster,
) -> Result<Exit, CliError> {
    let question = match &task {
        SnapshotTask::Remove(name) => Some(format!("Remove snapshot {name} for good?")),
        SnapshotTask::Release => Some("Accept all changes so far, and let the held snapshots expire?".to_owned()),
        SnapshotTask::Take | SnapshotTask::RollBack(_) => None,
    };
    if !question.map_or(Ok(true), |it| options.confirm(ui, &it, "add `--yes`"))? {
        return Ok(declined(ui));
    }
    let report = run_request(target.request(task.clone()), options, ui, cluster, &Interrupt::listen()?).await?;
    let result = match task {
        SnapshotTask::Remove(name) => format!("snapshot {name} is removed"),
        SnapshotTask::Take if report.verdict == Verdict::UpToDate && !options.dry_run => {
            let newest = target.newest(cluster, SnapshotReason::Manual).await;
            format!("snapshot {}is taken", newest.map(|it| it.name + " ").unwrap_or_default())
        }
        _ => "no snapshot is held".to_owned(),
    };
    print_result(options, ui, cluster, &report, &format!("{}: {result}", target.mount))
}
