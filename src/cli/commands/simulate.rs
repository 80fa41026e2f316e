//! `simulate`: causes failures in a simulated cluster, so that users can see how the cluster and bricklayer react.

use std::path::Path;
use std::time::Duration;

use clap::{Args, Subcommand};
use clap_complete::engine::ArgValueCandidates;

use super::completions;
use crate::cli::cluster::request::find_by_name;
use crate::cli::cluster::specs::{read, single_spec};
use crate::cli::cluster::{simulation, state_folder};
use crate::cli::options::parse_duration;
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit, GlobalOptions};
use crate::desired::{TransportSpec, Witness};
use crate::model::NodeName;
use crate::transport::simulated::{Machine, World, WorldFileError};
use crate::view::Ui;

/// Simulate a failure, such as a power failure of a node, in a simulated cluster
///
/// This works with specs that have `transport: simulated`. The simulated nodes keep running in real time between
/// commands.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Example, from an empty folder:
  bricklayer init
  bricklayer apply --yes
  bricklayer simulate cut node01
  bricklayer simulate pass 30s
  bricklayer status")]
pub struct SimulateArgs {
    #[command(subcommand)]
    event: SimulateCommand,
}

#[derive(Debug, Subcommand)]
enum SimulateCommand {
    /// Cut the power of a node. Its management controller still answers, as after a crash
    Cut(SimulatedNodeArgs),
    /// Pull the plug of a node. Its management controller loses power too, until `simulate boot`
    Unplug(SimulatedNodeArgs),
    /// Switch a node on
    Boot(SimulatedNodeArgs),
    /// Replace a node by a new machine with empty disks and the same name and addresses
    Reinstall(SimulatedNodeArgs),
    /// Kill Corosync on a node with SIGKILL
    KillCorosync(SimulatedNodeArgs),
    /// Damage a file in each brick of a node, which only `volume verify` finds
    Corrupt(SimulatedNodeArgs),
    /// Skip time, so that you do not have to wait
    Pass {
        /// How much time to skip: `30s`, `5m`
        #[arg(value_name = "TIME", value_parser = parse_duration)]
        time: Duration,
        #[command(flatten)]
        path: SpecFileArg,
    },
}

#[derive(Debug, Args)]
struct SimulatedNodeArgs {
    /// The name of the node
    #[arg(value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    node: String,
    #[command(flatten)]
    path: SpecFileArg,
}

pub fn run(args: &SimulateArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    match &args.event {
        SimulateCommand::Cut(args) => {
            change_node(ui, global, args, "has no power", |world, node| world.cut_power(node, None))
        }
        SimulateCommand::Unplug(args) => change_node(ui, global, args, "is unplugged", World::pull_plug),
        SimulateCommand::Boot(args) => change_node(ui, global, args, "is on", World::boot),
        SimulateCommand::Reinstall(args) => change_node(ui, global, args, "is a new machine", World::reinstall),
        SimulateCommand::KillCorosync(args) => {
            change_node(ui, global, args, "has no Corosync process", simulator::kill_corosync)
        }
        SimulateCommand::Corrupt(args) => change_node(ui, global, args, "has a damaged file", World::corrupt_bricks),
        SimulateCommand::Pass { time, path } => {
            let ms = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
            change_world(ui, global, path, |world, _| {
                world.advance(ms);
                Ok(format!("{} s have passed", ms / 1000))
            })
        }
    }
}

/// Applies `change` to one simulated node, and prints its name followed by `result`, such as "has no power".
fn change_node(
    ui: &mut Ui,
    global: &GlobalOptions,
    args: &SimulatedNodeArgs,
    result: &str,
    change: impl FnOnce(&mut World, &Machine),
) -> Result<Exit, CliError> {
    if Path::new(&args.node).exists() {
        // A path with a dot is the default: the node is missing.
        let node = args.path.to_str().filter(|typed| !typed.contains('.')).unwrap_or("NODE");
        let hint = format!("write the node before the spec: `{node} {}`", args.node);
        return Err(CliError::new(format!("`{}` is not the name of a node", args.node)).hint(hint));
    }
    change_world(ui, global, &args.path, |world, nodes| {
        let node = find_by_name("node", &args.node, nodes.iter())?;
        change(world, &node.into());
        Ok(format!("{node} {result}"))
    })
}

