//! `volume heal`: starts the self-heal of a volume and waits until it is complete.

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCandidates;

use super::completions;
use crate::cli::cluster::request::{RequestArgs, find_by_name, print_result, run_request, with_cluster};
use crate::cli::{CliError, Exit, GlobalOptions};
use crate::model::Request;
use crate::view::Ui;

/// Heal a volume
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:\n  bricklayer volume heal data00 clusters/db.yaml")]
pub struct VolumeArgs {
    #[command(subcommand)]
    command: VolumeCommand,
}

#[derive(Debug, Subcommand)]
enum VolumeCommand {
    /// Start the self-heal now, and wait until all replicas are up to date
    Heal(HealArgs),
}

#[derive(Debug, Args)]
struct HealArgs {
    /// The name of the volume
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(completions::volumes))]
    name: String,
    #[command(flatten)]
    options: RequestArgs,
}

pub async fn run(args: &VolumeArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let VolumeCommand::Heal(HealArgs { name, options }) = &args.command;
    with_cluster(ui, &options.path, global, async |ui, cluster, interrupt| {
        let name = find_by_name("volume", name, cluster.spec().volumes.keys())?.clone();
        let report = run_request(Request::Heal(name.clone()), options.timeout, ui, cluster, interrupt).await?;
        print_result(ui, cluster, &report, &format!("volume {name}: nothing left to heal"))
    })
    .await
}
