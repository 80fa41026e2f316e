//! Reads the parameters of a heal gate's resource.

use std::collections::BTreeSet;

use crate::NodeName;
use crate::pacemaker::cib::config::CibPrimitive;

pub const AGENT: &str = "healgate";

/// The monitor interval of the heal gate agent.
pub(super) const ROUND_MS: u64 = 5000;

/// The node and the path of a brick.
pub(super) type NodeAndPath<'a> = (&'a str, &'a str);

pub(super) fn replica_sets(primitive: &CibPrimitive) -> Vec<Vec<NodeAndPath<'_>>> {
    let sets = primitive.parameters.get("sets").map_or("", String::as_str);
    sets.split(' ').map(|set| set.split(',').filter_map(|brick| brick.split_once(':')).collect()).collect()
}

/// The name of the node attribute that says whether a node's heal gate is open: `healgate-VOLUME`.
pub(super) fn gate_attribute(primitive: &CibPrimitive) -> String {
    format!("healgate-{}", primitive.parameters.get("volume").map_or("", String::as_str))
}

/// The cluster resources that mount the volume, with their mount points.
pub(super) fn volume_mounts(primitive: &CibPrimitive) -> impl Iterator<Item = (&str, &str)> {
    let mounts = primitive.parameters.get("mounts").map_or("", String::as_str);
    mounts.split(' ').filter_map(|mount| mount.split_once('='))
}

/// Whether the clients of the volume keep a quorum, so that none writes to a single replica.
pub(super) fn has_client_quorum(primitive: &CibPrimitive) -> bool {
    primitive.parameters.get("quorum").is_some_and(|quorum| quorum != "0")
}

/// The nodes that share a replica set with `name`.
pub(super) fn siblings(primitive: &CibPrimitive, name: &NodeName) -> BTreeSet<NodeName> {
    let has = |set: &&Vec<NodeAndPath<'_>>| set.iter().any(|(node, _)| *node == name.as_str());
    let sets = replica_sets(primitive);
    let nodes = sets.iter().filter(has).flatten().map(|(node, _)| NodeName::from(*node));
    nodes.filter(|node| node != name).collect()
}
