//! Sets a node's heal gate and its marker files, and writes the gate to the CIB.

use super::facts::{can_exchange_reports, has_volume_mounted};
use super::parameters::{AGENT, gate_attribute};
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::daemon::{attribute_of, set_attribute};
use crate::pacemaker::partition;
use crate::{NodeName, World};

/// How long heal gate changes are collected before they are written to the CIB together (`attrd_updater -d 1`).
const DAMPENING_MS: u64 = 1000;

/// The path of the heal gate agent's marker file, which exists while the node's replica is up to date.
pub(super) fn up_to_date_marker(attribute: &str) -> String {
    format!("/run/bricklayer/{attribute}.right")
}

/// The path of a file that exists while a node runs the service. It simulates the permanent node attribute that keeps
/// the heal gate open while the transient attribute is missing.
fn serving_marker(attribute: &str) -> String {
    format!("/run/bricklayer/{attribute}.serves")
}

/// Sets the permanent attribute while the volume is mounted, and deletes it otherwise. Unlike a change of the transient
/// attribute, the deletion reaches the CIB at once, so no service starts because of the old value.
pub(super) fn update_permanent_attribute(
    world: &mut World,
    dc: &NodeName,
    name: &NodeName,
    attribute: &str,
    is_mounted: bool,
) {
    if is_mounted {
        return world.node_mut(name).put(&serving_marker(attribute), "", "0644");
    }
    let was_set = world.node_mut(name).files.remove(&serving_marker(attribute)).is_some();
    if was_set
        && attribute_of(world, name, attribute).is_none()
        && let Some(cib) = &mut world.node_mut(dc).pacemaker.cib
    {
        cib.status.entry(name.clone()).or_default().attributes.remove(attribute);
        cib.record_status_change();
    }
}

/// The heal gate attributes that a node brings along when it rejoins a partition, before its agents run again.
pub(crate) fn gates_of_returning_node(world: &World, dc: &NodeName, name: &NodeName) -> Vec<(String, String)> {
    let config = partition::config_of(world, dc);
    let kept_gate = |agent: &CibPrimitive| {
        let attribute = gate_attribute(agent);
        // A probe that does not find the volume mounted removes the permanent attribute.
        let has_permanent =
            world.nodes[name].files.contains_key(&serving_marker(&attribute)) && has_volume_mounted(world, name, agent);
        let value = attribute_of(world, name, &attribute).or(has_permanent.then_some("1"))?.to_owned();
        Some((attribute, value))
    };
    config.primitives().filter(|primitive| primitive.kind == AGENT).filter_map(kept_gate).collect()
}

pub(super) fn set_gate(world: &mut World, name: &NodeName, attribute: &str, open: bool) {
    set_attribute(world, name, attribute, if open { "1" } else { "0" }.to_owned());
}

/// Writes a partition's changed heal gate attributes to its CIB, after a delay that batches simultaneous changes.
pub(super) fn publish_gates(world: &mut World, dc: &NodeName, attribute: &str) {
    let Some(cib) = &world.nodes[dc].pacemaker.cib else { return };
    let changed: Vec<(NodeName, String)> = partition::pacemaker_peers(world, dc)
        .into_iter()
        .filter(|name| can_exchange_reports(world, dc, name))
        .filter_map(|name| Some((name.clone(), attribute_of(world, &name, attribute)?.to_owned())))
        .filter(|(name, value)| cib.status.get(name).and_then(|state| state.attributes.get(attribute)) != Some(value))
        .collect();
    let due = format!("{attribute}.due");
    let now = world.clock_ms;
    let node = world.node_mut(dc);
    let (Some(cib), Some(daemon)) = (&mut node.pacemaker.cib, &mut node.pacemaker.daemon) else { return };
    if changed.is_empty() {
        daemon.attributes.remove(&due);
        return;
    }
    let since_text = daemon.attributes.entry(due.clone()).or_insert_with(|| now.to_string());
    if since_text.parse::<u64>().is_ok_and(|since_ms| now < since_ms + DAMPENING_MS) {
        return;
    }
    daemon.attributes.remove(&due);
    for (name, value) in changed {
        cib.status.entry(name).or_default().attributes.insert(attribute.to_owned(), value);
    }
    cib.record_status_change();
}

pub(super) fn set_up_to_date(world: &mut World, name: &NodeName, attribute: &str, up_to_date: bool) {
    let node = world.node_mut(name);
    if up_to_date {
        node.put(&up_to_date_marker(attribute), "", "0644");
    } else {
        node.files.remove(&up_to_date_marker(attribute));
    }
}
