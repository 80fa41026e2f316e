//! Simulates bricklayer's scripts that find and delete what it has left on a machine.

use std::collections::BTreeSet;

use super::disk::is_below;
use super::owned;
use crate::lockstep::state::Holder;
use crate::program::{Call, failed, printed, silent};
use crate::world::node::Node;
use crate::{NodeName, Output, World, tls};

const SECRETS: &str = "/etc/bricklayer/secrets/";
const SECRET_RECORDS: &str = "/var/lib/bricklayer/secret-files/";

fn own_files(node: &Node, devices: &str, owned: &str) -> BTreeSet<String> {
    let is_secret = |path: &&String| devices.split(' ').any(|device| path.starts_with(&format!("{SECRETS}{device}.")));
    let mut files = owned::files(node, owned);
    files.extend(node.files.keys().filter(is_secret).cloned());
    let records = node.files.iter().filter(|(path, _)| path.starts_with(SECRET_RECORDS));
    let recorded = records.flat_map(|(_, file)| file.text.lines());
    files.extend(recorded.filter(|path| node.files.contains_key(*path)).map(str::to_owned));
    files.extend(tls::files::own_links(node).map(str::to_owned));
    files.extend((!node.lockstep.is_empty()).then(|| "/var/lib/bricklayer/lockstep".to_owned()));
    files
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
    for path in own_files(node, devices, call.stdin) {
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
    let own = own_files(node, devices, call.stdin);
    node.files.retain(|path, _| !own.iter().any(|own| is_below(own, path)));
    owned::remove(node, call.stdin);
    node.lockstep.clear();
    super::logs::log(world, at, super::logs::REMOVAL.0, super::logs::REMOVAL.1.to_owned());
    silent()
}
