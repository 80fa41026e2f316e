//! Simulates sbd without a disk: it starts and stops with Corosync, and resets a node that has lost its cluster.

use serde::{Deserialize, Serialize};

use super::cib_config::Config;
use super::{corosync_membership, pacemaker_daemons, qdevice};
use crate::call_and_output::{Call, failed, printed, silent};
use crate::node_state::{Active, Node};
use crate::world::World;
use crate::{NodeName, Output, systemd};

pub const UNIT: &str = "sbd.service";
const FILE: &str = "/etc/default/sbd";
/// The cluster property with the time after which a lost node counts as reset.
const WAIT: &str = "stonith-watchdog-timeout";
/// How long sbd takes to notice that its node has lost quorum. Measured: 3 s.
const NOTICE_MS: u64 = 3000;
/// How long a node takes to boot.
const BOOT_MS: u64 = 15_000;

/// The running daemon.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SbdDaemon {
    /// The text of its file when it started.
    settings: String,
    /// A node that has never had quorum is not reset.
    had_quorum: bool,
    /// When the watchdog resets the node, once sbd has stopped serving it.
    expiry_ms: Option<u64>,
}

fn file(node: &Node) -> &str {
    node.files.get(FILE).map_or("", |file| &file.text)
}

fn setting<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().rev().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}

fn device(text: &str) -> &str {
    setting(text, "SBD_WATCHDOG_DEV").unwrap_or("/dev/watchdog")
}

fn timeout_ms(text: &str) -> u64 {
    setting(text, "SBD_WATCHDOG_TIMEOUT").and_then(|seconds| seconds.parse().ok()).unwrap_or(5) * 1000
}

fn has_watchdog(node: &Node, device: &str) -> bool {
    !node.lacks_watchdog && ["/dev/watchdog", "/dev/watchdog0"].contains(&device)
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

/// Resets the nodes whose watchdog has expired, and shuts Pacemaker down where sbd cannot keep its promise.
pub(super) fn run(world: &mut World) {
    let relies = |node: &Node| node.pacemaker.cib.as_ref().and_then(|cib| wait_ms(&cib.configuration.config()));
    let is_affected = |node: &Node| node.sbd.is_some() || (node.pacemaker.daemon.is_some() && relies(node).is_some());
    let names: Vec<NodeName> =
        world.nodes.iter().filter(|(_, it)| is_affected(it)).map(|(name, _)| name.clone()).collect();
    for name in names {
        let node = &world.nodes[&name];
        let is_too_slow = |wait| node.sbd.as_ref().is_none_or(|sbd| timeout_ms(&sbd.settings) > wait);
        if node.pacemaker.daemon.is_some() && relies(node).is_some_and(is_too_slow) {
            super::fencing::exit_pacemaker(world, &name);
        }
        watch(world, &name);
    }
}

fn watch(world: &mut World, name: &NodeName) {
    let now = world.clock_ms;
    let is_healthy = pacemaker_daemons::runs_pacemaker(world, name) && corosync_membership::has_votes(world, name);
    let was_stopped =
        world.nodes[name].units.get(pacemaker_daemons::UNIT).is_some_and(|it| it.active == Active::Inactive)
            && world.nodes[name].corosync.is_some();
    let Some(sbd) = &mut world.node_mut(name).sbd else { return };
    sbd.had_quorum |= is_healthy;
    if is_healthy || was_stopped || !sbd.had_quorum {
        sbd.expiry_ms = None;
    } else if *sbd.expiry_ms.get_or_insert(now + NOTICE_MS + timeout_ms(&sbd.settings)) <= now {
        world.cut_power(name, Some(BOOT_MS));
    }
}

/// Simulates `sbd query`, `sbd configure DEVICE SECONDS` and `sbd restart`.
pub fn script(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    match call.args {
        ["query"] => printed(query(&world.nodes[at])),
        ["configure", device, seconds] => {
            let text = format!("SBD_WATCHDOG_DEV={device}\nSBD_WATCHDOG_TIMEOUT={seconds}\n");
            let node = world.node_mut(at);
            let Some(unit) = node.units.get_mut(UNIT) else {
                return failed(1, "Failed to enable unit: Unit file sbd.service does not exist.\n");
            };
            unit.wanted_by = Some("corosync.service".to_owned());
            if (self::device(file(node)), timeout_ms(file(node))) != (*device, timeout_ms(&text)) {
                node.put(FILE, &text, "644");
            }
            silent()
        }
        ["restart"] => {
            let has_vote = world.nodes[at].units.get(qdevice::UNIT).is_some_and(|unit| unit.active == Active::Active);
            let starts = [corosync_membership::UNIT, pacemaker_daemons::UNIT]
                .into_iter()
                .chain(has_vote.then_some(qdevice::UNIT));
            let jobs = [("stop", corosync_membership::UNIT)].into_iter().chain(starts.map(|unit| ("start", unit)));
            jobs.map(|(verb, unit)| systemd::run_job(world, at, verb, unit))
                .find(|it| !it.success())
                .unwrap_or_else(silent)
        }
        _ => failed(2, ""),
    }
}

fn query(node: &Node) -> String {
    let text = file(node);
    let mut lines = format!("device\t{}\ntimeout\t{}\n", device(text), timeout_ms(text) / 1000);
    if setting(text, "SBD_DEVICE").is_some() {
        lines += "disk\tyes\n";
    }
    if node.sbd.as_ref().is_some_and(|sbd| sbd.settings != text) {
        lines += "outdated\tyes\n";
    }
    for path in ["/dev/watchdog", "/dev/watchdog0"].into_iter().filter(|path| has_watchdog(node, path)) {
        let is_open = node.sbd.as_ref().is_some_and(|sbd| device(&sbd.settings) == path);
        lines.extend(["watchdog\t", path, if is_open { " sbd\n" } else { "\n" }]);
    }
    lines
}
