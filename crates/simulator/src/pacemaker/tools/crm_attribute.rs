//! Simulates `crm_attribute` for permanent attributes of a node, such as `standby`.

use super::errors::{DISCONNECTED, NO_SUCH, TIMED_OUT};
use crate::pacemaker::cib::xml::Element;
use crate::pacemaker::partition;
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// Simulates `crm_attribute --node NODE --name NAME` with `--update VALUE`, `--delete` or `--query`.
pub fn crm_attribute(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let value = |name: &str| call.args.iter().skip_while(|arg| **arg != name).nth(1).copied();
    let (Some(target), Some(name)) = (value("--node"), value("--name")) else {
        return failed(64, "crm_attribute: the simulator supports only attributes of nodes\n");
    };
    if partition::cib(world, at).is_none() {
        return failed(
            DISCONNECTED,
            "crm_attribute: Could not connect to the CIB: Transport endpoint is not connected\n",
        );
    }
    let Some(dc) = partition::dc_of(world, at) else {
        return failed(TIMED_OUT, "crm_attribute: Error performing operation: Timer expired\n");
    };
    let now_ms = world.clock_ms;
    let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib else { return silent() };
    let nodes = &mut cib.configuration.child_mut("nodes").children;
    let Some(node) = nodes.iter_mut().find(|node| node.get("uname") == Some(target)) else {
        return failed(NO_SUCH, format!("crm_attribute: Could not map name={target} to a UUID\n"));
    };
    let set = format!("nodes-{}", node.id());
    let current_pair = node
        .child("instance_attributes")
        .and_then(|set| set.children_named("nvpair").find(|pair| pair.get("name") == Some(name)));
    let (id, current) = (format!("{set}-{name}"), current_pair.and_then(|pair| pair.get("value")).map(str::to_owned));
    if call.args.contains(&"--query") {
        return match current {
            Some(current) => printed(format!("scope=nodes  name={name} value={current}\n")),
            None => failed(NO_SUCH, "crm_attribute: Error performing operation: No such device or address\n"),
        };
    }
    let new_value = value("--update");
    let attributes = node.child_mut("instance_attributes");
    if attributes.get("id").is_none() {
        *attributes = Element::new("instance_attributes").with("id", &set);
    }
    attributes.children.retain(|pair| pair.get("name") != Some(name));
    let new_pair = |value: &str| Element::new("nvpair").with("id", &id).with("name", name).with("value", value);
    attributes.children.extend(new_value.map(new_pair));
    if new_value != current.as_deref() {
        cib.record_config_change(now_ms, at, "crm_attribute", "root");
    }
    partition::replicate(world, &dc);
    match new_value {
        Some(_) => silent(),
        None => printed(format!("Deleted nodes attribute: id={id} name={name}\n")),
    }
}
