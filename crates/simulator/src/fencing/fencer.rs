//! Simulates fencing: when Pacemaker fences a node, and how the cluster reacts to the result.

use super::devices::{self, missing_agent};
use super::state::FenceMode;
use crate::heal_gate::lost_replica;
use crate::host::logs;
use crate::pacemaker::cib::config::{CibPrimitive, Config};
use crate::pacemaker::cib::state::{CibNodeState, FencingEntry};
use crate::pacemaker::cib::status::ClusterState;
use crate::pacemaker::daemon::exit_pacemaker;
use crate::pacemaker::partition;
use crate::world::node::Power;
use crate::{NodeName, World, corosync};

/// How long a node takes to boot.
const BOOT_MS: u64 = 15_000;
/// How long after a failure fencing is tried again.
const RETRY_MS: u64 = 2000;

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
pub(crate) fn fence(world: &mut World, dc: &NodeName, config: &Config, cluster: &ClusterState, target: &NodeName) {
    if !world.overloaded {
        lost_replica::notify_gates_before_fencing(world, dc, config, target);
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
    let client = format!("pacemaker-controld.{}", 200 + partition::id_of(world, dc, dc));
    let delay_ms = delay_ms(world, dc, config, cluster, target);
    // The DC executes the fencing. If it is itself the target, another node does, if there is one.
    let other =
        partition::pacemaker_peers(world, dc).into_iter().find(|peer| peer != target && (dc != target || peer != dc));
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
    let members = corosync::daemon::running_daemon(world, dc).map_or(0, |corosync| corosync.members.len());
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
    let until_ms = since_ms + delay_ms + devices::attempt(world, by, config, target).takes_ms;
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
pub(crate) fn finish_fencing(world: &mut World, dc: &NodeName) {
    let now = world.clock_ms;
    let Some(cib) = &world.nodes[dc].pacemaker.cib else { return };
    let config = cib.configuration.config();
    let running = cib.fencing.iter().enumerate().filter(|(_, fencing)| fencing.success.is_none());
    let due: Vec<(usize, FencingEntry)> = running
        .filter(|(_, fencing)| fencing.until_ms <= now || !partition::runs_pacemaker(world, &fencing.by))
        .map(|(index, fencing)| (index, fencing.clone()))
        .collect();
    for (index, fencing) in due {
        let result = if partition::runs_pacemaker(world, &fencing.by) {
            devices::attempt(world, &fencing.by, &config, &fencing.target).result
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
    // Only a confirmation has this action.
    let by = if action == "off" { "a human".to_owned() } else { by.to_string() };
    let text = format!("Operation '{action}' targeting {target} by {by} for {client}@{dc}: {outcome}");
    for member in partition::pacemaker_peers(world, dc) {
        logs::log(world, &member, logs::FENCER, text.clone());
    }
}

/// Records the result of a fencing in the CIB and informs all members.
fn record_fencing_result(world: &mut World, dc: &NodeName, target: &NodeName, success: bool) {
    if success && !world.overloaded {
        let config = partition::config_of(world, dc);
        lost_replica::notify_gates_after_fencing(world, dc, &config, target);
    }
    if let Some(cib) = &mut world.node_mut(dc).pacemaker.cib {
        if success {
            cib.status.insert(target.clone(), CibNodeState::default());
        }
        cib.record_status_change();
    }
    partition::replicate(world, dc);
    if success && partition::pacemaker_peers(world, dc).contains(target) {
        exit_pacemaker(world, target);
    }
}

/// Whether any node is being fenced.
#[must_use]
pub fn has_pending_fencing(world: &World) -> bool {
    let mut all = world.nodes.values().filter_map(|node| node.pacemaker.cib.as_ref()).flat_map(|cib| &cib.fencing);
    all.any(|fencing| fencing.success.is_none())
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
    let back = back_after_ms.filter(|_| !world.nodes[target].plug_pulled).map(|after| world.clock_ms + after);
    if let Power::Off { back_ms, .. } = &mut world.node_mut(target).power {
        *back_ms = back;
    }
}

/// `stonith_admin --confirm`: an administrator confirms that a node is off. The cluster counts it as fenced without
/// using a device.
pub(crate) fn confirm_off(world: &mut World, at: &NodeName, target: &NodeName) {
    let now = world.clock_ms;
    let dc = partition::dc_of(world, at).unwrap_or_else(|| at.clone());
    let fencing = FencingEntry {
        target: target.clone(),
        by: at.clone(),
        client: format!("stonith_admin.{}", 500 + partition::id_of(world, at, at)),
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
    let Some(cib) = partition::cib(world, at) else {
        return Err(FenceError::Refused("Not connected".to_owned()));
    };
    let config = cib.configuration.config();
    let client = format!("stonith_admin.{}", 500 + partition::id_of(world, at, at));
    let attempt = new_fencing(world, at, &config, target, client, 0);
    let takes_ms = attempt.until_ms - attempt.since_ms;
    let result = devices::attempt(world, at, &config, target).result;
    let dc = partition::dc_of(world, at).unwrap_or_else(|| at.clone());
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
        Err(reason) => Err(match devices::levels(&config, target).concat().last() {
            None => FenceError::NoDevice,
            Some(device) if missing_agent(&world.nodes[at], &device.kind).is_some() => FenceError::NoAgent(reason),
            Some(_) => FenceError::Refused(reason),
        }),
    }
}
