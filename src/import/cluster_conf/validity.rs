//! Removes invalid objects from a spec converted from `cluster.conf`, so that everything else can be imported.

use std::collections::BTreeMap;

use roxmltree::NodeId;

use crate::desired::{Exception, FenceDevice, Spec, check_all};
use crate::import::element_log::ElementLog;
use crate::model::{FenceDeviceName, Finding, NodeName, ServiceName, Severity, SpecPath};

/// The source XML elements of nodes, fence devices and services, so that the report can show what was dropped.
pub(super) struct RemovableElements {
    pub nodes: BTreeMap<NodeName, NodeId>,
    pub devices: BTreeMap<FenceDeviceName, NodeId>,
    /// The source XML element of each service, and those of its resources.
    pub services: BTreeMap<ServiceName, (NodeId, Vec<NodeId>)>,
}

/// The maximum number of validate-and-remove rounds. One removal can cause a new error, such as an empty service.
const MAX_ROUNDS: usize = 6;

/// Removes invalid objects from `spec` or adds exceptions, for at most `MAX_ROUNDS`. Logs the removals with reasons.
pub(super) fn repair(spec: &mut Spec, mut elements: RemovableElements, log: &mut ElementLog<'_>) {
    for _ in 0..MAX_ROUNDS {
        let findings = check_all(spec).0;
        if findings.iter().any(|it| it.severity == Severity::ErrorIfNew && it.code == "database-storage") {
            accept(spec, Exception::DatabaseStorage, "the database has the storage that it had in cluster.conf");
        }
        let errors = findings.into_iter().filter(|finding| finding.severity == Severity::Error);
        let errors: Vec<Finding> = errors.collect();
        if errors.is_empty() {
            return;
        }
        let mut resources: BTreeMap<(String, usize), &Finding> = BTreeMap::new();
        for error in &errors {
            match &error.path.0.iter().map(String::as_str).collect::<Vec<_>>()[..] {
                ["services", service, "resources", index, ..] => {
                    let index = index.parse().unwrap_or(usize::MAX);
                    resources.entry(((*service).to_owned(), index)).or_insert(error);
                }
                ["services", service, ..] => repair_service(spec, service, error, &mut elements, log),
                ["fenceDevices", device, part @ ..] => repair_device(spec, device, part, error, &mut elements, log),
                ["fenceDevices"] => {
                    accept(spec, Exception::UnfencedNode, "cluster.conf has no usable fence device for a node");
                }
                ["fenceLevels", node, ..] => remove_levels(spec, node, error, &elements, log),
                _ => {}
            }
        }
        // From the last resource to the first, so that the positions of the others stay valid.
        for ((service, index), error) in resources.into_iter().rev() {
            remove_resource(spec, &service, index, error, &mut elements, log);
        }
    }
}

/// Reports the `device` elements of the nodes that their fence device can no longer fence after [`repair`].
pub(super) fn report_lost_uses(spec: &Spec, uses: &[(FenceDeviceName, NodeName, NodeId)], log: &mut ElementLog<'_>) {
    for (name, node, element) in uses {
        let can_fence = |device: &FenceDevice| device.plugs.contains_key(node) || device.per_node.contains_key(node);
        let is_lost = !spec.fence_devices.get(name).is_some_and(can_fence);
        if let Some(element) = log.file.document.get_node(*element).filter(|_| is_lost) {
            log.dropped(element, format!("in the spec, {name} cannot fence {node}"));
        }
    }
}

/// Adds an exception to the spec, so that the broken rule causes only a warning.
fn accept(spec: &mut Spec, exception: Exception, reason: &str) {
    spec.exceptions.entry(exception).or_insert_with(|| reason.to_owned());
}

fn remove_levels(spec: &mut Spec, node: &str, error: &Finding, elements: &RemovableElements, log: &mut ElementLog<'_>) {
    let element = elements.nodes.get(node).and_then(|element| log.file.document.get_node(*element));
    let (Some(_), Some(element)) = (spec.fence_levels.remove(node), element) else { return };
    // With two power supplies, one device leaves the node running.
    let reason = format!(
        "{}; until you add `fenceLevels` for {node}, Pacemaker uses only one device to fence it",
        error.message
    );
    log.changed(element, &SpecPath::of(["nodes", node]), reason);
}

fn remove_resource(
    spec: &mut Spec,
    service: &str,
    index: usize,
    error: &Finding,
    elements: &mut RemovableElements,
    log: &mut ElementLog<'_>,
) {
    let Some(found) = spec.services.get_mut(service).filter(|found| index < found.resources.len()) else { return };
    found.resources.remove(index);
    if let Some((_, resources)) = elements.services.get_mut(service) {
        let path = SpecPath::of(["services", service, "resources"]).at(index);
        log.removed(resources.remove(index), &path, error.message.clone());
    }
}

fn repair_service(
    spec: &mut Spec,
    name: &str,
    error: &Finding,
    elements: &mut RemovableElements,
    log: &mut ElementLog<'_>,
) {
    let path = SpecPath::of(["services", name]);
    let element = elements.services.get(name).and_then(|(element, _)| log.file.document.get_node(*element));
    let (Some(service), Some(element)) = (spec.services.get_mut(name), element) else { return };
    let exception = Exception::of(error.code);
    if exception == Some(Exception::NoFencing) {
        accept(spec, Exception::NoFencing, "cluster.conf has no usable fence device");
        log.changed(element, &path, format!("Pacemaker starts {name} only after you have added `fenceDevices`"));
    } else if exception == Some(Exception::ShortRestartWindow) {
        service.restart_window = None;
        log.changed(
            element,
            &path,
            "failures count longer than `restart_expire_time`, because recovery can take longer",
        );
    } else {
        spec.services.remove(name);
        log.removed(element.id(), &path, error.message.clone());
        for resource in elements.services.remove(name).into_iter().flat_map(|(_, resources)| resources) {
            log.removed(resource, &path, "its service was dropped");
        }
    }
}

fn repair_device(
    spec: &mut Spec,
    name: &str,
    part: &[&str],
    error: &Finding,
    elements: &mut RemovableElements,
    log: &mut ElementLog<'_>,
) {
    let path = SpecPath::of(["fenceDevices", name]);
    let element = elements.devices.get(name).and_then(|element| log.file.document.get_node(*element));
    let (Some(device), Some(element)) = (spec.fence_devices.get_mut(name), element) else { return };
    let FenceDevice { options, secrets, plugs, per_node, .. } = device;
    let is_removed = match part {
        ["options", option, ..] => options.remove(*option).is_some(),
        ["secrets", option, ..] => secrets.remove(*option).is_some(),
        ["plugs", node, ..] => plugs.remove(*node).is_some(),
        ["perNode", node, ..] => per_node.remove(*node).is_some(),
        _ => false,
    };
    if is_removed && !(plugs.is_empty() && per_node.is_empty()) {
        log.changed(element, &path, error.message.clone());
    } else {
        spec.fence_devices.remove(name);
        log.removed(element.id(), &path, error.message.clone());
        for levels in spec.fence_levels.values_mut() {
            for level in levels.iter_mut() {
                level.retain(|device| device.as_str() != name);
            }
            levels.retain(|level| !level.is_empty());
        }
        spec.fence_levels.retain(|_, levels| levels.iter().flatten().count() > 1);
    }
}
