//! Simulates bricklayer's scripts that find and delete what it has left on a machine.

use std::collections::BTreeSet;

use super::disk::is_below;
use crate::lockstep::state::Holder;
use crate::program::{Call, failed, printed, silent};
use crate::world::node::Node;
use crate::{NodeName, Output, World, tls};

const SECRETS: &str = "/etc/bricklayer/secrets/";
/// The folders that the scripts list and delete as a whole.
const FOLDERS: [&str; 13] = [
    "/etc/bricklayer/notify",
    "/var/lib/bricklayer/notify",
    "/etc/bricklayer/samba",
    "/etc/bricklayer/nfs",
    "/etc/bricklayer/mariadb",
    "/etc/bricklayer/containers",
    "/var/lib/bricklayer/verify",
    "/var/lib/bricklayer/upgrade",
    "/var/lib/bricklayer/drill",
    "/etc/bricklayer/postgresql",
    "/etc/bricklayer/backups",
    "/usr/lib/ocf/resource.d/bricklayer",
    "/usr/local/lib/bricklayer",
];
const PREFIXES: [&str; 10] = [
    "/etc/apt/apt.conf.d/60bricklayer",
    "/etc/apt/apt.conf.d/61bricklayer",
    "/etc/bricklayer/checks.json",
    "/etc/systemd/system/pacemaker.service.d/bricklayer.conf",
    "/etc/systemd/system/bricklayer-",
    "/etc/systemd/system/glusterd.service.d/bricklayer.conf",
    "/etc/systemd/system/sbd.service.d/bricklayer.conf",
    "/etc/needrestart/conf.d/bricklayer.conf",
    "/run/bricklayer-",
    "/run/bricklayer/",
];

fn own_files(node: &Node, devices: &str) -> BTreeSet<String> {
    let own = |path: &String| {
        let is_secret = devices.split(' ').any(|device| path.starts_with(&format!("{SECRETS}{device}.")));
        let is_listed = PREFIXES.iter().any(|it| path.starts_with(it)) && !path.starts_with("/run/bricklayer/lease");
        let folder = FOLDERS.iter().find(|folder| is_below(folder, path)).map(ToString::to_string);
        folder.or_else(|| (is_secret || is_listed).then(|| path.clone()))
    };
    let records = (!node.lockstep.is_empty()).then(|| "/var/lib/bricklayer/lockstep".to_owned());
    node.files
        .keys()
        .filter_map(own)
        .chain(records)
        .chain(tls::files::own_paths(node).into_iter().map(str::to_owned))
        .collect()
}

/// The simulator has no earlier configurations of Pacemaker, so it takes all immutable directories for theirs.
fn immutable_directories(node: &Node, paths: &[&str]) -> Vec<String> {
    let is_found = |path: &&String| node.pacemaker.cib.is_some() || paths.contains(&path.as_str());
    node.sealed.iter().filter(is_found).filter(|path| !node.mounts.contains_key(*path)).cloned().collect()
}

/// Simulates `query-traces DEVICES PATH...`.
pub fn query_traces(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [devices, paths @ ..] = call.args else { return failed(2, "query-traces: DEVICES PATH...\n") };
    let node = &world.nodes[at];
    let mut text = String::new();
    let mut line = |kind: &str, name: &str, value: &str| text.extend([kind, "\t", name, "\t", value, "\n"]);
    for path in own_files(node, devices) {
        line("file", &path, "-");
    }
    for path in immutable_directories(node, paths) {
        line("immutable", &path, "-");
    }
    for path in node.files.keys().filter(|path| path.starts_with(SECRETS)) {
        line("secret", path, "-");
    }
    for (volume, state) in &node.lockstep {
        match state.holder() {
            Holder::None => {}
            Holder::Both => line("record", volume, "both"),
            Holder::Only(node, id) => line("record", volume, &format!("{node}@{id:08x}")),
        }
    }
    for volume in &node.glusterd.volumes {
        line("volume", &volume.name, if volume.status == 1 { "started" } else { "stopped" });
        if volume.options.iter().any(|(name, value)| name == "user.bricklayer.options" && value != "none") {
            line("managed", &volume.name, "-");
        }
    }
    if !node.glusterd.uuid.is_empty() {
        line("uuid", &node.glusterd.uuid, "-");
    }
    for peer in &node.glusterd.peers {
        line("peer", &peer.uuid, peer.names.first().map_or("", String::as_str));
    }
    printed(text)
}

/// Simulates `remove-traces DEVICES PATH...`.
pub fn remove_traces(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [devices, paths @ ..] = call.args else { return failed(2, "remove-traces: DEVICES PATH...\n") };
    let node = world.node_mut(at);
    for path in immutable_directories(node, paths) {
        node.sealed.remove(&path);
    }
    let own = own_files(node, devices);
    node.files.retain(|path, _| !own.iter().any(|own| is_below(own, path)));
    node.units.retain(|name, _| !name.starts_with("bricklayer-"));
    node.lockstep.clear();
    silent()
}
