//! Simulates fencing: which device fences a node, how long that takes, and how the cluster reacts to the result.

use super::cib_config::{CibPrimitive, Config, duration_ms};
use super::state::{CibNodeState, FenceMode, FencingEntry, NO_SUCH_FILE};
use super::state_from_cib_status::ClusterState;
use super::{corosync_membership, heal_gate_lost_replica, pacemaker_daemons, resource_operations};
use crate::NodeName;
use crate::node_state::{Active, Node};
use crate::outage_logs;
use crate::world::World;

/// How long a fence device takes. Measured with `fence_virsh`: 2 to 4 s.
const DEVICE_MS: u64 = 2500;
/// Default of `stonith-timeout`, for which Pacemaker waits for a device.
const TIMEOUT_MS: u64 = 60_000;
/// How long a node takes to boot.
const BOOT_MS: u64 = 15_000;
/// How long after a failure fencing is tried again.
const RETRY_MS: u64 = 2000;
/// The agents in the package `fence-agents` of Debian 12.
const AGENTS: &str = include_str!("fence_agents.txt");

/// Why a requested fencing failed.
pub(super) enum FenceError {
    /// No device can fence the node.
    NoDevice,
    /// The agent of the device is not installed.
    NoAgent(String),
    /// The error message of the fence device, or "Not connected" if Pacemaker is unavailable on the requesting node.
    Refused(String),
}

/// Starts to fence a node, unless that is already running or has just failed.
pub(super) fn fence(world: &mut World, dc: &NodeName, config: &Config, cluster: &ClusterState, target: &NodeName) {
    if !world.overloaded {
        heal_gate_lost_replica::notify_gates_before_fencing(world, dc, config, target);
    }
    let now = world.clock_ms;
    let Some(cib) = &world.nodes[dc].pacemaker.cib else { return };
    let last_attempt = cib.fencing.iter().rev().find(|fencing| fencing.target == *target);
    let must_wait = last_attempt.is_some_and(|last| match last.success {
        None => true,
        Some(success) => !success && now < last.until_ms + RETRY_MS,
    });
    if must_wait {
        return;
    }
    let client = format!("pacemaker-controld.{}", 200 + pacemaker_daemons::id_of(world, dc, dc));
    let delay_ms = delay_ms(world, dc, config, cluster, target);
    // The DC executes the fencing. If it is itself the target, another node does, if there is one.
    let other = pacemaker_daemons::pacemaker_peers(world, dc)
        .into_iter()
        .find(|peer| peer != target && (dc != target || peer != dc));
    let by = if dc == target { other.unwrap_or_else(|| dc.clone()) } else { dc.clone() };
    let fencing = new_fencing(world, &by, config, target, client, delay_ms);
    if let Some(cib) = &mut world.node_mut(dc).pacemaker.cib {
        cib.fencing.push(fencing);
        cib.record_status_change();
    }
}

/// How long to delay a fencing (`priority-fencing-delay`). Only a partition without a majority waits, and only before
/// it fences the node with the highest resource priority.
fn delay_ms(world: &World, dc: &NodeName, config: &Config, cluster: &ClusterState, target: &NodeName) -> u64 {
    let members = corosync_membership::running_daemon(world, dc).map_or(0, |corosync| corosync.members.len());
    let has_no_majority = members * 2 <= cluster.nodes.len();
    let priority = |node: &NodeName| -> i64 {
        let runs_there =
            |primitive: &&CibPrimitive| cluster.running(&primitive.id).any(|instance| instance.node == *node);
        config.primitives().filter(runs_there).filter_map(|primitive| primitive.meta_score("priority")).sum()
    };
    let highest = cluster.nodes.keys().map(priority).max().unwrap_or(0);
    let lowest = cluster.nodes.keys().map(priority).min().unwrap_or(0);
    if has_no_majority && highest > lowest && priority(target) == highest {
        config.duration_ms("priority-fencing-delay", 0)
    } else {
        0
    }
}

fn new_fencing(
    world: &World,
    by: &NodeName,
    config: &Config,
    target: &NodeName,
    client: String,
    delay_ms: u64,
) -> FencingEntry {
    let since_ms = world.clock_ms;
    let base_ms = device_for(config, target).map_or(0, |device| base_delay_ms(device, target));
    let takes_ms = match fence_mode(world, config, target) {
        None => 0,
        Some(FenceMode::Hangs) => config.duration_ms("stonith-timeout", TIMEOUT_MS),
        Some(_) => DEVICE_MS,
    };
    let until_ms = since_ms + delay_ms + base_ms + takes_ms;
    FencingEntry {
        target: target.clone(),
        by: by.clone(),
        client,
        since_ms,
        until_ms,
        success: None,
        reason: String::new(),
    }
}