/// Changes the simulated cluster of a spec, saves it, and prints the message that `change` returns.
fn change_world(
    ui: &mut Ui,
    global: &GlobalOptions,
    path: &Path,
    change: impl FnOnce(&mut World, &[NodeName]) -> Result<String, CliError>,
) -> Result<Exit, CliError> {
    let path = &single_spec(ui, path)?;
    let spec = read(ui, path)?;
    if spec.transport != TransportSpec::Simulated {
        let message = format!("the cluster of {} has real nodes, so no failure can be simulated", path.display());
        return Err(CliError::new(message).hint("use a spec with `transport: simulated`"));
    }
    let state_folder = state_folder::path(global.state_dir.as_deref(), path, &spec.cluster);
    state_folder::prepare(&state_folder)?;
    let failed = |error: WorldFileError| CliError::new(error.to_string());
    let cluster = simulation::open(&spec, &state_folder).map_err(failed)?;
    let nodes: Vec<NodeName> =
        spec.nodes.keys().cloned().chain(spec.witness.as_ref().map(|_| Witness::machine())).collect();
    let message = cluster.change(|world| change(world, &nodes)).map_err(failed)??;
    ui.message(&format!("{} (simulated): {message}\n", spec.cluster));
    Ok(Exit::Success)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::{Cli, CliCommand};
    use crate::view::testing;
    use clap::Parser;

    const SPEC: &str = "apiVersion: bricklayer/v1\ncluster: toy\ntransport: simulated\nnodes: {node01: {}}\n";

    /// Runs `bricklayer simulate` with `args`. Returns the result and standard error.
    fn simulate(args: &[&str]) -> (Result<Exit, CliError>, String) {
        let cli = Cli::try_parse_from(["bricklayer", "simulate"].iter().chain(args)).unwrap();
        let CliCommand::Simulate(args) = &cli.command else { panic!("not a simulate command") };
        let (mut ui, _, err) = testing::ui(None);
        let result = run(args, &mut ui, &cli.global);
        (result, err.text())
    }

    #[test]
    fn changes_are_saved_for_the_next_command() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("toy.yaml");
        std::fs::write(&file, SPEC).unwrap();
        let path = file.to_str().unwrap();
        let (result, err) = simulate(&["cut", "node01", path]);
        assert_eq!(result, Ok(Exit::Success));
        assert!(err.ends_with("toy (simulated): node01 has no power\n"), "{err}");
        assert_eq!(simulate(&["pass", "2m", path]).0, Ok(Exit::Success));
        let world = World::load(&folder.path().join(".bricklayer/toy/world.json")).unwrap().unwrap();
        assert!(world.nodes.values().all(|node| !node.is_on()) && world.clock_ms >= 120_000);
        assert!(world.nodes.values().all(|node| !node.plug_pulled));
        assert_eq!(simulate(&["unplug", "node01", path]).0, Ok(Exit::Success));
        let world = World::load(&folder.path().join(".bricklayer/toy/world.json")).unwrap().unwrap();
        assert!(world.nodes.values().all(|node| node.plug_pulled));
        assert!(simulate(&["boot", "node02", path]).0.is_err());
        let error = format!("{:?}", simulate(&["boot", path, "node01"]).0.unwrap_err());
        assert!(error.contains(&format!("write the node before the spec: `node01 {path}`")), "{error}");
        let error = format!("{:?}", simulate(&["boot", path]).0.unwrap_err());
        assert!(error.contains(&format!("write the node before the spec: `NODE {path}`")), "{error}");
    }

    #[test]
    fn failures_of_real_nodes_cannot_be_simulated() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("real.yaml");
        std::fs::write(&file, SPEC.replace("simulated", "{ssh: {user: root}}")).unwrap();
        let (result, _) = simulate(&["cut", "node01", file.to_str().unwrap()]);
        assert!(format!("{:?}", result.unwrap_err()).contains("has real nodes"));
    }
}
