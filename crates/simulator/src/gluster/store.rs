//! Simulates bricklayer's scripts that read and edit the host names in `/var/lib/glusterd`.

use std::collections::BTreeMap;

use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// Simulates `query-store`.
pub(crate) fn query(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let glusterd = &world.nodes[at].glusterd;
    if glusterd.uuid.is_empty() {
        return silent();
    }
    let mut lines = vec![format!("own\t{}\t-\t-\n", glusterd.uuid)];
    for peer in &glusterd.peers {
        lines.extend(peer.names.iter().map(|name| format!("peer\t{}\t{name}\t-\n", peer.uuid)));
    }
    for volume in &glusterd.volumes {
        let name = &volume.name;
        lines.extend(volume.bricks.iter().map(|it| format!("brick\t{}\t{}\t{name}:{}\n", it.uuid, it.host, it.path)));
        if volume.task.as_ref().is_some_and(|task| task.result.is_none() || !task.leaving.is_empty()) {
            lines.push(format!("unmovable\t-\t-\tvolume {name} is moving files between its bricks\n"));
        }
    }
    printed(lines.concat())
}

/// Simulates `rewrite-store UUID=HOST...`.
pub(crate) fn rewrite(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let hosts: BTreeMap<&str, &str> = call.args.iter().filter_map(|pair| pair.split_once('=')).collect();
    let node = world.node_mut(at);
    if node.serves() {
        return failed(3, "glusterd is running; its files were not changed\n");
    }
    let peers = node.glusterd.peers.iter_mut().filter_map(|peer| {
        peer.names.truncate(1);
        Some((&peer.uuid, peer.names.first_mut()?))
    });
    let bricks = node.glusterd.volumes.iter_mut().flat_map(|volume| &mut volume.bricks);
    for (uuid, host) in peers.chain(bricks.map(|brick| (&brick.uuid, &mut brick.host))) {
        let Some(new) = hosts.get(uuid.as_str()) else {
            return failed(3, format!("{host} belongs to the unknown node {uuid}\n"));
        };
        (*new).clone_into(host);
    }
    silent()
}
