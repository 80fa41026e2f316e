//! Simulates a pool with GlusterFS 10 of Debian 12 and GlusterFS 11 of Debian 13, which lacks the option `nfs.disable`.

use super::state::Volume;
use crate::program::{Call, printed, silent};
use crate::world::node::Node;
use crate::{NodeName, Output, World};

pub(crate) const OP_VERSION: &str = "cluster.op-version";
const NFS: &str = "nfs.disable";

fn is_version_11(node: &Node) -> bool {
    node.os == "debian 13"
}

fn has_option(volume: &Volume) -> bool {
    volume.options.iter().any(|(name, _)| name == NFS)
}

fn remove_option(node: &mut Node) {
    node.glusterd.volumes.iter_mut().for_each(|volume| volume.options.retain(|(name, _)| name != NFS));
}

pub(crate) fn forget_unknown_option(node: &mut Node) {
    if is_version_11(node) {
        remove_option(node);
    }
}

pub(crate) fn op_version(node: &Node) -> u32 {
    node.glusterd.pool_options.values.get(OP_VERSION).and_then(|it| it.parse().ok()).unwrap_or(100_000)
}

pub(crate) fn max_op_version(world: &World) -> u32 {
    if world.nodes.values().all(is_version_11) { 110_000 } else { 100_000 }
}

/// A glusterd that starts compares the checksums of its files with those of its peers.
pub(crate) fn compare_checksums(world: &mut World, at: &NodeName) {
    if !world.nodes.values().any(is_version_11) {
        return;
    }
    for other in world.nodes.keys().filter(|it| world.nodes[*it].serves()).cloned().collect::<Vec<_>>() {
        let differs = world.nodes[at].glusterd.volumes.iter().any(|own| {
            let theirs = world.nodes[&other].volume(&own.name);
            theirs.is_some_and(|theirs| theirs.version == own.version && has_option(theirs) != has_option(own))
        });
        for (viewer, peer) in [(at, &other), (&other, at)] {
            let uuid = world.nodes[peer].glusterd.uuid.clone();
            let peers = world.node_mut(viewer).glusterd.peers.iter_mut();
            peers.filter(|peer| peer.uuid == uuid).for_each(|peer| peer.rejected = differs);
        }
    }
}

/// Simulates `query-op-version`.
pub fn query_op_version(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let volumes = node.glusterd.volumes.iter().filter(|it| has_option(it)).flat_map(|it| ["nfs\t", &it.name, "\n"]);
    printed(format!("op-version\t{}\n{}", op_version(node), volumes.collect::<String>()))
}

/// Simulates `drop-nfs-option`.
pub fn drop_nfs_option(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    remove_option(world.node_mut(at));
    compare_checksums(world, at);
    silent()
}
