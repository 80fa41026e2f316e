//! Checks that no two objects of a spec would have the same id in Pacemaker.

use std::collections::{BTreeMap, BTreeSet};

use crate::desired::pacemaker_ids::{fencer, gate, gateway, link, members, mounted};
use crate::desired::{FenceDevice, Ip, Resource, Spec};
use crate::model::{FenceDeviceName, Findings, SpecPath};
use crate::tools::pacemaker::{level_id, relations};

/// Ids that bricklayer and Pacemaker use for their own objects.
const RESERVED_IDS: &[&str] = &["bricklayer", "cib-bootstrap-options"];

/// The ids of the resources of a fence device: one, or one for each node.
fn fence_resource_ids(name: &FenceDeviceName, device: &FenceDevice) -> Vec<String> {
    if device.per_node.is_empty() {
        return vec![name.to_string()];
    }
    device.per_node.keys().map(|node| fencer(name, node)).collect()
}

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let mut taken: BTreeMap<String, String> =
        RESERVED_IDS.iter().map(|id| ((*id).to_owned(), "an internal object".to_owned())).collect();
    let mut take = |id: String, what: String, path: SpecPath| {
        if let Some(other) = taken.get(&id) {
            let message = format!("{what} and {other} would have the same id in Pacemaker, `{id}`");
            findings.error(path, "id-clash", message, "rename one of them");
        } else {
            taken.insert(id, what);
        }
    };
    for (name, device) in &spec.fence_devices {
        for id in fence_resource_ids(name, device) {
            take(id, format!("fence device {name}"), SpecPath::of(["fenceDevices"]).at(name));
        }
    }
    for (node, levels) in &spec.fence_levels {
        for level in 1..=levels.len() {
            take(level_id(node, level), format!("a fence level of {node}"), SpecPath::of(["fenceLevels"]).at(node));
        }
    }
    for name in spec.volumes.keys() {
        take(gate(name), format!("the heal gate of volume {name}"), SpecPath::of(["volumes"]).at(name));
    }
    let mut links = BTreeSet::new();
    let mut monitors = BTreeSet::new();
    for (name, service) in &spec.services {
        let path = SpecPath::of(["services"]).at(name);
        take(name.to_string(), format!("service {name}"), path.clone());
        for (index, (id, resource)) in members(name, service).into_iter().zip(&service.resources).enumerate() {
            take(id, format!("a resource of service {name}"), path.at("resources").at(index).at(resource.key()));
            if let Resource::Ip(Ip { interface: Some(interface), monitor_link: true, .. }) = resource
                && links.insert(interface)
            {
                let path = path.at("resources").at(index).at("ip").at("interface");
                take(link(interface.as_str()), format!("the link monitor of {interface}"), path);
            }
        }
        for (relation, other) in service.relations() {
            take(
                relations::id(name, relation, other),
                format!("a dependency of service {name}"),
                path.at(relation.key()),
            );
        }
        for id in service.needs_mounts.iter().map(mounted).chain(service.gateway.map(gateway)) {
            if monitors.insert(id.clone()) {
                take(id, format!("a monitor of service {name}"), path.clone());
            }
        }
        for node in spec.nodes.keys() {
            take(format!("{name}-on-{node}"), format!("a location constraint of service {name}"), path.clone());
        }
    }
}
