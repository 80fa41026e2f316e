//! `file`: lists the versions of a file in the snapshots and backups, and puts one back.

mod restore;
mod search;
mod sources;

use clap::{Args, Subcommand};
use jiff::tz::TimeZone;

use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::specs::single_spec;
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit, GlobalOptions, OutputFormat};
use crate::features::file_history::timeline::VersionChoice;
use crate::model::FileHistory;
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::{Ui, file_versions};

/// List the versions of a file or folder, and put one back
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer file history office/Budget.xlsx
  bricklayer file restore office/Budget.xlsx
  bricklayer file restore office/Projects --to yesterday

Exit codes:
  0  Success
  1  Error, such as a path that no snapshot or backup has
  2  Not finished: the time limit was reached, or the command was interrupted
  3  The request is blocked. The reason is printed.")]
pub struct FileArgs {
    #[command(subcommand)]
    command: FileCommand,
}

#[derive(Debug, Subcommand)]
enum FileCommand {
    /// List the distinct versions of a file or folder in all snapshots and backups
    History(FileHistoryArgs),
    Restore(restore::FileRestoreArgs),
}

#[derive(Debug, Args)]
struct FileName {
    /// The file or folder: `office/Projects`, `'\\server\office\Projects'`, or its path on the nodes
    #[arg(value_name = "FILE")]
    typed: String,
}

#[derive(Debug, Args)]
struct FileHistoryArgs {
    #[command(flatten)]
    name: FileName,
    /// The output format
    #[arg(short, long, value_name = "FORMAT", default_value = "human")]
    output: OutputFormat,
    #[command(flatten)]
    path: SpecFileArg,
}

pub async fn run(args: &FileArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let path = match &args.command {
        FileCommand::History(args) => &args.path,
        FileCommand::Restore(args) => &args.options.path,
    };
    let file = single_spec(ui, path)?;
    let mut cluster = open(ui, &file, global)?;
    let exit = match &args.command {
        FileCommand::History(args) => history(args, ui, &cluster).await,
        FileCommand::Restore(args) => restore::run(args, ui, &mut cluster).await,
    };
    cluster.close().await;
    exit
}

async fn history(args: &FileHistoryArgs, ui: &mut Ui, cluster: &OpenCluster) -> Result<Exit, CliError> {
    let found = search::find(cluster, &args.name.typed, true, ui).await?;
    let timeline = &found.timeline;
    let history = FileHistory {
        cluster: cluster.name().clone(),
        path: found.on_node(),
        exists: timeline.is_current_known.then_some(timeline.current.is_some()),
        versions: timeline.versions(),
        warnings: found.warnings.clone(),
    };
    if args.output == OutputFormat::Json {
        ui.data(&Document::new(&history, cluster.label()).text())?;
        return Ok(Exit::Success);
    }
    ui.data(&file_versions::text(&history, &TimeZone::system(), ui.data_style()))?;
    if let Ok(previous) = timeline.choose(VersionChoice::Previous) {
        ui.hint(&format!("to get a version back, run `{}`", restore::command(cluster, &found, previous)));
    }
    Ok(Exit::Success)
}
