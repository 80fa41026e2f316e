//! Simulates which nodes corosync-qnetd accepts on a machine of the world.

use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, World};

pub(super) const QNETD: &str = "corosync-qnetd.service";
pub(super) const AUTHORITY: &str = "/etc/corosync/qnetd/nssdb/cert9.db";
pub(super) const DROP_IN: &str = "/etc/systemd/system/corosync-qnetd.service.d/bricklayer.conf";
/// The authority of a node's certificate, and when both expire.
pub(super) const ISSUER: &str = "/etc/corosync/qdevice/net/nssdb/issuer";

pub(super) fn words<'a>(node: &'a Node, path: &str) -> Vec<&'a str> {
    node.files.get(path).map(|file| file.text.split_whitespace().collect()).unwrap_or_default()
}

pub(super) fn serves(node: &Node) -> bool {
    node.is_on() && node.units.get(QNETD).is_some_and(|unit| unit.active == Active::Active)
}

pub(super) fn reaches(world: &World, at: &NodeName, server: &NodeName) -> bool {
    serves(&world.nodes[server]) && world.reaches_over(at, server, None)
}

/// Whether the node's corosync-qdevice has a connection. A host that is no machine of the world accepts every node.
pub(super) fn is_connected(world: &World, at: &NodeName) -> bool {
    let node = &world.nodes[at];
    let Some(daemon) = node.corosync.as_ref().and_then(|it| it.qdevice.as_ref()) else { return false };
    let accepts = |server: &NodeName| {
        let host = &world.nodes[server];
        let is_trusted = match daemon.tls.as_str() {
            "off" => !host.files.contains_key(DROP_IN),
            _ => words(node, ISSUER).first() == words(host, AUTHORITY).first(),
        };
        reaches(world, at, server) && is_trusted
    };
    !world.qnetd_off && world.node_called(at, &daemon.host).is_none_or(accepts)
}

/// Whether the node ends `wait_for_all` once all nodes are members.
pub(super) fn awaits_only_nodes(node: &Node) -> bool {
    node.units.get("bricklayer-await-nodes.service").is_some_and(|unit| unit.wanted_by.is_some())
        && node.files.contains_key("/usr/local/lib/bricklayer/await-nodes")
}
