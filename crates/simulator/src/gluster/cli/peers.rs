//! Simulates `gluster peer` and `gluster pool`, and the script `adopt-peer`, which replaces a lost peer.

use super::xml::{Xml, accepted, answer};
use crate::gluster::address_family::can_connect;
use crate::gluster::state::Peer;
use crate::program::{Call, failed};
use crate::systemd::jobs::run_job;
use crate::world::state::PeerConnection;
use crate::{NodeName, Output, World};

/// How long the peer's state shows the handshake after `peer probe`.
const HANDSHAKE_MS: u64 = 60;
const UNREACHABLE: &str = "Probe returned with Transport endpoint is not connected";

/// Simulates `peer status`.
pub fn status(world: &World, at: &NodeName) -> Output {
    accepted(|xml| xml.element("peerStatus", |xml| write_peers(world, at, xml)))
}

/// Simulates `pool list`. Unlike `peer status`, it ends with the node itself.
pub fn pool_list(world: &World, at: &NodeName) -> Output {
    accepted(|xml| {
        xml.element("peerStatus", |xml| {
            write_peers(world, at, xml);
            xml.element("peer", |xml| {
                xml.leaf("uuid", &world.nodes[at].glusterd.uuid);
                xml.leaf("hostname", "localhost");
                xml.leaf("connected", 1);
            });
        });
    })
}

fn write_peers(world: &World, at: &NodeName, xml: &mut Xml) {
    for peer in &world.nodes[at].glusterd.peers {
        // If a machine was replaced, no node has the UUID of the old peer any more, but the peer is still configured.
        let node = world.node_with(&peer.uuid);
        let connection = node.map_or(PeerConnection::Disconnected, |node| world.connection(at, node));
        let (state, state_name) = match peer {
            Peer { rejected: true, .. } => (6, "Peer Rejected"),
            Peer { settles_ms, .. } if *settles_ms > world.clock_ms => (4, "Accepted peer request"),
            _ => (3, "Peer in Cluster"),
        };
        xml.element("peer", |xml| {
            xml.leaf("uuid", &peer.uuid);
            xml.leaf("hostname", &peer.names[0]);
            xml.element("hostnames", |xml| peer.names.iter().for_each(|name| xml.leaf("hostname", name)));
            xml.leaf("connected", i32::from(connection != PeerConnection::Disconnected));
            xml.leaf("state", state);
            xml.leaf("stateStr", state_name);
        });
    }
}

/// Simulates `peer probe HOST`.
pub fn probe(world: &mut World, at: &NodeName, host: &str) -> Output {
    let succeeded = |errno, message: &str| answer(0, errno, "", |xml| xml.leaf("output", message));
    let is_invalid = |label: &str| label.is_empty() || label.contains('_') || label.trim_matches('-') != label;
    if host.split('.').any(is_invalid) {
        let stderr = "\nUsage:\npeer probe { <HOSTNAME> | <IP-address> }\n\n".to_owned();
        return Output { status: 1, stdout: format!("{host} is an invalid address\n"), stderr };
    }
    let Some(other) = world.node_called(at, host).cloned() else { return answer(-1, 107, UNREACHABLE, |_| {}) };
    if other == *at {
        return succeeded(1, "Probe on localhost not needed");
    }
    let uuid = world.nodes[&other].glusterd.uuid.clone();
    if let Some(known) = world.nodes[at].glusterd.peers.iter().find(|peer| peer.uuid == uuid) {
        // The real program reports success for a new name of a known address, but not for a new address.
        let addresses = world.resolve(at, host);
        let is_new_name = !known.names.iter().any(|name| name == host)
            && known.names.iter().any(|name| world.resolve(at, name) == addresses);
        add_peer_name(world, at, &uuid, host);
        if is_new_name {
            return succeeded(0, "success");
        }
        return succeeded(2, &format!("Host {host} port 24007 already in peer list"));
    }
    if world.nodes[at].glusterd.peers.iter().any(|peer| peer.names.iter().any(|name| name == host)) {
        return succeeded(2, &format!("Host {host} port 24007 already in peer list"));
    }
    if !world.reaches(at, &other) || !world.nodes[&other].serves() || !can_connect(world, at, &other, host) {
        return answer(-1, 107, UNREACHABLE, |_| {});
    }
    let new_peer = &world.nodes[&other].glusterd;
    if !new_peer.peers.is_empty() || !new_peer.volumes.is_empty() {
        let error = format!("{host} is either already part of another cluster or having volumes configured");
        return answer(-1, 3, &error, |_| {});
    }
    add_to_pool(world, at, &other, host);
    succeeded(0, "success")
}

