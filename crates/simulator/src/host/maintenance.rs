//! Simulates bricklayer's scripts for planned maintenance.

use crate::program::{Call, failed, printed, silent};
use crate::systemd::state::Active;
use crate::systemd::systemctl::systemctl;
use crate::systemd::units::{HOLD_CONDITION, hold_file};
use crate::{NodeName, Output, World};

/// Simulates `hold-daemons on|off FILE UNIT...`.
pub fn hold_daemons(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [switch, file, units @ ..] = call.args else { return failed(2, "hold-daemons: on|off FILE UNIT...\n") };
    let node = world.node_mut(at);
    for path in units.iter().map(|unit| hold_file(unit)).chain([(*file).to_owned()]) {
        if *switch == "on" {
            node.put(&path, &format!("{HOLD_CONDITION}{file}"), "0644");
        } else {
            node.files.remove(&path);
        }
    }
    let daemons = node.units.iter().filter(|(name, _)| name.starts_with("bricklayer-lockstep-"));
    let running: Vec<String> =
        daemons.filter(|(_, it)| it.active == Active::Active).map(|(name, _)| name.clone()).collect();
    systemctl(world, at, &Call { args: &["daemon-reload"], stdin: "" });
    for unit in running.iter().filter(|_| *switch == "off") {
        systemctl(world, at, &Call { args: &["restart", unit], stdin: "" });
    }
    silent()
}

/// How long an update takes, and how long a node is off during a reboot.
const UPDATE_MS: u64 = 30_000;
const REBOOT_MS: u64 = 20_000;

/// Simulates `run-update FOLDER ID`. The command `false` fails, and `systemctl ...` runs. One that names `trixie`
/// upgrades to Debian 13. Others have no effect.
pub fn run_update(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [folder, id] = call.args else { return failed(2, "run-update: FOLDER ID\n") };
    let words: Vec<&str> = call.stdin.split_whitespace().collect();
    if call.stdin.contains("trixie") {
        world.node_mut(at).upgrade_to_trixie();
    }
    let status = match &words[..] {
        ["false"] => 1,
        ["systemctl", args @ ..] => systemctl(world, at, &Call { args, stdin: "" }).status,
        _ => 0,
    };
    let record = format!("{id} {} {status}", world.clock_ms + UPDATE_MS);
    world.node_mut(at).put(&format!("{folder}/update"), &record, "0600");
    silent()
}

/// Simulates `reboot-node FOLDER ID`. A drained node has no daemon to shut down.
pub fn reboot_node(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [folder, id] = call.args else { return failed(2, "reboot-node: FOLDER ID\n") };
    world.node_mut(at).put(&format!("{folder}/reboot"), id, "0600");
    world.cut_power(at, Some(REBOOT_MS));
    silent()
}

/// Simulates `query-update FOLDER ID`.
pub fn query_update(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [folder, id] = call.args else { return failed(2, "query-update: FOLDER ID\n") };
    let node = &world.nodes[at];
    let text = |name: &str| node.files.get(&format!("{folder}/{name}")).map_or("", |file| file.text.as_str());
    let record: Vec<&str> = text("update").split(' ').collect();
    let ends_ms: u64 = record.get(1).and_then(|ms| ms.parse().ok()).unwrap_or(0);
    let was_cut = node.booted_ms < ends_ms && ends_ms < node.booted_ms + UPDATE_MS;
    let state = match record[..] {
        _ if text("reboot") == *id => "rebooted",
        _ if world.clock_ms < ends_ms && !was_cut => "running",
        [started, ..] if started == *id && was_cut => "interrupted",
        [started, _, status] if started == *id => status,
        _ => "new",
    };
    printed(format!("{state}\t-\n"))
}
