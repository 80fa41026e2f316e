//! Runs the heal gate agent's monitor, which decides whether the gate opens.

use super::facts::{
    blames_any_brick, can_exchange_reports, has_volume_mounted, reaches_other_up_to_date_brick, runs_all_bricks,
};
use super::gate::{publish_gates, set_gate, set_up_to_date, up_to_date_marker, update_permanent_attribute};
use super::lost_replica;
use super::parameters::{AGENT, ROUND_MS, gate_attribute, has_client_quorum, siblings};
use super::reports::{ReplicaState, report_on_sibling, reported_replica_state};
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::daemon::attribute_of;
use crate::pacemaker::partition;
use crate::pacemaker::state::StartedResource;
use crate::{NodeName, World, gluster};

/// For how long after its start the heal gate agent checks continuously instead of once per monitor interval.
const BURST_MS: u64 = 6000;

/// Why Pacemaker runs the heal gate agent.
#[derive(Clone, Copy, Debug)]
pub enum GateEvent {
    /// Pacemaker's recurring `monitor` operation.
    Monitor,
    /// Pacemaker's notification that a node with another replica is about to be fenced.
    Fencing,
    /// Pacemaker's notification that a node with another replica was fenced.
    Fenced,
}

/// Runs a heal gate agent's monitor if it is due, and writes changed gates to the CIB. Ignores other resources.
pub(crate) fn run_gate_monitor(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) {
    lost_replica::record_membership_change(world, name);
    let now = world.clock_ms;
    let Some(started) = world.node_mut(name).resources.get_mut(&primitive.id).filter(|_| primitive.kind == AGENT)
    else {
        return;
    };
    let StartedResource { since_ms, read_ms, .. } = started;
    let is_idle = now >= *since_ms + BURST_MS && now < *read_ms + ROUND_MS;
    if !is_idle {
        *read_ms = now;
        if can_exchange_reports(world, dc, name) {
            run_gate_round(world, dc, name, primitive);
        }
    }
    publish_gates(world, dc, &gate_attribute(primitive));
}

/// Runs the simulated heal gate agent for one event, so that a test can compare it with the real script.
pub fn run_gate_agent(world: &mut World, name: &NodeName, sibling: &NodeName, event: GateEvent) {
    let config = partition::config_of(world, name);
    match event {
        GateEvent::Monitor => {
            let agents = config.primitives().filter(|primitive| primitive.kind == AGENT);
            agents.for_each(|agent| run_gate_round(world, name, name, agent));
        }
        GateEvent::Fencing => lost_replica::notify_gates_before_fencing(world, name, &config, sibling),
        GateEvent::Fenced => lost_replica::notify_gates_after_fencing(world, name, &config, sibling),
    }
}

fn run_gate_round(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) {
    let Some(volume) = primitive.parameters.get("volume") else { return };
    let attribute = gate_attribute(primitive);
    let is_mounted = has_volume_mounted(world, name, primitive);
    update_permanent_attribute(world, dc, name, &attribute, is_mounted);
    let open = if has_client_quorum(primitive) {
        is_mounted || world.volume(volume).is_some_and(|volume| gluster::client::has_quorum(world, name, volume))
    } else {
        if !is_mounted {
            lost_replica::check_for_lost_siblings(world, dc, name, primitive);
        }
        for sibling in siblings(primitive, name) {
            report_on_sibling(world, dc, name, &sibling, primitive);
        }
        gate_opens(world, dc, name, primitive)
    };
    set_gate(world, name, &attribute, open);
}

/// Whether a node's heal gate opens, allowing the service to run there, on a volume without client quorum.
fn gate_opens(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let attribute = gate_attribute(primitive);
    let state = reported_replica_state(world, dc, name, primitive);
    let bricks_run = runs_all_bricks(world, name, primitive);
    if has_volume_mounted(world, name, primitive) {
        if state == ReplicaState::UpToDate
            || (state == ReplicaState::Stale && !blames_any_brick(world, name, primitive))
        {
            set_up_to_date(world, name, &attribute, state == ReplicaState::UpToDate);
        }
        return service_may_continue(world, name, primitive, bricks_run);
    }
    let open = match state {
        _ if !bricks_run || lost_replica::awaits_lost_sibling(world, dc, name, primitive) => false,
        ReplicaState::Unknown => attribute_of(world, name, &attribute) == Some("1"),
        ReplicaState::UpToDate => true,
        ReplicaState::Stale => false,
    };
    set_up_to_date(world, name, &attribute, open);
    open
}

/// Whether a running service may continue: an up-to-date replica is reachable, or was at the previous monitor run.
fn service_may_continue(world: &mut World, name: &NodeName, primitive: &CibPrimitive, bricks_run: bool) -> bool {
    let attribute = gate_attribute(primitive);
    let unreachable_marker = format!("/run/bricklayer/{attribute}.lost");
    let is_up_to_date = bricks_run && world.nodes[name].files.contains_key(&up_to_date_marker(&attribute));
    if !is_up_to_date && !reaches_other_up_to_date_brick(world, name, primitive) {
        let is_first_round = !world.nodes[name].files.contains_key(&unreachable_marker);
        world.node_mut(name).put(&unreachable_marker, "", "0644");
        return is_first_round;
    }
    if !bricks_run {
        // The client writes only to the other replica.
        set_up_to_date(world, name, &attribute, false);
    }
    world.node_mut(name).files.remove(&unreachable_marker);
    true
}
