//! `service`: starts, stops, moves, freezes or recovers a service and waits for the result, like `clusvcadm` of
//! rgmanager. It leaves no location constraint behind.

mod programs;
mod recover_prompt;

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCandidates;

use super::completions;
use crate::cli::change::{ChangeArgs, declined};
use crate::cli::cluster::outcome::{print_dry_run, print_result};
use crate::cli::cluster::request::{find_by_name, run_request, with_cluster};
use crate::cli::cluster::session::for_each_cluster;
use crate::cli::cluster::specs::read;
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit, GlobalOptions, OutputFormat};
use crate::desired::Spec;
use crate::features::containers::access;
use crate::model::{MemberPhase, Next, NodeName, Request, ServiceList, ServiceName, ServicePhase, Status};
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::{Ui, status};

/// Start, stop, move, restart, freeze or recover a service, or show its logs
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer service enable service01
  bricklayer service relocate service01 --to node01 clusters/db.yaml

Exit codes:
  0  The service is in the requested state
  1  Error
  2  Not finished: the time limit was reached, or the command was interrupted
  3  The request is blocked. The reason is printed.")]
pub struct ServiceArgs {
    #[command(subcommand)]
    command: ServiceCommand,
}

#[derive(Debug, Subcommand)]
enum ServiceCommand {
    /// List the services with their nodes and states
    List(ListArgs),
    Logs(programs::LogsArgs),
    Exec(programs::ExecArgs),
    #[command(flatten)]
    Request(ServiceRequest),
}

#[derive(Debug, Args)]
struct ListArgs {
    /// The output format
    #[arg(short, long, value_name = "FORMAT", default_value = "human")]
    output: OutputFormat,
    #[command(flatten)]
    path: SpecFileArg,
}

#[derive(Debug, Subcommand)]
enum ServiceRequest {
    /// Start a service, and retry resources that have failed before
    #[command(visible_alias = "start")]
    Enable(ServiceTarget),
    /// Stop a service
    #[command(visible_alias = "stop")]
    Disable(ServiceTarget),
    /// Move a service to another node
    #[command(visible_alias = "move")]
    Relocate(RelocateArgs),
    /// Stop a service and start it on the same node
    Restart(RestartArgs),
    /// Start a service from the replica on one node, and discard all other replicas
    ///
    /// Use this if the other replicas are lost, or to resolve a split-brain. Writes that only the discarded replicas
    /// have are lost.
    ///
    /// The nodes with the discarded replicas must be off, and you have to confirm each of them: at a prompt, or with
    /// `--off`. Their bricks are removed from the volume before the service starts. To add a repaired node again, empty
    /// its old brick and run `bricklayer apply`. A volume with `lockstep` keeps its bricks: the discarded replica is
    /// overwritten when its node returns.
    ///
    /// After a split-brain, the node with the discarded replica may be on, because its glusterd does not start. Confirm
    /// at the prompt or with `--discard` that this replica is discarded. The same holds if the only current replica of
    /// a volume with `lockstep` was put back to a snapshot.
    Recover(RecoverArgs),
    /// Make Pacemaker ignore a service, so that it is neither started, stopped nor moved
    Freeze(ServiceTarget),
    /// Let Pacemaker manage a frozen service again
    Unfreeze(ServiceTarget),
    /// Stop managing a service that is no longer in the spec; it keeps running
    Forget(ServiceTarget),
}

#[derive(Debug, Args)]
struct ServiceTarget {
    /// The name of the service
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(completions::services))]
    name: String,
    #[command(flatten)]
    options: ChangeArgs,
}

#[derive(Debug, Args)]
struct RestartArgs {
    #[command(flatten)]
    service: ServiceTarget,
    /// Restart only this container of a Compose application, and those that have to restart with it
    #[arg(short, long, value_name = "CONTAINER")]
    container: Option<String>,
}

#[derive(Debug, Args)]
struct RelocateArgs {
    #[command(flatten)]
    service: ServiceTarget,
    /// The node to move to. By default, the best other node that is online
    #[arg(long, value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    to: Option<String>,
}

#[derive(Debug, Args)]
struct RecoverArgs {
    #[command(flatten)]
    service: ServiceTarget,
    /// The node whose replica is kept
    #[arg(long, value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    from: String,
    /// Confirm without a prompt that this node has no power; can be repeated
    #[arg(long, value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    off: Vec<String>,
    /// Confirm without a prompt that the replica on this node is discarded; can be repeated
    #[arg(long, value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    discard: Vec<String>,
}

pub async fn run(args: &ServiceArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    match &args.command {
        ServiceCommand::List(ListArgs { output, path }) => {
            for_each_cluster(ui, path, global, read, async |ui, cluster| list(*output, ui, cluster).await).await
        }
        ServiceCommand::Logs(args) => programs::logs(args, ui, global).await,
        ServiceCommand::Exec(args) => programs::exec(args, ui, global).await,
        ServiceCommand::Request(request) => run_command(request, ui, global).await,
    }
}

async fn list(output: OutputFormat, ui: &mut Ui, cluster: &mut dyn Cluster) -> Result<Exit, CliError> {
    let Status { cluster: name, manager, .. } = cluster.status().await;
    let services = manager.map(|manager| manager.services).unwrap_or_default();
    if output == OutputFormat::Json {
        ui.data(&Document::new(&ServiceList { cluster: name, services }, cluster.label()).text())?;
        return Ok(Exit::Success);
    }
    if services.is_empty() {
        ui.message(&format!("{}: there are no services\n", cluster.name()));
    }
    ui.data(&status::services(&services, ui.data_style()))?;
    Ok(Exit::Success)
}

