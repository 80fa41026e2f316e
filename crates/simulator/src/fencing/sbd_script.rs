//! Simulates bricklayer's script `sbd`.

use super::sbd::{self, FILE, UNIT, device, file, has_watchdog, setting, timeout_ms};
use crate::program::{Call, failed, printed, silent};
use crate::systemd::jobs;
use crate::systemd::names::{COROSYNC, PACEMAKER, QDEVICE};
use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

/// Simulates `sbd query`, `sbd configure DEVICE SECONDS`, `sbd load MODULE DEVICE`, `sbd find MODULES DEVICE` and `sbd restart`.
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
            if (sbd::device(file(node)), timeout_ms(file(node))) != (*device, timeout_ms(&text)) {
                node.put(FILE, &text, "644");
            }
            silent()
        }
        ["load", module, device] => {
            if (world.nodes[at].lacks_watchdog && *module != "softdog") || !sbd::DEVICES.contains(device) {
                return failed(1, format!("the kernel module {module} does not provide {device}\n"));
            }
            world.node_mut(at).put(sbd::DROP_IN, &format!("[Service]\nExecStartPre=-modprobe {module}\n"), "644");
            silent()
        }
        ["find", _, device] if sbd::DEVICES.contains(device) => {
            world.node_mut(at).put(sbd::DROP_IN, call.stdin, "644");
            silent()
        }
        ["restart"] => {
            let has_vote = world.nodes[at].units.get(QDEVICE).is_some_and(|unit| unit.active == Active::Active);
            let starts = [COROSYNC, PACEMAKER].into_iter().chain(has_vote.then_some(QDEVICE));
            let jobs = [("stop", COROSYNC)].into_iter().chain(starts.map(|unit| ("start", unit)));
            jobs.map(|(verb, unit)| jobs::run_job(world, at, verb, unit))
                .find(|it| !it.success())
                .unwrap_or_else(silent)
        }
        _ => failed(2, ""),
    }
}

/// Simulates `modprobe --dry-run MODULE`. The kernel has every module whose name looks like that of a watchdog.
pub fn modprobe(_: &mut World, _: &NodeName, call: &Call<'_>) -> Output {
    let module = call.args.last().copied().unwrap_or_default();
    if ["dog", "wd", "tco", "esb"].iter().any(|part| module.contains(part)) {
        return silent();
    }
    failed(1, format!("modprobe: FATAL: Module {module} not found\n"))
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
    lines.extend(sbd::module(node).map(|module| format!("module\t{module}\n")));
    for path in sbd::DEVICES.into_iter().filter(|path| has_watchdog(node, path)) {
        let is_open = node.sbd.as_ref().is_some_and(|sbd| device(&sbd.settings) == path);
        lines.extend(["watchdog\t", path, if is_open { " sbd\n" } else { "\n" }]);
    }
    lines
}
