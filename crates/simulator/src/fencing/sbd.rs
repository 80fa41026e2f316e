//! Simulates the settings of sbd without a disk, and how it starts and stops with Corosync.

use super::state::SbdDaemon;
use crate::pacemaker::cib::config::Config;
use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, World};

pub const UNIT: &str = "sbd.service";
pub(super) const FILE: &str = "/etc/default/sbd";
pub(super) const DROP_IN: &str = "/etc/systemd/system/sbd.service.d/bricklayer.conf";
pub(super) const DEVICES: [&str; 3] = ["/dev/watchdog", "/dev/watchdog0", "/dev/watchdog1"];
/// The cluster property with the time after which a lost node counts as reset.
const WAIT: &str = "stonith-watchdog-timeout";

pub(super) fn file(node: &Node) -> &str {
    node.files.get(FILE).map_or("", |file| &file.text)
}

pub(super) fn setting<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().rev().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}

pub(super) fn device(text: &str) -> &str {
    setting(text, "SBD_WATCHDOG_DEV").unwrap_or("/dev/watchdog")
}

pub(super) fn timeout_ms(text: &str) -> u64 {
    setting(text, "SBD_WATCHDOG_TIMEOUT").and_then(|seconds| seconds.parse().ok()).unwrap_or(5) * 1000
}

pub(super) fn module(node: &Node) -> Option<&str> {
    let command = setting(&node.files.get(DROP_IN)?.text, "ExecStartPre")?;
    command.strip_prefix("-modprobe ").or(command.contains("for driver in ").then_some("auto"))
}

pub(super) fn has_watchdog(node: &Node, device: &str) -> bool {
    (!node.lacks_watchdog || matches!(module(node), Some("softdog" | "auto"))) && DEVICES.contains(&device)
}

/// How long Pacemaker waits for a reset. `None` if it does not rely on watchdogs.
pub(super) fn wait_ms(config: &Config) -> Option<u64> {
    Some(config.duration_ms(WAIT, 0)).filter(|ms| *ms > 0)
}

/// Starts sbd if it is enabled. Corosync's unit requires it then, so false keeps Corosync from starting.
pub(crate) fn start_with_corosync(world: &mut World, at: &NodeName) -> bool {
    let node = world.node_mut(at);
    let settings = file(node).to_owned();
    let works = has_watchdog(node, device(&settings));
    let Some(unit) = node.units.get_mut(UNIT).filter(|unit| unit.wanted_by.is_some()) else { return true };
    unit.active = if works { Active::Active } else { Active::Failed };
    node.sbd = works.then_some(SbdDaemon { settings, had_quorum: false, expiry_ms: None });
    works
}

pub(crate) fn stop_with_corosync(world: &mut World, at: &NodeName) {
    let node = world.node_mut(at);
    if let Some(unit) = node.sbd.take().and_then(|_| node.units.get_mut(UNIT)) {
        unit.active = Active::Inactive;
    }
}
