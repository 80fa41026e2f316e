//! Translates the spec's fence devices into Pacemaker resources: one per device, or one per node with `perNode`.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::desired::roles::Lockstep;
use crate::desired::roles::Watchdogs;
use crate::desired::{FenceDevice, Spec, agent_secrets, fence_coverage, lockstep, pacemaker_ids, timing};
use crate::model::{FenceDeviceName, Fencer, NodeName, Operation, PacemakerConfig};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::LockstepState;
use crate::plan::roles::WatchdogWait;
use crate::tools::fencing::{DeviceKind, self_fencing};
use crate::tools::pacemaker::host_map;

/// The shortest monitor timeout of fence devices. It is long because agents may log in to busy machines.
const MONITOR_TIMEOUT: Duration = Duration::from_secs(60);

/// The default of `stonith-timeout`, which also limits the wait for a watchdog.
const DEFAULT_FENCING_TIMEOUT: Duration = Duration::from_secs(60);

/// The `resource-stickiness` of fence devices. Without it, Pacemaker moves a device away whenever a service starts on
/// its node, which delays the service by a second.
const STICKINESS: u32 = 1;

/// Options that enable the timeouts of `fence_virsh`. The fencing library itself has no timeouts unless they are
/// enabled (`check_input` in fencing.py of fence-agents 4.12). Without them an agent waits forever for a node that does
/// not come on again, and a hypervisor that can no longer start a domain keeps the service down. With them, the node
/// counts as fenced after 20 s. The timeouts for a busy machine are longer than the defaults of 5 s and 3 s. This was
/// observed with `fence_virsh`, so only that agent gets these options.
const VIRSH: [(&str, &str); 3] = [("disable_timeout", "false"), ("login_timeout", "30"), ("shell_timeout", "30")];

/// Adds fence devices, levels and the properties of fencing.
pub(super) fn add(cx: &PlanContext<'_>, pacemaker: Option<&PacemakerState>, config: &mut PacemakerConfig) {
    let spec = cx.spec;
    let times = pacemaker.map(PacemakerState::fence_times).unwrap_or_default();
    let has_lockstep = lockstep::volumes(spec).next().is_some();
    let cib_has_lockstep =
        || pacemaker.is_some_and(|it| spec.volumes.keys().any(|name| Lockstep.has_agent(&it.cib, name)));
    for (name, device) in &spec.fence_devices {
        config.fencers.extend(resources(spec, name, device));
    }
    // By default, Pacemaker waits 15 minutes after ten failed attempts, and all writes would wait with it.
    if has_lockstep {
        config.properties.insert("stonith-max-attempts", "INFINITY".to_owned());
    } else if cib_has_lockstep() {
        config.properties.insert("stonith-max-attempts", String::new());
    }
    for node in spec.nodes.keys().filter(|node| spec.watchdog.is_some() || spec.fence_levels.contains_key(*node)) {
        let level = |devices: Vec<&FenceDeviceName>| {
            devices.into_iter().map(|device| resource_for(&spec.fence_devices, device, node)).collect()
        };
        let mut levels: Vec<Vec<String>> = fence_coverage::levels(spec, node).into_iter().map(level).collect();
        if !levels.is_empty() {
            // Without a level, Pacemaker uses the watchdog only for a node that has no device.
            levels.extend(spec.watchdog.as_ref().map(|_| vec![self_fencing::FENCE_DEVICE.to_owned()]));
            config.levels.insert(node.clone(), levels);
        }
    }
    if spec.has_fencing() || spec.fencing.is_some() || has_nothing_left_to_protect(spec, pacemaker) {
        config.properties.insert("stonith-enabled", spec.has_fencing().to_string());
    }
    add_watchdog(cx, config);
    // If two nodes fence each other, the one that runs services should survive.
    let delay = timing::priority_fencing_delay(spec, &times).unwrap_or_default();
    config.properties.insert("priority-fencing-delay", format!("{}s", delay.as_secs_f64().ceil()));
    // Removes the value of the first CIB.
    config.properties.insert("dc-deadtime", String::new());
}

