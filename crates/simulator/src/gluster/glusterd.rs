//! Simulates the start of glusterd, and how it adopts the volume configurations of its peers.

use super::bricks::{self, start_bricks};
use super::state::Volume;
use super::{address_family, versions};
use crate::tls::files::SECURE_ACCESS;
use crate::world::state::PeerConnection;
use crate::{NodeName, World};

pub(crate) fn start_glusterd(world: &mut World, at: &NodeName) {
    let (uuid, now) = (world.uuid(), world.clock_ms);
    let node = world.node_mut(at);
    if node.glusterd.uuid.is_empty() {
        node.glusterd.uuid = uuid;
    }
    node.glusterd.started_ms = now;
    node.glusterd.uses_ipv6 = address_family::is_configured_for_ipv6(node);
    node.glusterd.uses_tls = node.files.contains_key(SECURE_ACCESS);
    node.glusterd.bricks_from_peers.clear();
    node.glusterd.shd_pid = node.new_pid();
    versions::compare_checksums(world, at);
    versions::forget_unknown_option(world.node_mut(at));
    bricks::start_bricks(world, at);
}

/// Each glusterd adopts newer volume configurations from its connected peers.
pub(crate) fn sync_glusterds(world: &mut World) {
    sync_pool_options(world);
    let mut configurations = world.nodes.values().map(|node| {
        let volumes = node.glusterd.volumes.iter();
        volumes.map(|volume| (&volume.name, volume.version))
    });
    if configurations.next().is_none_or(|first| configurations.all(|other| other.eq(first.clone()))) {
        return;
    }
    let names: Vec<NodeName> = world.nodes.keys().cloned().collect();
    for reader in &names {
        if !world.nodes[reader].serves() {
            continue;
        }
        for volume in newer_volumes(world, reader) {
            let glusterd = &mut world.node_mut(reader).glusterd;
            if glusterd.volumes.iter().all(|known| known.name != volume.name) {
                let own_bricks = volume.bricks.iter().filter(|brick| brick.uuid == glusterd.uuid);
                glusterd.bricks_from_peers.extend(own_bricks.map(|brick| brick.path.clone()));
            }
            glusterd.store_volume(volume);
            start_bricks(world, reader);
        }
    }
}

fn sync_pool_options(world: &mut World) {
    let version = |node: &NodeName| world.nodes[node].glusterd.pool_options.version;
    let newest = world.nodes.keys().map(version).max().unwrap_or(0);
    let from_peer = |reader: &NodeName| {
        let peers = world.members(reader).into_iter().filter(|(_, _, state)| *state == PeerConnection::Connected);
        let peer = peers.map(|(name, ..)| name).find(|peer| version(peer) > version(reader))?;
        Some((reader.clone(), world.nodes[&peer].glusterd.pool_options.clone()))
    };
    let outdated = world.nodes.keys().filter(|node| version(node) < newest && world.nodes[*node].serves());
    for (reader, options) in outdated.filter_map(from_peer).collect::<Vec<_>>() {
        world.node_mut(&reader).glusterd.pool_options = options;
    }
}

/// The newest configuration of each volume that is newer on a connected peer than on `reader`.
fn newer_volumes(world: &World, reader: &NodeName) -> Vec<Volume> {
    let mut newer: Vec<Volume> = Vec::new();
    for (name, peer, connection) in world.members(reader) {
        if connection != PeerConnection::Connected || peer.rejected || peer.settles_ms > world.clock_ms {
            continue;
        }
        for volume in &world.nodes[&name].glusterd.volumes {
            let known = world.nodes[reader].volume(&volume.name).map(|known| known.version);
            let found = newer.iter().find(|found| found.name == volume.name).map(|found| found.version);
            if known.max(found).is_none_or(|version| version < volume.version) {
                newer.retain(|found| found.name != volume.name);
                // glusterd reads a peer's configuration into a new table, which reverses the order of the options.
                let options = volume.options.iter().rev().cloned().collect();
                newer.push(Volume { options, ..volume.clone() });
            }
        }
    }
    newer
}
