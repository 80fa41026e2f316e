//! The facts by which the heal gate agent decides: the state of bricks, mounts and connections.

use super::parameters::{NodeAndPath, replica_sets, volume_mounts};
use super::rules::GateRule;
use crate::corosync::membership;
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::cib::state::OperationHistory;
use crate::world::node::Power;
use crate::{NodeName, World, gluster};

/// How long another node's brick must be unresponsive before that node's heal gate is closed.
const SILENCE_MS: u64 = 2000;

/// Whether a report of one node reaches the other now. Corosync reports a lost node only later.
pub(super) fn can_exchange_reports(world: &World, one: &NodeName, other: &NodeName) -> bool {
    one == other || membership::receives_from(world, one, other)
}

/// Whether a brick of `other` has not answered the service's client on `name` for so long that the heal gate agent
/// notices. This matters only where the client can continue with a brick of its own node.
pub(super) fn is_silent_for_client(world: &World, name: &NodeName, other: &NodeName, primitive: &CibPrimitive) -> bool {
    let has_silent_brick = |set: &Vec<NodeAndPath<'_>>| {
        let has_own_brick =
            set.iter().any(|(node, path)| *node == name.as_str() && has_running_brick(world, name, path));
        has_own_brick
            && set.iter().any(|(node, path)| *node == other.as_str() && !seems_to_answer(world, name, other, path))
    };
    follows_rule(world, GateRule::Silence)
        && has_volume_mounted(world, name, primitive)
        && replica_sets(primitive).iter().any(has_silent_brick)
}

/// Whether a brick of another node answers, or has been silent for too short a time to be noticed.
fn seems_to_answer(world: &World, name: &NodeName, other: &NodeName, path: &str) -> bool {
    let since_ms = match (world.nodes[other].power, world.cut_between(name, other)) {
        (Power::Off { since_ms, .. }, _) => Some(since_ms),
        (Power::On, cut) => cut.map(|cut| cut.since_ms),
    };
    gluster::client::brick_answers(world, name, &world.nodes[other].glusterd.uuid, path)
        || since_ms.is_some_and(|since_ms| world.clock_ms < since_ms + SILENCE_MS)
}

/// Whether the volume may be mounted on a node, according to the CIB of `dc`. This may also be true for a lost
/// node.
pub(super) fn may_serve(world: &World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let state = world.nodes[dc].pacemaker.cib.as_ref().and_then(|cib| cib.status.get(name));
    let may_be_active =
        |resource: &str| state.and_then(|state| state.history.get(resource)).is_some_and(OperationHistory::is_active);
    volume_mounts(primitive).any(|(resource, _)| may_be_active(resource))
}

/// Whether all bricks of a node are running.
pub(super) fn runs_all_bricks(world: &World, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let runs_or_is_remote =
        |(node, path): &NodeAndPath<'_>| *node != name.as_str() || has_running_brick(world, name, path);
    replica_sets(primitive).iter().flatten().all(runs_or_is_remote)
}

/// Whether a brick of the node has pending heals for any other brick.
pub(super) fn blames_any_brick(world: &World, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let sets = replica_sets(primitive);
    let own_bricks = sets.iter().flatten().filter(|(node, _)| *node == name.as_str());
    own_bricks
        .into_iter()
        .any(|(_, path)| world.nodes[name].directory(path).is_some_and(|brick| !brick.blames.is_empty()))
}

fn has_running_brick(world: &World, name: &NodeName, path: &str) -> bool {
    world.nodes[name].directory(path).is_some_and(|directory| directory.process.is_some())
}

pub(super) fn follows_rule(world: &World, rule: GateRule) -> bool {
    world.gate_without != Some(rule)
}

/// Whether the node has the volume mounted for a cluster resource.
pub(super) fn has_volume_mounted(world: &World, name: &NodeName, primitive: &CibPrimitive) -> bool {
    volume_mounts(primitive)
        .any(|(_, path)| world.nodes[name].mounts.get(path).is_some_and(|mount| mount.fstype == "fuse.glusterfs"))
}

/// Whether the node's client can reach another node's replica for which the node's own bricks have no pending heals.
pub(super) fn reaches_other_up_to_date_brick(world: &World, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let sets = replica_sets(primitive);
    let own_sets = sets.iter().filter(|set| set.iter().any(|(node, _)| *node == name.as_str()));
    let is_up_to_date = |(node, path): &NodeAndPath<'_>| {
        let other = NodeName::from(*node);
        let blames = |own_brick: &NodeAndPath<'_>| {
            let directory = world.nodes[name].directory(own_brick.1);
            own_brick.0 == name.as_str()
                && directory.is_some_and(|brick| brick.blames.contains_key(&format!("{node}:{path}")))
        };
        other != *name && seems_to_answer(world, name, &other, path) && !sets.iter().flatten().any(blames)
    };
    own_sets.flatten().any(is_up_to_date)
}

/// Whether a brick of the node has pending heals for its replica on `sibling`. `None` if a brick cannot be read.
pub(super) fn blames_sibling(
    world: &World,
    name: &NodeName,
    sibling: &NodeName,
    primitive: &CibPrimitive,
) -> Option<bool> {
    let mut blames_any = false;
    for set in replica_sets(primitive) {
        for (_, path) in set.iter().filter(|(node, _)| *node == name.as_str()) {
            let own = world.nodes[name].directory(path)?;
            let is_of_sibling = |(node, _): &&NodeAndPath<'_>| *node == sibling.as_str();
            let blamed = |(node, path): &NodeAndPath<'_>| own.blames.contains_key(&format!("{node}:{path}"));
            blames_any |= set.iter().filter(is_of_sibling).any(blamed);
        }
    }
    Some(blames_any)
}
