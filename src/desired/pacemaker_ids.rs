//! The ids of the objects that bricklayer creates in Pacemaker, where every id must be unique.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::{Resource, Service, Spec};
use crate::model::{FenceDeviceName, MountName, NodeName, ServiceName, VolumeName};

/// The Pacemaker ids of the resources of a service, in start order. Unless the spec sets an id, it is derived:
/// `service01-ip`, and `service01-ip-2` for a second address. In a running cluster, `observed::resource_ids` first sets
/// the ids that the resources already have.
pub(crate) fn members(name: &ServiceName, service: &Service) -> Vec<String> {
    let own = |resource: &Resource| resource.id().map(ToString::to_string).unwrap_or_default();
    let mut ids: Vec<String> = service.resources.iter().map(own).collect();
    for (stem, indices) in similar(name, service) {
        for (number, index) in (1..).zip(indices) {
            ids[index] = numbered(&stem, number);
        }
    }
    ids
}

/// The id of the resource that a service starts right after its mount `mount`.
pub(crate) fn after_mount(name: &ServiceName, service: &Service, mount: &MountName) -> Option<String> {
    let index = service.resources.iter().position(|it| matches!(it, Resource::Mount(it) if it.name == *mount))?;
    members(name, service).into_iter().nth(index + 1)
}

/// The indices of the resources without an `id`, by the stem of their derived ids: `service01-ip`.
pub(crate) fn similar(name: &ServiceName, service: &Service) -> BTreeMap<String, Vec<usize>> {
    let mut found: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (index, resource) in service.resources.iter().enumerate().filter(|(_, resource)| resource.id().is_none()) {
        found.entry(format!("{name}-{}", label(resource))).or_default().push(index);
    }
    found
}

/// The derived id with this number. The first one is the stem itself.
pub(crate) fn numbered(stem: &str, number: usize) -> String {
    if number == 1 { stem.to_owned() } else { format!("{stem}-{number}") }
}

/// Whether `id` is one of the numbered ids of `stem`.
pub(crate) fn has_stem(id: &str, stem: &str) -> bool {
    let number = id.rsplit_once('-').and_then(|(_, number)| number.parse().ok());
    id == stem || number.is_some_and(|number| id == numbered(stem, number))
}

/// The part of a derived resource id after the service name: `ip` in `service01-ip`.
fn label(resource: &Resource) -> String {
    // All other characters of unit names are valid in an id (XML Names, `NCName`).
    resource.settings().label().replace([':', '@', '\\'], "-")
}

/// The service that an object belongs to by its id. `web-db-ip` is of the service `web-db`, not of `web`.
pub(crate) fn service_of<'a>(spec: &'a Spec, id: &str) -> Option<&'a ServiceName> {
    let is_of = |name: &&ServiceName| {
        id.strip_prefix(name.as_str()).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
    };
    spec.services.keys().filter(is_of).max_by_key(|name| name.as_str().len())
}

/// The id of the Pacemaker resource that fences `node`, for a fence device with `perNode`.
pub(crate) fn fencer(device: &FenceDeviceName, node: &NodeName) -> String {
    format!("{device}-{node}")
}

/// The id of the resource that monitors the link of a network interface.
pub(crate) fn link(interface: &str) -> String {
    format!("link-{interface}")
}

/// The Pacemaker id of a volume's heal gate, the resource that keeps services off nodes with a stale replica.
pub(crate) fn gate(volume: &VolumeName) -> String {
    format!("healgate-{volume}")
}

/// The id of the resource that pings a gateway, and the name of the node attribute with the result.
pub(crate) fn gateway(address: IpAddr) -> String {
    format!("gateway-{address}").replace(':', "-")
}

/// The id of the resource that checks a mount of all nodes, and the name of the node attribute with the result.
pub(crate) fn mounted(mount: &MountName) -> String {
    format!("mounted-{mount}")
}
