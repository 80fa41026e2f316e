//! Shows the state of each replica and asks for confirmation, before `service recover` discards all replicas but one.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use crate::cli::CliError;
use crate::cli::change::ChangeArgs;
use crate::cli::cluster::prompts::{confirm_discard, confirm_off};
use crate::desired::{Spec, Volume};
use crate::model::{BrickStatus, MemberPhase, NodeName, ServiceName, Status, VolumeName};
use crate::run::cluster::Cluster;
use crate::view::Ui;

/// Returns whether the user has confirmed every node whose replica is discarded, at a prompt or on the command line
/// (`off` and `discard`).
pub async fn confirm(
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &mut dyn Cluster,
    (service, from): (&ServiceName, &NodeName),
    (off, discard): (&[String], &[String]),
) -> Result<bool, CliError> {
    let status = cluster.status().await;
    ui.message(&describe_replicas(&status, cluster.spec(), service, from));
    let volumes = volumes(cluster.spec(), service);
    for node in other_nodes(cluster.spec(), service, from) {
        let may_be_on = has_no_current_replica(&status, &volumes) && !off.iter().any(|name| name == node.as_str());
        let is_confirmed = if may_be_on || is_split_brain(&status, &volumes, &node, from) {
            confirm_discard(options, ui, &node, discard)
        } else {
            confirm_off(options, ui, &node, off)
        };
        if !is_confirmed? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The volumes that a service mounts.
fn volumes<'a>(spec: &'a Spec, service: &ServiceName) -> BTreeMap<&'a VolumeName, &'a Volume> {
    spec.services.get(service).into_iter().flat_map(|service| service.volumes(spec)).collect()
}

/// Whether both `node` and `from` have pending heal entries for the same volume, which indicates a split-brain.
fn is_split_brain(status: &Status, volumes: &BTreeMap<&VolumeName, &Volume>, node: &NodeName, from: &NodeName) -> bool {
    let has_pending_entries = |node: &NodeName, volume: &VolumeName| {
        let mut bricks = status.bricks.iter().filter(|brick| brick.node == *node && brick.volume == *volume);
        bricks.any(|brick| brick.pending.is_some_and(|pending| pending > 0))
    };
    volumes.keys().any(|volume| has_pending_entries(node, volume) && has_pending_entries(from, volume))
}

/// Whether both nodes run, and their daemons agree that neither replica of a volume in lockstep is current.
fn has_no_current_replica(status: &Status, volumes: &BTreeMap<&VolumeName, &Volume>) -> bool {
    let is_online =
        |node: &NodeName| status.bricks.iter().any(|brick| brick.node == *node && brick.online == Some(true));
    let mounted = status.volumes.iter().filter(|volume| volumes.contains_key(&volume.name));
    let mut records = mounted.filter_map(|volume| volume.lockstep.as_ref());
    records
        .any(|record| record.replicas.iter().all(|replica| replica.current == Some(false) && is_online(&replica.node)))
}

/// The nodes other than `from` that have a replica of a volume of the service.
fn other_nodes(spec: &Spec, service: &ServiceName, from: &NodeName) -> BTreeSet<NodeName> {
    let nodes = volumes(spec, service).into_values().flat_map(|volume| &volume.bricks).map(|brick| &brick.node);
    nodes.filter(|node| *node != from).cloned().collect()
}

fn describe_replicas(status: &Status, spec: &Spec, service: &ServiceName, from: &NodeName) -> String {
    let volumes = volumes(spec, service);
    let mut text = format!("Service {service} will start from the replica on {from}:\n");
    for brick in status.bricks.iter().filter(|brick| volumes.contains_key(&brick.volume)) {
        let BrickStatus { node, path, volume, .. } = brick;
        let action = if node == from { "keep" } else { "discard" };
        let _ = writeln!(text, "  {action:7}  {node}:{path} of volume {volume}: {}", describe_brick(status, brick));
    }
    text + &format!("Writes that were acknowledged while {from} was offline are lost.\n")
}

fn describe_brick(status: &Status, brick: &BrickStatus) -> String {
    let member = status.manager.iter().flat_map(|manager| &manager.members).find(|member| member.name == brick.node);
    let node = member.and_then(|member| member.state).map_or("state unknown", MemberPhase::word);
    let state = match brick.online {
        Some(true) => "online",
        Some(false) => "offline",
        None => "state unknown",
    };
    let entries = brick.pending.map_or_else(|| "an unknown number".to_owned(), |pending| pending.to_string());
    format!("brick {state}, other replicas lack {entries} of its entries; node {node}")
}