/// Whether the spec removes fencing together with the last resource. Pacemaker rejects a configuration in which fencing
/// is on and has no device.
fn has_nothing_left_to_protect(spec: &Spec, pacemaker: Option<&PacemakerState>) -> bool {
    let keeps_resources = |it: &PacemakerState| {
        !it.cib.foreign().is_empty() || it.cib.services().any(|service| it.cib.is_frozen(service))
    };
    (spec.absent.watchdog || !spec.absent.fence_devices.is_empty())
        && spec.present_services().next().is_none()
        && !pacemaker.is_some_and(keeps_resources)
}

fn add_watchdog(cx: &PlanContext<'_>, config: &mut PacemakerConfig) {
    if cx.spec.absent.watchdog {
        config.properties.insert(self_fencing::WAIT, String::new());
    }
    let Some(wait) = Watchdogs.desired(cx) else { return };
    config.properties.insert(self_fencing::WAIT, format!("{}s", wait.as_secs()));
    if wait * 2 > DEFAULT_FENCING_TIMEOUT {
        config.properties.insert("stonith-timeout", format!("{}s", wait.as_secs() * 2));
    }
}

/// The id of the resource by which a device fences `node`.
fn resource_for(devices: &BTreeMap<FenceDeviceName, FenceDevice>, name: &FenceDeviceName, node: &NodeName) -> String {
    match devices.get(name) {
        Some(device) if device.per_node.contains_key(node) => pacemaker_ids::fencer(name, node),
        _ => name.to_string(),
    }
}

fn resources(spec: &Spec, name: &FenceDeviceName, device: &FenceDevice) -> Vec<Fencer> {
    let (kind, reboot_timeout) = (DeviceKind::of(device.agent.as_str()), timing::reboot_timeout(spec, device));
    let mut common = device.options.clone();
    // Each try of a controller without power delays the next level by half a minute.
    let has_next_level = |node| spec.watchdog.is_some() || fence_coverage::levels(spec, node).len() > 1;
    if kind == DeviceKind::Controller && device.targets().all(has_next_level) {
        common.entry("pcmk_reboot_retries".to_owned()).or_insert_with(|| "1".to_owned());
    }
    common.entry("pcmk_reboot_timeout".to_owned()).or_insert_with(|| format!("{}s", reboot_timeout.as_secs()));
    if device.agent.as_str() == "fence_virsh" {
        for (option, value) in VIRSH {
            common.entry(option.to_owned()).or_insert_with(|| value.to_owned());
        }
    }
    common.extend(device.secrets.keys().map(|option| agent_secrets::fence_option(name, option)));
    let resource = |id: String, own: BTreeMap<String, String>| {
        let mut parameters = common.clone();
        parameters.extend(own);
        let timeout = MONITOR_TIMEOUT.max(kind.timing().status_timeout * 2);
        let monitor =
            Operation { name: "monitor", interval: Some(timing::FENCE_MONITOR_INTERVAL), timeout, on_fail: None };
        // A start is a status request too, and gets only 20 s by default.
        let start = (timeout > MONITOR_TIMEOUT).then_some(Operation { name: "start", interval: None, ..monitor });
        let operations = std::iter::once(monitor).chain(start).collect();
        let mut meta = BTreeMap::from([("resource-stickiness", STICKINESS.to_string())]);
        // After a blackout, the nodes are often up before the Wi-Fi. Pacemaker would not try the device again.
        meta.extend(device.is_smart_plug().then(|| ("failure-timeout", "300s".to_owned())));
        Fencer { id, adopted: false, agent: device.agent.to_string(), parameters, meta, operations }
    };
    if device.per_node.is_empty() {
        return vec![resource(name.to_string(), [("pcmk_host_map".to_owned(), host_map(&device.plugs))].into())];
    }
    let for_node = |(node, options): (&NodeName, &BTreeMap<String, String>)| {
        let mut own = options.clone();
        own.insert("pcmk_host_list".to_owned(), node.to_string());
        resource(pacemaker_ids::fencer(name, node), own)
    };
    device.per_node.iter().map(for_node).collect()
}
