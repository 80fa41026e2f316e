//! Simulates the agents that report a link, a gateway or a mount in a node attribute.

use crate::pacemaker::cib::config::{CibPrimitive, duration_ms};
use crate::{NodeName, World};

pub(super) fn update_attribute(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) {
    let Some(attribute) = primitive.parameters.get("name") else { return };
    let parameter = |name: &str| primitive.parameters.get(name).map_or("", String::as_str);
    let node = &world.nodes[name];
    let works = match primitive.kind.as_str() {
        "ethmonitor" => !node.unplugged.contains(parameter("interface")),
        "mounted" => node.mounts.contains_key(parameter("path")),
        "ping" => !node.lost_gateways.contains(parameter("host_list")),
        _ => return,
    };
    let value = node.resources.contains_key(&primitive.id).then(|| u8::from(works).to_string());
    // Dampening makes the nodes report together. Only their starts need it here, because all monitors run at once.
    let dampen_ms = duration_ms(parameter("dampen")).unwrap_or(0);
    let mut instances = world.nodes.values().filter_map(|node| node.resources.get(&primitive.id));
    if value.is_some() && instances.any(|it| world.clock_ms < it.since_ms + dampen_ms) {
        return;
    }
    let Some(cib) = &mut world.node_mut(dc).pacemaker.cib else { return };
    let attributes = &mut cib.status.entry(name.clone()).or_default().attributes;
    if attributes.get(attribute) == value.as_ref() {
        return;
    }
    match value {
        Some(value) => attributes.insert(attribute.clone(), value),
        None => attributes.remove(attribute),
    };
    cib.record_status_change();
}