/// Completes the fencing operations whose time has come.
pub(super) fn finish_fencing(world: &mut World, dc: &NodeName) {
    let now = world.clock_ms;
    let Some(cib) = &world.nodes[dc].pacemaker.cib else { return };
    let config = cib.configuration.config();
    let running = cib.fencing.iter().enumerate().filter(|(_, fencing)| fencing.success.is_none());
    let due: Vec<(usize, FencingEntry)> = running
        .filter(|(_, fencing)| fencing.until_ms <= now || !pacemaker_daemons::runs_pacemaker(world, &fencing.by))
        .map(|(index, fencing)| (index, fencing.clone()))
        .collect();
    for (index, fencing) in due {
        let result = if pacemaker_daemons::runs_pacemaker(world, &fencing.by) {
            use_device(world, &fencing.by, &config, &fencing.target)
        } else {
            Err("Node executing the fencing was lost".to_owned())
        };
        let Some(entry) = world.node_mut(dc).pacemaker.cib.as_mut().and_then(|cib| cib.fencing.get_mut(index)) else {
            continue;
        };
        (entry.success, entry.until_ms) = (Some(result.is_ok()), now);
        entry.reason = result.as_ref().err().cloned().unwrap_or_default();
        log_fencing(world, dc, &fencing, "reboot", result.as_ref().err().map_or("OK (complete)", String::as_str));
        record_fencing_result(world, dc, &fencing.target, result.is_ok());
        if let Ok(mode) = result {
            operate_fence_device(world, mode, &fencing.target);
        }
    }
}

/// Logs the result of a fencing on every member that runs Pacemaker.
fn log_fencing(world: &mut World, dc: &NodeName, fencing: &FencingEntry, action: &str, outcome: &str) {
    let FencingEntry { target, by, client, .. } = fencing;
    let text = format!("Operation '{action}' targeting {target} by {by} for {client}@{dc}: {outcome}");
    for member in pacemaker_daemons::pacemaker_peers(world, dc) {
        outage_logs::log(world, &member, outage_logs::FENCER, text.clone());
    }
}

/// Records the result of a fencing in the CIB and informs all members.
fn record_fencing_result(world: &mut World, dc: &NodeName, target: &NodeName, success: bool) {
    if success && !world.overloaded {
        let config = resource_operations::config_of(world, dc);
        heal_gate_lost_replica::notify_gates_after_fencing(world, dc, &config, target);
    }
    if let Some(cib) = &mut world.node_mut(dc).pacemaker.cib {
        if success {
            cib.status.insert(target.clone(), CibNodeState::default());
        }
        cib.record_status_change();
    }
    pacemaker_daemons::replicate(world, dc);
    if success && pacemaker_daemons::pacemaker_peers(world, dc).contains(target) {
        exit_pacemaker(world, target);
    }
}

/// Pacemaker exits on a node that is notified of its own fencing, and leaves all resources running. systemd does
/// not restart it, because its unit has `RestartPreventExitStatus=100`.
fn exit_pacemaker(world: &mut World, at: &NodeName) {
    pacemaker_daemons::end_pacemaker(world, at);
    if let Some(unit) = world.node_mut(at).units.get_mut(pacemaker_daemons::UNIT) {
        unit.active = Active::Failed;
    }
}

/// Whether any node is being fenced.
#[must_use]
pub fn has_pending_fencing(world: &World) -> bool {
    let mut all = world.nodes.values().filter_map(|node| node.pacemaker.cib.as_ref()).flat_map(|cib| &cib.fencing);
    all.any(|fencing| fencing.success.is_none())
}

/// How the fence device for a node behaves; `None` if there is no device.
fn fence_mode(world: &World, config: &Config, target: &NodeName) -> Option<FenceMode> {
    device_for(config, target).map(|device| world.fence_modes.get(&device.id).copied().unwrap_or_default())
}

/// How the simulated fence device for `target` behaves when node `by` uses it, or the error message if it fails. The
/// message is empty if there is no device.
fn use_device(world: &World, by: &NodeName, config: &Config, target: &NodeName) -> Result<FenceMode, String> {
    let Some(device) = device_for(config, target) else { return Err(String::new()) };
    if let Some(error) = missing_agent(&world.nodes[by], &device.kind) {
        return Err(error);
    }
    let mode = world.fence_modes.get(&device.id).copied().unwrap_or_default();
    match if lacks_ipmitool(&world.nodes[by], &device.kind) { FenceMode::Fails } else { mode } {
        FenceMode::Fails => Err("Fence agent returned error code 1".to_owned()),
        FenceMode::Hangs => Err("Fence agent did not complete within 60s".to_owned()),
        mode => Ok(mode),
    }
}

/// Reboots the fenced node or turns it off, depending on the mode of its fence device.
fn operate_fence_device(world: &mut World, mode: FenceMode, target: &NodeName) {
    match mode {
        FenceMode::Works => power_cycle(world, target, Some(BOOT_MS)),
        FenceMode::OnlyOff => power_cycle(world, target, None),
        _ => return,
    }
    *world.fenced.entry(target.clone()).or_default() += 1;
}

