//! The ids of the objects that bricklayer creates in Pacemaker, where every id must be unique.

use std::collections::BTreeMap;

use super::{Resource, Service, Spec};
use crate::model::{FenceDeviceName, NodeName, ServiceName, VolumeName};

/// The Pacemaker ids of the resources of a service, in start order. Unless the spec sets an id, it is derived:
/// `service01-ip`, and `service01-ip-2` for a second address.
pub(crate) fn members(name: &ServiceName, service: &Service) -> Vec<String> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    let ids = service.resources.iter().map(|resource| {
        if let Some(id) = resource.id() {
            return id.to_string();
        }
        let id = format!("{name}-{}", label(resource));
        let count = counts.entry(id.clone()).or_default();
        *count += 1;
        if *count == 1 { id } else { format!("{id}-{count}") }
    });
    ids.collect()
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
