//! Simulates how the agent of the heal gate reacts to the loss of a sibling, a node with another replica of the same
//! data.
//!
//! A node that is cut off while it runs the service writes to its own replica alone after the ping-timeout. The gates
//! of the other nodes therefore stay closed unless it was fenced before that.

use super::rules::GateRule;
use super::{facts, gate, parameters, reports};
use crate::pacemaker::cib::config::{CibPrimitive, Config};
use crate::pacemaker::{self, partition};
use crate::{NodeName, World};

/// Stands for `/var/lib/corosync/ringid_*`, which Corosync writes when the membership changes.
const RING_ID_FILE: &str = "/run/bricklayer/ringid";
/// Replaces the time in a lost node's [`last_seen_file`] once that node is fenced.
const FENCED: &str = "off";

/// The file in which the heal gate agent records when node `sibling` was last a cluster member.
fn last_seen_file(attribute: &str, sibling: &NodeName) -> String {
    format!("/run/bricklayer/{attribute}.seen-{sibling}")
}

/// The file that exists while the lost node `sibling` may have writes that no other replica has. It contains the time
/// of the loss and the heal gate's previous value.
fn lost_file(attribute: &str, sibling: &NodeName) -> String {
    format!("/run/bricklayer/{attribute}.lost-{sibling}")
}

/// How long the clients of a lost node still wait for the bricks of the others. If the node is fenced within this time,
/// it has not written alone.
fn fencing_deadline_ms(agent: &CibPrimitive) -> Option<u64> {
    agent.parameters.get("patience")?.parse().ok()
}

/// The heal gate agents of volumes without client quorum. With client quorum, no node can write alone.
fn gate_agents(config: &Config) -> impl Iterator<Item = &CibPrimitive> {
    config
        .primitives()
        .filter(|primitive| primitive.kind == parameters::AGENT && !parameters::has_client_quorum(primitive))
}

/// Before a lost node that may be running the service is fenced, closes the heal gates of the other replicas' nodes.
pub(crate) fn notify_gates_before_fencing(world: &mut World, dc: &NodeName, config: &Config, lost: &NodeName) {
    if partition::pacemaker_peers(world, dc).contains(lost) {
        return;
    }
    for agent in gate_agents(config) {
        for name in siblings_with_agent(world, dc, agent, lost) {
            close_gate_until_fenced(world, dc, &name, agent, lost);
        }
    }
}

/// Closes the heal gate of `name` if the `lost` node may still be running the service and writing to its own replica.
fn close_gate_until_fenced(world: &mut World, dc: &NodeName, name: &NodeName, agent: &CibPrimitive, lost: &NodeName) {
    let attribute = parameters::gate_attribute(agent);
    let note = lost_file(&attribute, lost);
    let is_noted = world.nodes[name].files.contains_key(&note);
    if !facts::follows_rule(world, GateRule::FencingDeadline) || fencing_deadline_ms(agent).is_none() || is_noted {
        return;
    }
    if facts::may_serve(world, dc, lost, agent) && !facts::has_volume_mounted(world, name, agent) {
        let was = pacemaker::daemon::attribute_of(world, name, &attribute).unwrap_or("0").to_owned();
        let since_ms = lost_since_ms(world, name, &last_seen_file(&attribute, lost));
        world.node_mut(name).put(&note, &format!("{since_ms} {was}"), "0644");
        gate::set_gate(world, name, &attribute, false);
    }
}

/// When Pacemaker should have begun to fence a lost node: a second after the membership changed, but not before the
/// node was last seen.
fn lost_since_ms(world: &World, name: &NodeName, last_seen_file: &str) -> u64 {
    let time = |path: &str| world.nodes[name].files.get(path)?.text.split(' ').next()?.parse::<u64>().ok();
    let changed_ms = time(RING_ID_FILE).map_or(0, |changed_ms| changed_ms + 1000);
    time(last_seen_file).unwrap_or(0).max(changed_ms).min(world.clock_ms)
}