/// Turns a node off, and on again after `back_after_ms`.
fn power_cycle(world: &mut World, target: &NodeName, back_after_ms: Option<u64>) {
    world.cut_power(target, back_after_ms);
    let back = back_after_ms.map(|after| world.clock_ms + after);
    if let crate::node_state::Power::Off { back_ms, .. } = &mut world.node_mut(target).power {
        *back_ms = back;
    }
}

/// `stonith_admin --confirm`: an administrator confirms that a node is off. The cluster counts it as fenced without
/// using a device.
pub(super) fn confirm_off(world: &mut World, at: &NodeName, target: &NodeName) {
    let now = world.clock_ms;
    let dc = pacemaker_daemons::dc_of(world, at).unwrap_or_else(|| at.clone());
    let fencing = FencingEntry {
        target: target.clone(),
        by: at.clone(),
        client: format!("stonith_admin.{}", 500 + pacemaker_daemons::id_of(world, at, at)),
        since_ms: now,
        until_ms: now,
        success: Some(true),
        reason: String::new(),
    };
    log_fencing(world, &dc, &fencing, "off", "OK (complete)");
    if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
        cib.fencing.push(fencing);
    }
    record_fencing_result(world, &dc, target, true);
}

/// `stonith_admin --reboot`. Returns how long the fencing takes.
pub(super) fn fence_on_request(world: &mut World, at: &NodeName, target: &NodeName) -> Result<u64, FenceError> {
    let Some(cib) = pacemaker_daemons::cib(world, at) else {
        return Err(FenceError::Refused("Not connected".to_owned()));
    };
    let config = cib.configuration.config();
    let client = format!("stonith_admin.{}", 500 + pacemaker_daemons::id_of(world, at, at));
    let attempt = new_fencing(world, at, &config, target, client, 0);
    let takes_ms = attempt.until_ms - attempt.since_ms;
    let result = use_device(world, at, &config, target);
    let dc = pacemaker_daemons::dc_of(world, at).unwrap_or_else(|| at.clone());
    log_fencing(world, &dc, &attempt, "reboot", result.as_ref().err().map_or("OK (complete)", String::as_str));
    if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
        let reason = result.as_ref().err().cloned().unwrap_or_default();
        cib.fencing.push(FencingEntry { success: Some(result.is_ok()), reason, ..attempt });
    }
    record_fencing_result(world, &dc, target, result.is_ok());
    match result {
        Ok(mode) => {
            operate_fence_device(world, mode, target);
            Ok(takes_ms)
        }
        Err(reason) => Err(match device_for(&config, target) {
            None => FenceError::NoDevice,
            Some(device) if missing_agent(&world.nodes[at], &device.kind).is_some() => FenceError::NoAgent(reason),
            Some(_) => FenceError::Refused(reason),
        }),
    }
}

/// The error of Pacemaker if a fence agent is not installed on a node.
pub(super) fn missing_agent(node: &Node, agent: &str) -> Option<String> {
    let has = |package: &str| node.packages.contains_key(package);
    let is_installed = (has("fence-agents") && AGENTS.lines().any(|name| name == agent))
        || (has("fence-agents-virsh") && agent == "fence_virsh");
    (!is_installed).then(|| format!("/usr/sbin/{agent}{NO_SUCH_FILE}"))
}

/// Whether a fence agent fails because it runs `ipmitool`, which Debian's package does not depend on.
pub(super) fn lacks_ipmitool(node: &Node, agent: &str) -> bool {
    let names = ["idrac", "ilo3", "ilo4", "ilo5", "imm", "ipmilan", "ipmilanplus"];
    agent.strip_prefix("fence_").is_some_and(|name| names.contains(&name)) && node.version_of("ipmitool").is_none()
}

/// The first device that can fence the node.
fn device_for<'a>(config: &'a Config, target: &NodeName) -> Option<&'a CibPrimitive> {
    config.fence_devices().find(|device| can_fence(device, target))
}

/// Whether a device can fence a node. Without a host list, it can fence every node.
fn can_fence(device: &CibPrimitive, target: &NodeName) -> bool {
    let get = |name: &str| device.parameters.get(name).map(String::as_str);
    match (get("pcmk_host_map"), get("pcmk_host_list")) {
        (Some(map), _) => host_entries(map).any(|(node, _)| node == target.as_str()),
        (None, Some(list)) => list.split([' ', ',', ';']).any(|node| node == target.as_str()),
        _ => true,
    }
}

fn host_entries(map: &str) -> impl Iterator<Item = (&str, &str)> {
    map.split([';', ' ']).filter_map(|entry| entry.split_once(':').or_else(|| entry.split_once('=')))
}

/// `pcmk_delay_base`: one delay for all nodes, or one for each.
fn base_delay_ms(device: &CibPrimitive, target: &NodeName) -> u64 {
    let Some(value) = device.parameters.get("pcmk_delay_base") else { return 0 };
    let node_delay = host_entries(value).find(|(node, _)| *node == target.as_str()).map(|(_, delay)| delay);
    node_delay.or(Some(value.as_str())).and_then(duration_ms).unwrap_or(0)
}
