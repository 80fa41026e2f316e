//! `fence test`: fences a node for real, because only that shows that its fence device works.

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCandidates;

use super::apply::ask;
use super::completions;
use crate::cli::cluster::request::{RequestArgs, find_by_name, print_result, run_request, with_cluster};
use crate::cli::{CliError, Exit, GlobalOptions};
use crate::model::{NodeName, Request, ServiceStatus, Verdict};
use crate::view::Ui;

/// Test whether a node can be fenced
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:\n  bricklayer fence test node02 clusters/db.yaml")]
pub struct FenceArgs {
    #[command(subcommand)]
    command: FenceCommand,
}

#[derive(Debug, Subcommand)]
enum FenceCommand {
    /// Switch a node off and on through its fence device, and measure how long that takes
    ///
    /// Services on the node move to another one. The result is stored in the cluster. bricklayer uses it to calculate
    /// timeouts, such as the ping-timeout of volumes.
    Test(TestArgs),
}

#[derive(Debug, Args)]
struct TestArgs {
    /// The node to fence
    #[arg(value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    node: String,
    /// Do not ask for confirmation
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    options: RequestArgs,
}

pub async fn run(args: &FenceArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let FenceCommand::Test(TestArgs { node, yes, options }) = &args.command;
    with_cluster(ui, &options.path, global, async |ui, cluster, interrupt| {
        let node = find_by_name("node", node, cluster.spec().nodes.keys())?.clone();
        let status = cluster.status().await;
        let manager = status.manager.unwrap_or_default();
        let without_prompt = cluster.arguments().command(&format!("bricklayer fence test --yes {node}"));
        if !yes && !confirm(ui, &node, &manager.services, &without_prompt)? {
            ui.message("nothing was run\n");
            return Ok(Exit::Differs);
        }
        let last = manager.fenced.iter().find(|event| event.node == node.as_str() && event.outcome == "success");
        let last_time = last.and_then(|event| event.at.clone());
        let fence = Request::Fence(node.clone(), last_time);
        let report = run_request(fence, options.timeout, ui, cluster, interrupt).await?;
        let took = report.done.iter().map(|done| done.took).max();
        let (Verdict::UpToDate, Some(took)) = (report.verdict, took) else {
            let not_measured = format!("something else fenced {node} at the same time, so the duration is unknown");
            return print_result(ui, cluster, &report, &not_measured);
        };
        let ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        let save = Request::Measured(node.clone(), ms);
        let report = run_request(save, options.timeout, ui, cluster, interrupt).await?;
        print_result(ui, cluster, &report, &format!("{node} was fenced in {:.1} s and is back", took.as_secs_f64()))
    })
    .await
}

fn confirm(ui: &mut Ui, node: &NodeName, services: &[ServiceStatus], without_prompt: &str) -> Result<bool, CliError> {
    let on_node = services.iter().filter(|service| service.owner.as_deref() == Some(node.as_str()));
    let names: Vec<&str> = on_node.map(|service| service.name.as_str()).collect();
    let impact = match names.len() {
        0 => String::new(),
        _ => format!(" These services will move to another node: {}.", names.join(", ")),
    };
    let question = format!("{node} will be switched off and on again.{impact} Fence {node} now?");
    ask(ui, &question, &format!("run `{without_prompt}` to fence the node without a prompt"))
}