/// Adds the node `new` as a peer of all members of the pool, and adds them as its peers.
fn add_to_pool(world: &mut World, at: &NodeName, new: &NodeName, host: &str) {
    let settles_ms = world.clock_ms + HANDSHAKE_MS;
    let peer = |uuid: String, names| Peer { uuid, names, settles_ms, rejected: false };
    let own_name = world.peer_host_name(new, host, at);
    let members: Vec<(NodeName, Peer)> =
        world.members(at).into_iter().map(|(name, peer, _)| (name, peer.clone())).collect();
    let own_uuid = world.nodes[at].glusterd.uuid.clone();
    let mut own_names = vec![own_name];
    // The new peer also learns the names that the other members use for `at`.
    for peers in members.iter().map(|(name, _)| &world.nodes[name].glusterd.peers) {
        let names = peers.iter().filter(|peer| peer.uuid == own_uuid).flat_map(|peer| &peer.names);
        for name in names {
            if !own_names.contains(name) {
                own_names.push(name.clone());
            }
        }
    }
    let mut known = vec![peer(own_uuid, own_names)];
    known.extend(members.iter().map(|(_, known)| peer(known.uuid.clone(), known.names.clone())));
    let uuid = world.nodes[new].glusterd.uuid.clone();
    for name in members.iter().map(|(name, _)| name).chain([at]) {
        let peers = &mut world.node_mut(name).glusterd.peers;
        peers.push(peer(uuid.clone(), vec![host.to_owned()]));
    }
    world.node_mut(new).glusterd.peers = known;
}

/// Adds a host name of a peer to the configuration of all connected members.
fn add_peer_name(world: &mut World, at: &NodeName, uuid: &str, host: &str) {
    let members = world.members(at).into_iter();
    let connected = members.filter(|(_, _, connection)| *connection == PeerConnection::Connected);
    let informed: Vec<NodeName> = connected.map(|(name, _, _)| name).chain([at.clone()]).collect();
    for name in informed {
        let peers = &mut world.node_mut(&name).glusterd.peers;
        let lacks_name = |peer: &&mut Peer| peer.uuid == uuid && !peer.names.iter().any(|name| name == host);
        if let Some(peer) = peers.iter_mut().find(lacks_name) {
            peer.names.push(host.to_owned());
        }
    }
}

/// Simulates `peer detach HOST [force]`. A node that is disconnected keeps its list of peers.
pub fn detach(world: &mut World, at: &NodeName, host: &str, force: bool) -> Output {
    let peers = &world.nodes[at].glusterd.peers;
    let Some(uuid) = peers.iter().find(|peer| peer.names.iter().any(|name| name == host)).map(|peer| peer.uuid.clone())
    else {
        return answer(-1, 2, &format!("{host} is not part of cluster"), |_| {});
    };
    let members = world.members(at).into_iter();
    let connected = members.filter(|(_, _, connection)| *connection == PeerConnection::Connected);
    let informed: Vec<NodeName> = connected.map(|(name, _, _)| name).chain([at.clone()]).collect();
    let is_down = |peer: &Peer| informed.iter().all(|name| world.nodes[name].glusterd.uuid != peer.uuid);
    if !force && peers.iter().any(|peer| peer.uuid != uuid && is_down(peer)) {
        return answer(-1, 4, "One of the peers is probably down. Check with 'peer status'", |_| {});
    }
    let volumes = &world.nodes[at].glusterd.volumes;
    if volumes.iter().flat_map(|volume| &volume.bricks).any(|brick| brick.uuid == uuid) {
        let error = format!(
            "Peer {host} hosts one or more bricks. If the peer is in not recoverable state then use either \
             replace-brick or remove-brick command with force to remove all bricks from the peer and attempt the peer \
             detach again."
        );
        return answer(1, 3, &error, |_| {});
    }
    for name in &informed {
        let node = world.node_mut(name);
        if node.glusterd.uuid == uuid {
            node.glusterd.peers.clear();
            node.glusterd.volumes.clear();
        }
        node.glusterd.peers.retain(|peer| peer.uuid != uuid);
    }
    accepted(|xml| xml.leaf("output", "success"))
}

/// Simulates the script `adopt-peer UUID PEER=HOST...`, which gives a new glusterd the identity of a lost peer.
pub fn adopt_peer(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some((uuid, peers)) = call.args.split_first() else { return failed(1, "adopt-peer: UUID PEER=HOST...\n") };
    let pairs: Vec<(&str, &str)> = peers.iter().filter_map(|peer| peer.split_once('=')).collect();
    let glusterd = &world.nodes[at].glusterd;
    if glusterd.uuid == *uuid {
        return run_job(world, at, "start", "glusterd.service");
    }
    let is_foreign = |peer: &Peer| pairs.iter().all(|(uuid, _)| *uuid != peer.uuid);
    if !glusterd.volumes.is_empty() || glusterd.peers.iter().any(is_foreign) {
        return failed(3, "glusterd is in a pool already; its UUID was not changed\n");
    }
    let stopped = run_job(world, at, "stop", "glusterd.service");
    if !stopped.success() {
        return stopped;
    }
    let peer = |(uuid, host): &(&str, &str)| Peer {
        uuid: (*uuid).to_owned(),
        names: vec![(*host).to_owned()],
        settles_ms: 0,
        rejected: false,
    };
    let glusterd = &mut world.node_mut(at).glusterd;
    (*uuid).clone_into(&mut glusterd.uuid);
    glusterd.peers = pairs.iter().map(peer).collect();
    run_job(world, at, "start", "glusterd.service")
}