/// Updates the simulated Corosync ring ID file of a node if its membership has changed.
pub(super) fn record_membership_change(world: &mut World, name: &NodeName) {
    let members = partition::pacemaker_peers(world, name).iter().map(NodeName::as_str).collect::<Vec<_>>().join(" ");
    let recorded = world.nodes[name].files.get(RING_ID_FILE).and_then(|file| file.text.split_once(' '));
    if recorded.is_none_or(|(_, recorded)| recorded != members) {
        let text = format!("{} {members}", world.clock_ms);
        world.node_mut(name).put(RING_ID_FILE, &text, "0644");
    }
}

/// Detects lost replica nodes in the monitor, and closes or restores the heal gate. A busy Pacemaker sends its fencing
/// notifications too late for that.
pub(super) fn check_for_lost_siblings(world: &mut World, dc: &NodeName, name: &NodeName, agent: &CibPrimitive) {
    if !facts::follows_rule(world, GateRule::MonitorDetectsLoss) {
        return;
    }
    let attribute = parameters::gate_attribute(agent);
    for sibling in parameters::siblings(agent, name) {
        let seen = last_seen_file(&attribute, &sibling);
        if partition::pacemaker_peers(world, name).contains(&sibling) {
            let now = world.clock_ms.to_string();
            world.node_mut(name).put(&seen, &now, "0644");
            continue;
        }
        if world.nodes[name].files.get(&seen).is_some_and(|file| file.text == FENCED) {
            continue;
        }
        close_gate_until_fenced(world, dc, name, agent, &sibling);
        let cib = world.nodes[dc].pacemaker.cib.as_ref();
        let is_down = cib.and_then(|cib| cib.status.get(&sibling)).is_some_and(|state| !state.expected);
        if is_down && !facts::may_serve(world, dc, &sibling, agent) {
            restore_gate(world, name, agent, &sibling);
            world.node_mut(name).put(&seen, FENCED, "0644");
        }
    }
}

/// Restores the other nodes' heal gates if `lost` was fenced before it could write to its own replica alone.
pub(crate) fn notify_gates_after_fencing(world: &mut World, dc: &NodeName, config: &Config, lost: &NodeName) {
    for agent in gate_agents(config) {
        for name in siblings_with_agent(world, dc, agent, lost) {
            restore_gate(world, &name, agent, lost);
        }
    }
}

fn restore_gate(world: &mut World, name: &NodeName, agent: &CibPrimitive, lost: &NodeName) {
    let attribute = parameters::gate_attribute(agent);
    let note = lost_file(&attribute, lost);
    let Some((since_ms, was)) = read_note(world, name, &note) else { return };
    if fencing_deadline_ms(agent).is_some_and(|deadline_ms| world.clock_ms - since_ms < deadline_ms) {
        world.node_mut(name).files.remove(&note);
        if facts::follows_rule(world, GateRule::Reopening) {
            gate::set_gate(world, name, &attribute, was);
        }
        if facts::follows_rule(world, GateRule::Return) {
            gate::set_up_to_date(world, name, &attribute, was);
        }
    }
}

/// Whether a lost node that may have newer data has yet to report its pending heals.
pub(super) fn awaits_lost_sibling(world: &mut World, dc: &NodeName, name: &NodeName, agent: &CibPrimitive) -> bool {
    let attribute = parameters::gate_attribute(agent);
    let mut awaits = false;
    for sibling in parameters::siblings(agent, name) {
        let note = lost_file(&attribute, &sibling);
        if !world.nodes[name].files.contains_key(&note) {
            continue;
        }
        if reports::report_from(world, dc, &sibling, name, agent).is_some() {
            world.node_mut(name).files.remove(&note);
        } else {
            awaits = true;
        }
    }
    awaits
}

fn read_note(world: &World, name: &NodeName, note: &str) -> Option<(u64, bool)> {
    let (since_ms, was) = world.nodes[name].files.get(note)?.text.split_once(' ')?;
    Some((since_ms.parse().ok()?, was == "1"))
}

/// The cluster members that share a replica set with `lost` and run the heal gate agent.
fn siblings_with_agent(world: &World, dc: &NodeName, agent: &CibPrimitive, lost: &NodeName) -> Vec<NodeName> {
    let siblings = parameters::siblings(agent, lost);
    let has_agent = |node: &NodeName| siblings.contains(node) && world.nodes[node].resources.contains_key(&agent.id);
    partition::pacemaker_peers(world, dc).into_iter().filter(|node| node != lost && has_agent(node)).collect()
}
