//! Simulates `crm_attribute` for cluster properties and for permanent attributes of a node, such as `standby`.

use super::errors::{DISCONNECTED, NO_SUCH, TIMED_OUT};
use crate::pacemaker::cib::xml::Element;
use crate::pacemaker::partition;
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// The set in which `crm_attribute` creates cluster properties.
const OPTIONS: &str = "cib-bootstrap-options";

/// Simulates `crm_attribute [--node NODE] --name NAME` with `--update VALUE`, `--delete` or `--query`.
pub fn crm_attribute(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let value = |name: &str| call.args.iter().skip_while(|arg| **arg != name).nth(1).copied();
    let Some(name) = value("--name") else { return failed(64, "crm_attribute: the simulator requires --name\n") };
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
    let (scope, kind, set, parent) = match value("--node") {
        Some(target) => {
            let nodes = &mut cib.configuration.child_mut("nodes").children;
            let Some(node) = nodes.iter_mut().find(|node| node.get("uname") == Some(target)) else {
                return failed(NO_SUCH, format!("crm_attribute: Could not map name={target} to a UUID\n"));
            };
            ("nodes", "instance_attributes", format!("nodes-{}", node.id()), node)
        }
        None => ("crm_config", "cluster_property_set", OPTIONS.to_owned(), cib.configuration.child_mut("crm_config")),
    };
    let is_set = |it: &Element| it.name == kind && (scope == "nodes" || it.id() == set);
    let position = parent.children.iter().position(is_set);
    let current_pair = position
        .and_then(|at| parent.children[at].children_named("nvpair").find(|pair| pair.get("name") == Some(name)));
    let (id, current) = (format!("{set}-{name}"), current_pair.and_then(|pair| pair.get("value")).map(str::to_owned));
    if call.args.contains(&"--query") {
        return match current {
            Some(current) => printed(format!("scope={scope}  name={name} value={current}\n")),
            None => failed(NO_SUCH, "crm_attribute: Error performing operation: No such device or address\n"),
        };
    }
    let new_value = value("--update");
    let position = position.unwrap_or_else(|| {
        parent.children.push(Element::new(kind).with("id", &set));
        parent.children.len() - 1
    });
    let attributes = &mut parent.children[position];
    attributes.children.retain(|pair| pair.get("name") != Some(name));
    let new_pair = |value: &str| Element::new("nvpair").with("id", &id).with("name", name).with("value", value);
    attributes.children.extend(new_value.map(new_pair));
    if new_value != current.as_deref() {
        cib.record_config_change(now_ms, at, "crm_attribute", "root");
    }
    partition::replicate(world, &dc);
    match new_value {
        Some(_) => silent(),
        None if scope == "nodes" => printed(format!("Deleted nodes attribute: id={id} name={name}\n")),
        None => printed(format!("Deleted crm_config option: id={id} name={name}\n")),
    }
}
