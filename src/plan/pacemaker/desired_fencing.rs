//! Translates the spec's fence devices into Pacemaker resources: one per device, or one per node with `perNode`.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::desired::{FenceDevice, fence_resource_names, lockstep, pacemaker_ids, timing};
use crate::model::{FenceDeviceName, Fencer, NodeName, Operation, PacemakerConfig};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;

/// The monitor interval of fence devices.
const MONITOR_INTERVAL: Duration = Duration::from_secs(60);

/// The monitor timeout of fence devices. It is long because agents may log in to busy machines.
const MONITOR_TIMEOUT: Duration = Duration::from_secs(60);

/// How long fencing may take. Agents count a node that goes off and does not come on again as fenced, but only after 20
/// checks, with a second between them and as long as each answer takes (`power_timeout` of the fencing library). With
/// Pacemaker's default of 60 s, a busy hypervisor may fail the fencing, and with it the failover.
const REBOOT_TIMEOUT: Duration = Duration::from_secs(150);

/// How long fencing may take in a cluster with a volume in lockstep, where no write depends on it.
const LOCKSTEP_REBOOT_TIMEOUT: Duration = Duration::from_secs(300);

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
    let reboot_timeout = if has_lockstep { LOCKSTEP_REBOOT_TIMEOUT } else { REBOOT_TIMEOUT };
    for (name, device) in &spec.fence_devices {
        config.fencers.extend(resources(name, device, reboot_timeout));
    }
    // By default, Pacemaker waits 15 minutes after ten failed attempts, and all writes would wait with it.
    if has_lockstep {
        config.properties.insert("stonith-max-attempts", "INFINITY".to_owned());
    }
    for (node, levels) in &spec.fence_levels {
        let level = |devices: &Vec<FenceDeviceName>| {
            devices.iter().map(|device| resource_for(&spec.fence_devices, device, node)).collect()
        };
        config.levels.insert(node.clone(), levels.iter().map(level).collect());
    }
    if !spec.fence_devices.is_empty() || spec.fencing.is_some() {
        config.properties.insert("stonith-enabled", (!spec.fence_devices.is_empty()).to_string());
    }
    // If two nodes fence each other, the one that runs services should survive.
    let delay = timing::priority_fencing_delay(spec, &times).unwrap_or_default();
    config.properties.insert("priority-fencing-delay", format!("{}s", delay.as_secs_f64().ceil()));
    // Removes the value of the first CIB.
    config.properties.insert("dc-deadtime", String::new());
}

/// The id of the resource by which a device fences `node`.
fn resource_for(devices: &BTreeMap<FenceDeviceName, FenceDevice>, name: &FenceDeviceName, node: &NodeName) -> String {
    match devices.get(name) {
        Some(device) if device.per_node.contains_key(node) => pacemaker_ids::fencer(name, node),
        _ => name.to_string(),
    }
}

fn resources(name: &FenceDeviceName, device: &FenceDevice, reboot_timeout: Duration) -> Vec<Fencer> {
    let mut common = device.options.clone();
    common.entry("pcmk_reboot_timeout".to_owned()).or_insert_with(|| format!("{}s", reboot_timeout.as_secs()));
    if device.agent.as_str() == "fence_virsh" {
        for (option, value) in VIRSH {
            common.entry(option.to_owned()).or_insert_with(|| value.to_owned());
        }
    }
    common.extend(device.secrets.keys().map(|option| fence_resource_names::secret_option(name, option)));
    let resource = |id: String, own: BTreeMap<String, String>| {
        let mut parameters = common.clone();
        parameters.extend(own);
        let monitor =
            Operation { name: "monitor", interval: Some(MONITOR_INTERVAL), timeout: MONITOR_TIMEOUT, on_fail: None };
        let meta = BTreeMap::from([("resource-stickiness", STICKINESS.to_string())]);
        Fencer { id, adopted: false, agent: device.agent.to_string(), parameters, meta, operations: vec![monitor] }
    };
    if device.per_node.is_empty() {
        let map: Vec<String> = device.plugs.iter().map(|(node, plug)| format!("{node}:{plug}")).collect();
        return vec![resource(name.to_string(), [("pcmk_host_map".to_owned(), map.join(";"))].into())];
    }
    let for_node = |(node, options): (&NodeName, &BTreeMap<String, String>)| {
        let mut own = options.clone();
        own.insert("pcmk_host_list".to_owned(), node.to_string());
        resource(pacemaker_ids::fencer(name, node), own)
    };
    device.per_node.iter().map(for_node).collect()
}
