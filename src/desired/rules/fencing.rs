//! Checks that every node can be fenced, and that fence levels contain only devices that can fence the node.

use std::collections::{BTreeMap, BTreeSet};

use super::{fence_device, nodes};
use crate::desired::{Exception, FenceDevice, Spec, fence_choices, fence_coverage, timing};
use crate::model::{FenceDeviceName, Findings, NodeName, SpecPath};
use crate::tools::fencing::self_fencing;
use crate::tools::pacemaker::MAX_LEVELS;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let by_address = nodes::NodesByAddress::of(spec);
    for (name, device) in &spec.fence_devices {
        fence_device::check(spec, &by_address, (name, device), findings);
    }
    check_none(spec, findings);
    check_levels(spec, findings);
    if spec.fence_devices.is_empty() {
        return;
    }
    let fenced: BTreeSet<&NodeName> = spec.fence_devices.values().flat_map(FenceDevice::targets).collect();
    for node in spec.nodes.keys().filter(|node| !fenced.contains(node) && spec.watchdog.is_none()) {
        let message = format!("no fence device can fence {node}, so its services stay down if it fails");
        let hint = if spec.fence_devices.values().all(FenceDevice::is_smart_plug) {
            format!("add the address of the smart plug of {node}")
        } else {
            format!("add {node} to `plugs` or `perNode` of a fence device")
        };
        findings.error(SpecPath::of(["fenceDevices"]), "unfenced-node", message, hint);
    }
    check_coverage(spec, findings);
}

/// These are warnings, because such clusters are deployed. `plan` refuses a new one with an ineffective device.
fn check_coverage(spec: &Spec, findings: &mut Findings) {
    let path = |device: &FenceDeviceName| SpecPath::of(["fenceDevices", device.as_str(), "agent"]);
    let ineffective: BTreeSet<_> =
        spec.nodes.keys().filter_map(|node| fence_coverage::ineffective_device(spec, node)).collect();
    for device in &ineffective {
        let (message, hint) = fence_coverage::why_ineffective(spec, device);
        findings.warn(path(device), "ineffective-fencing", message, hint);
    }
    let exposed: Vec<&NodeName> =
        spec.nodes.keys().filter(|node| fence_coverage::needs_own_power(spec, node)).collect();
    let device = exposed.first().and_then(|node| fence_coverage::levels(spec, node).pop()?.pop());
    if let Some(device) = device.filter(|_| ineffective.is_empty()) {
        let nodes = exposed.iter().map(|node| node.as_str()).collect::<Vec<_>>().join(" or ");
        let message = format!(
            "a management controller loses power with its node, so nothing fails over after a pulled plug of {nodes}"
        );
        let hint =
            "add a power switch as a second level in `fenceLevels`, or `watchdog: {}` if the cluster has three votes";
        findings.warn(path(device), "controller-only", message, hint);
    }
    if timing::shortens_head_start(spec) {
        let message = "the timeouts in the spec leave no room for the head start that the fence devices need, so two \
                       nodes can switch each other off";
        let hint = "remove `network.ping-timeout`, `timeouts` and `restartWindow`, which bricklayer derives";
        findings.warn(SpecPath::of(["fenceDevices"]), "short-head-start", message, hint);
    }
}

fn check_none(spec: &Spec, findings: &mut Findings) {
    let path = SpecPath::of(["fencing", "none"]);
    match &spec.fencing {
        Some(fencing) if fencing.none.trim().is_empty() => {
            let hint = "write why its data may be lost: `none: \"a test cluster without data\"`";
            findings.error(path, "no-reason", "the reason why nodes are not fenced is empty", hint);
        }
        Some(_) if !spec.fence_devices.is_empty() => {
            let message = "`fencing` turns fencing off, but the spec has fence devices";
            findings.error(path, "fencing-none-with-devices", message, "remove either `fencing` or `fenceDevices`");
        }
        Some(_) if spec.watchdog.is_some() => {
            let key = if spec.witness.is_some() { "witness" } else { "watchdog" };
            let message = format!("`fencing` turns fencing off, but the spec has a {key}");
            findings.error(path, "fencing-none-with-devices", message, format!("remove either `fencing` or `{key}`"));
        }
        None if !spec.has_fencing() => report_unfenced_services(spec, findings),
        Some(_) | None => {}
    }
}