async fn run_command(command: &ServiceRequest, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let (ServiceRequest::Enable(service)
    | ServiceRequest::Disable(service)
    | ServiceRequest::Relocate(RelocateArgs { service, .. })
    | ServiceRequest::Recover(RecoverArgs { service, .. })
    | ServiceRequest::Restart(RestartArgs { service, .. })
    | ServiceRequest::Freeze(service)
    | ServiceRequest::Unfreeze(service)
    | ServiceRequest::Forget(service)) = command;
    let ServiceTarget { name, options } = service;
    with_cluster(ui, &options.path, global, async |ui, cluster, interrupt| {
        let name = match command {
            // This service is no longer in the spec.
            ServiceRequest::Forget(_) => {
                ServiceName::new(name.as_str()).map_err(|error| CliError::new(error.to_string()))?
            }
            _ => find_by_name("service", name, cluster.spec().services.keys())?.clone(),
        };
        let request = match command {
            ServiceRequest::Enable(_) => Request::Enable(name.clone()),
            ServiceRequest::Disable(_) => Request::Disable(name.clone()),
            ServiceRequest::Restart(RestartArgs { container: None, .. }) => Request::Restart(name.clone()),
            ServiceRequest::Restart(RestartArgs { container: Some(container), .. }) => {
                programs::find_container(&access::containers(cluster.spec(), &name), name.as_str(), container)?;
                Request::RestartContainer(name.clone(), container.clone())
            }
            ServiceRequest::Freeze(_) => Request::Freeze(name.clone()),
            ServiceRequest::Unfreeze(_) => Request::Unfreeze(name.clone()),
            ServiceRequest::Forget(_) => Request::Forget(name.clone()),
            ServiceRequest::Recover(RecoverArgs { from, off, discard, .. }) => {
                let from = find_by_name("node", from, cluster.spec().nodes.keys())?.clone();
                if !recover_prompt::confirm(options, ui, cluster, (&name, &from), (off, discard)).await? {
                    return Ok(declined(ui));
                }
                Request::Recover(name.clone(), from)
            }
            ServiceRequest::Relocate(RelocateArgs { to, .. }) => {
                let to = match to {
                    Some(to) => find_by_name("node", to, cluster.spec().nodes.keys())?.clone(),
                    None => best_other_node(cluster, &name).await?,
                };
                Request::Relocate(name.clone(), to)
            }
        };
        let report = run_request(request.clone(), options, ui, cluster, interrupt).await?;
        if options.dry_run {
            // The plan of a relocation has only its constraint.
            let then = match request {
                Request::Relocate(_, to) if !report.left.is_empty() => Some(format!("move service {name} to {to}")),
                _ => None,
            };
            return print_dry_run(options, ui, cluster, &report.left, then.as_deref());
        }
        let result = match command {
            ServiceRequest::Forget(_) => format!("service {name}: keeps running, and bricklayer no longer manages it"),
            ServiceRequest::Restart(RestartArgs { container: Some(container), .. }) => {
                format!("service {name}: container {container} has started again")
            }
            _ => describe(&cluster.status().await, &name),
        };
        print_result(options, ui, cluster, &report, &result)
    })
    .await
}

/// The state of a service in one line: `service db: started on node01`.
fn describe(status: &Status, name: &ServiceName) -> String {
    let services = status.manager.iter().flat_map(|manager| &manager.services);
    let service = services.into_iter().find(|service| service.name == *name);
    match service.map(|service| (service.state.map_or("unknown", ServicePhase::word), &service.owner)) {
        Some((state, Some(owner))) => format!("service {name}: {state} on {owner}"),
        Some((state, None)) => format!("service {name}: {state}"),
        None => format!("service {name}: unknown"),
    }
}

/// The node to which a service moves by default: the best online node on which it does not run now.
async fn best_other_node(cluster: &mut dyn Cluster, name: &ServiceName) -> Result<NodeName, CliError> {
    let status = cluster.status().await;
    let manager = status.manager.unwrap_or_default();
    let owner = manager.services.iter().find(|service| service.name == *name).and_then(|service| service.owner.clone());
    let online = manager.members.iter().filter(|member| member.state == Some(MemberPhase::Online));
    let others = online.filter(|member| Some(member.name.as_str()) != owner.as_deref()).map(|member| &member.name);
    let best = others.filter_map(|node| Some((priority(cluster.spec(), name, node)?, node))).min();
    best.map(|(_, node)| node.clone()).ok_or_else(|| {
        let hint = format!("run {} to see which members are online", cluster.arguments().suggest(Next::Status));
        CliError::new(format!("no other node can run service {name} now")).hint(hint)
    })
}

/// The priority of a node for a service. 1 is the best; `None` means that the service must not run there.
fn priority(spec: &Spec, name: &ServiceName, node: &NodeName) -> Option<u32> {
    let service = spec.services.get(name)?;
    let Some(domain) = spec.domain_of(service) else { return Some(1) };
    domain.nodes.get(node).copied().or((!domain.restricted).then_some(u32::MAX))
}
