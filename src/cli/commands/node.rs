//! `node`: takes a node out of service, brings it back, replaces it, or confirms that it is off. `update/` has the
//! commands for all nodes.

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCandidates;

use super::completions;
use super::update::{self, RebootArgs, UpdateArgs};
use crate::cli::change::{ChangeArgs, declined};
use crate::cli::cluster::outcome::print_result;
use crate::cli::cluster::prompts::{confirm_lost, confirm_off};
use crate::cli::cluster::request::{find_by_name, run_request, with_cluster};
use crate::cli::{CliError, Exit, GlobalOptions};
use crate::model::{Next, Request};
use crate::view::Ui;

/// Drain, resume, update or replace nodes, or confirm that one is off
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer node drain node02
  bricklayer node resume node02
  bricklayer node update --run 'apt-get update
    apt-get -y --with-new-pkgs -o Dpkg::Options::=--force-confold upgrade'
  bricklayer node replace node02 clusters/db.yaml")]
pub struct NodeArgs {
    #[command(subcommand)]
    command: NodeCommand,
}

#[derive(Debug, Subcommand)]
enum NodeCommand {
    #[command(flatten)]
    One(OneNodeCommand),
    /// Run a command on all nodes and reboot them, one node at a time
    ///
    /// Drains a node, runs the command there, reboots the node, waits for the heal, and resumes it. The next node
    /// follows once the cluster is healthy. Nodes with services come last, and no service moves more than twice.
    ///
    /// The run stops at the first failure. If it has stopped or was interrupted, run the same command within 24 hours
    /// to continue. Nodes that are done are not updated again.
    Update(UpdateArgs),
    /// Reboot all nodes, one at a time
    ///
    /// This is `bricklayer node update` without a command.
    Reboot(RebootArgs),
}

#[derive(Debug, Subcommand)]
enum OneNodeCommand {
    /// Take a node out of service, so that you can switch it off
    ///
    /// Moves its services to other nodes, waits until all volumes are healed, and stops Pacemaker, Corosync and the
    /// bricks on the node. The node stays drained until you run `bricklayer node resume`, even if it reboots. `apply`
    /// and `watch` leave it alone.
    ///
    /// The command is refused if the cluster needs the node, for example for quorum, or because another replica of its
    /// data is stale or offline. If it was interrupted, run it again to continue.
    Drain(DrainArgs),
    /// Bring a drained node back into service
    ///
    /// Starts the bricks of the node and waits until they are healed. Then the node joins the cluster, and services can
    /// run on it again. If the command was interrupted, run it again to continue.
    Resume(DrainArgs),
    /// Rebuild a node that has lost its disks, on a new machine with the same name and addresses
    ///
    /// First install the new machine, and mount an empty file system for each brick. If a brick gets a new path,
    /// replace the old path in the spec. The command then adds the machine to the trusted pool in place of the lost
    /// one, fills its bricks from the other replicas, one replica set at a time, and lets the node join the cluster.
    ///
    /// The command is refused while another replica of the lost data is offline. If it was interrupted, run it again to
    /// continue.
    ///
    /// The command also moves the bricks of a healthy node to new paths, unless an old brick has changes that the other
    /// replicas lack.
    Replace(ReplaceArgs),
    /// Confirm that a node is off, so that the cluster continues without it
    ///
    /// If a node cannot be fenced, the other nodes do not take over its services, because it could still write. After a
    /// power failure of the whole cluster, the others wait until all nodes are back, because a missing node could have
    /// newer data. With this command, the other nodes stop waiting in both cases.
    ///
    /// Use it only if you have checked that the node has no power. If the node is still running, both sides write, and
    /// data is lost.
    ConfirmOff(ConfirmOffArgs),
}

#[derive(Debug, Args)]
struct DrainArgs {
    /// The name of the node
    #[arg(value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    node: String,
    #[command(flatten)]
    options: ChangeArgs,
}

#[derive(Debug, Args)]
struct ReplaceArgs {
    /// The name of the node
    #[arg(value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    node: String,
    /// Repeat the name of the node to confirm without a prompt that its old disks are lost
    #[arg(long, value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    lost: Vec<String>,
    #[command(flatten)]
    options: ChangeArgs,
}

#[derive(Debug, Args)]
struct ConfirmOffArgs {
    /// The name of the node
    #[arg(value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    node: String,
    /// Repeat the name of the node to confirm without a prompt that it has no power
    #[arg(long, value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    off: Vec<String>,
    #[command(flatten)]
    options: ChangeArgs,
}

pub async fn run(args: &NodeArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    match &args.command {
        NodeCommand::One(command) => run_for_one(command, ui, global).await,
        NodeCommand::Update(UpdateArgs { run, reboot }) => update::run(Some(run), reboot, ui, global).await,
        NodeCommand::Reboot(args) => update::run(None, args, ui, global).await,
    }
}

async fn run_for_one(command: &OneNodeCommand, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let (OneNodeCommand::Drain(DrainArgs { node, options })
    | OneNodeCommand::Resume(DrainArgs { node, options })
    | OneNodeCommand::Replace(ReplaceArgs { node, options, .. })
    | OneNodeCommand::ConfirmOff(ConfirmOffArgs { node, options, .. })) = command;
    with_cluster(ui, &options.path, global, async |ui, cluster, interrupt| {
        // A dead node can be retired only once it is known to be off.
        let retired = cluster.spec().absent.nodes.iter().filter(|_| matches!(command, OneNodeCommand::ConfirmOff(_)));
        let node = find_by_name("node", node, cluster.spec().nodes.keys().chain(retired))?.clone();
        let is_confirmed = match command {
            OneNodeCommand::Drain(_) | OneNodeCommand::Resume(_) => true,
            OneNodeCommand::Replace(ReplaceArgs { lost, .. }) => confirm_lost(options, ui, &node, lost)?,
            OneNodeCommand::ConfirmOff(ConfirmOffArgs { off, .. }) => confirm_off(options, ui, &node, off)?,
        };
        if !is_confirmed {
            return Ok(declined(ui));
        }
        let (request, success) = match command {
            OneNodeCommand::Drain(_) => {
                let resume =
                    format!("run {} to bring it back", cluster.arguments().suggest(Next::Resume(node.as_str())));
                (Request::Drain(node.clone()), format!("{node} is drained and can be switched off; {resume}"))
            }
            OneNodeCommand::Resume(_) => (Request::Resume(node.clone()), format!("{node} is back in service")),
            OneNodeCommand::Replace(_) => {
                (Request::Replace(node.clone()), format!("{node} has taken the place of the lost machine"))
            }
            OneNodeCommand::ConfirmOff(_) => {
                (Request::ConfirmOff(node.clone()), format!("the cluster goes on without {node}"))
            }
        };
        let is_resume = matches!(request, Request::Resume(_));
        let report = run_request(request, options, ui, cluster, interrupt).await?;
        let success = if is_resume && report.done.is_empty() {
            format!("{node} was not drained; nothing was changed")
        } else {
            success
        };
        print_result(options, ui, cluster, &report, &success)
    })
    .await
}