/// One error stands for all services, and for all else that needs fencing.
fn report_unfenced_services(spec: &Spec, findings: &mut Findings) {
    let with_volume = spec.present_services().find(|(_, service)| service.volumes(spec).next().is_some());
    let Some((name, service)) = with_volume.or_else(|| spec.present_services().next()) else { return };
    let message = match service.volumes(spec).next() {
        Some((volume, _)) => format!(
            "without fencing, an unreachable node can still write to volume {volume} while another node takes over \
             service {name}"
        ),
        None if spec.exceptions.contains_key(&Exception::NoFencing) => {
            format!("the spec has no fence devices, so service {name} depends on the fencing that the cluster has")
        }
        None => format!("Pacemaker does not start service {name} without fencing"),
    };
    let is_required =
        spec.mounts.values().any(|it| it.image.is_some()) || spec.volumes.values().any(|it| it.lockstep == Some(true));
    let hint = if fence_choices::is_open(spec) {
        fence_choices::hint(spec, !is_required)
    } else {
        fence_choices::IN_ONE_LINE.to_owned()
    };
    findings.error(SpecPath::of(["services"]).at(name), "no-fencing", message, hint);
}

fn check_levels(spec: &Spec, findings: &mut Findings) {
    for (node, levels) in &spec.fence_levels {
        let path = SpecPath::of(["fenceLevels"]).at(node);
        nodes::require(spec, node, spec.fence_levels.keys(), path.clone(), findings);
        if levels.is_empty() || levels.iter().any(Vec::is_empty) {
            let hint = "list the devices of each level: `[[bmc], [pdu]]`";
            findings.error(path.clone(), "empty-level", "a fence level has no devices", hint);
        }
        if levels.len() + usize::from(spec.watchdog.is_some()) > MAX_LEVELS {
            let message = format!("{node} has more than the {MAX_LEVELS} fence levels that Pacemaker supports");
            findings.error(path.clone(), "too-many-levels", message, "remove the last levels");
        }
        let mut taken: BTreeMap<&FenceDeviceName, usize> = BTreeMap::new();
        for (index, level) in levels.iter().enumerate() {
            for device in level {
                if let Some(other) = taken.insert(device, index) {
                    let message = format!("{device} is already in level {}", other + 1);
                    let hint = "list each device once; a device that has failed is not tried again";
                    findings.error(path.at(index).at(device), "duplicate-device", message, hint);
                }
                check_in_level(spec, node, device, path.at(index).at(device), findings);
            }
        }
    }
}

fn check_in_level(spec: &Spec, node: &NodeName, device: &FenceDeviceName, path: SpecPath, findings: &mut Findings) {
    match spec.fence_devices.get(device) {
        None if device.as_str() == self_fencing::FENCE_DEVICE => {
            let hint = "remove it here; the section `watchdog: {}` makes it the last level of every node";
            findings.error(path, "unknown-fence-device", "the watchdog is not listed in `fenceLevels`", hint);
        }
        None => {
            let all = "add it to `fenceDevices`, or write the name of an existing fence device";
            let hint =
                findings.did_you_mean(device.as_str(), spec.fence_devices.keys().map(FenceDeviceName::as_str), all);
            findings.error(path, "unknown-fence-device", format!("there is no fence device `{device}`"), hint);
        }
        Some(existing) if !existing.targets().any(|target| target == node) => {
            let message = format!("{device} cannot fence {node}");
            let hint = format!("add {node} to `plugs` or `perNode` of {device}");
            findings.error(path, "level-cannot-fence", message, hint);
        }
        Some(_) => {}
    }
}
