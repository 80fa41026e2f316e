//! Which failures of a node the fence devices of a spec can handle.

use super::Spec;
use crate::model::{FenceDeviceName, NodeName};
use crate::tools::fencing::DeviceKind;

/// The sets of devices that Pacemaker tries for `node`, in order. Without fence levels, it tries each device alone.
pub(crate) fn levels<'a>(spec: &'a Spec, node: &NodeName) -> Vec<Vec<&'a FenceDeviceName>> {
    if let Some(levels) = spec.fence_levels.get(node) {
        return levels.iter().map(|level| level.iter().collect()).collect();
    }
    let usable = spec.fence_devices.iter().filter(|(_, device)| device.targets().any(|target| target == node));
    usable.map(|(name, _)| vec![name]).collect()
}

fn kinds<'a>(spec: &'a Spec, level: &'a [&FenceDeviceName]) -> impl Iterator<Item = DeviceKind> + Clone {
    level.iter().filter_map(|name| spec.fence_devices.get(*name)).map(|device| DeviceKind::of(device.agent.as_str()))
}

/// A device that cannot stop `node`, if Pacemaker relies on it: as the only device, or in a level that succeeds while
/// the node still runs.
pub(crate) fn ineffective_device<'a>(spec: &'a Spec, node: &NodeName) -> Option<&'a FenceDeviceName> {
    let levels = levels(spec, node);
    let is_harmless = |level: &&Vec<_>| kinds(spec, level).all(|kind| kind == DeviceKind::Harmless);
    let switches_off =
        spec.watchdog.is_some() || levels.iter().any(|level| kinds(spec, level).any(DeviceKind::switches_off));
    let level = levels.iter().find(is_harmless).or(levels.first().filter(|_| !switches_off))?;
    level.first().copied().filter(|name| spec.fence_devices.contains_key(*name))
}

/// Whether `node` has fence devices, but each level needs one that loses power together with the node.
pub(crate) fn needs_own_power(spec: &Spec, node: &NodeName) -> bool {
    let levels = levels(spec, node);
    spec.watchdog.is_none()
        && !levels.is_empty()
        && levels.iter().all(|level| !kinds(spec, level).all(DeviceKind::works_without_power))
}

/// Why `device` does not count as fencing, and what to write instead.
pub(crate) fn why_ineffective(spec: &Spec, device: &FenceDeviceName) -> (String, &'static str) {
    let agent = &spec.fence_devices[device].agent;
    if DeviceKind::of(agent.as_str()) == DeviceKind::CrashKernel {
        let hint = "add a device that switches the node off, and list it after this one in `fenceLevels`";
        return (format!("{agent} only listens for a crash kernel, so no other failure ends in a failover"), hint);
    }
    let hint = "put it in one of the `fenceLevels` together with a device that switches the node off, or remove it";
    (format!("{agent} switches nothing off, so a node that counts as fenced can still write"), hint)
}
