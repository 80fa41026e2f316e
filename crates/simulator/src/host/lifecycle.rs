//! Simulates bricklayer's scripts that take a machine out of service.

use super::{owned, runtime};
use crate::program::{Call, failed, silent};
use crate::systemd::jobs::run_job;
use crate::systemd::systemctl::systemctl;
use crate::{NodeName, Output, World};

/// The content of `/proc/sys/kernel/random/boot_id`.
pub(super) fn boot_id(world: &World, at: &NodeName) -> String {
    format!("{at}-{}\n", world.nodes[at].booted_ms)
}

/// Simulates `retire-node GLUSTERD DEVICE...`.
pub fn retire_node(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [glusterd, devices @ ..] = call.args else { return failed(2, "retire-node: GLUSTERD DEVICE...\n") };
    if world.nodes[at].corosync.is_some() {
        return failed(75, "Corosync still runs\n");
    }
    let mut units = vec!["disable", "bricklayer-join", "pacemaker", "corosync-qdevice", "sbd", "corosync"];
    if *glusterd == "stop" {
        run_job(world, at, "stop", "glusterd.service");
        world.node_mut(at).end_bricks();
        units.push("glusterd");
    }
    // The script skips the units that do not exist.
    systemctl(world, at, &Call { args: &units, stdin: "" });
    let node = world.node_mut(at);
    node.pacemaker.cib = None;
    owned::remove(node, call.stdin);
    runtime::prune(node);
    node.files.retain(|path, file| {
        let is_secret = devices.iter().any(|device| path.starts_with(&format!("/etc/bricklayer/secrets/{device}.")));
        let is_own_conf = path == "/etc/corosync/corosync.conf" && file.text.starts_with("# bricklayer:");
        let is_listed = ["/etc/corosync/authkey", "/var/lib/bricklayer/drained"].contains(&path.as_str());
        !(is_secret || is_own_conf || is_listed || path.starts_with("/var/lib/pacemaker/lrm/secrets/"))
    });
    silent()
}

/// Simulates `retire-backups PROGRAM`.
pub fn retire_backups(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [program] = call.args else { return failed(2, "retire-backups: PROGRAM\n") };
    let is_unit = |name: &str| name.contains("bricklayer-backup-") || name.contains("bricklayer-repository-");
    let node = world.node_mut(at);
    node.files.retain(|path, _| !(path == program || path.starts_with("/etc/bricklayer/backups/") || is_unit(path)));
    node.units.retain(|name, _| !is_unit(name));
    silent()
}

/// Simulates `remove-mount UNIT PATH`.
pub fn remove_mount(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [unit, path] = call.args else { return failed(2, "remove-mount: UNIT PATH\n") };
    if !world.nodes[at].files.contains_key(*path) {
        return silent();
    }
    let stopped = systemctl(world, at, &Call { args: &["disable", "--now", "--", unit], stdin: "" });
    if stopped.success() {
        let node = world.node_mut(at);
        node.files.remove(*path);
        node.units.remove(*unit);
    }
    stopped
}
