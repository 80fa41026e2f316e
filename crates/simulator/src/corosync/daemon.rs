//! Starts and stops Corosync on a node, and finds nodes in its configuration.

use std::collections::BTreeMap;

use super::conf::{CorosyncConf, NodeEntry, PATH};
use super::state::CorosyncDaemon;
use crate::host::logs;
use crate::{NodeName, World};

pub const KEY: &str = "/etc/corosync/authkey";

/// Starts Corosync. Returns false if its configuration or key is missing or invalid.
pub(crate) fn start_corosync(world: &mut World, at: &NodeName) -> bool {
    let Some(conf) = corosync_conf(world, at) else { return false };
    let key = world.nodes[at].files.get(KEY).map(|file| file.text.clone());
    if own_entry(world, at, &conf).is_none() || (conf.needs_key() && key.is_none()) {
        return false;
    }
    let started_ms = world.clock_ms;
    world.node_mut(at).corosync = Some(CorosyncDaemon {
        key: if conf.needs_key() { key.unwrap_or_default() } else { String::new() },
        conf,
        started_ms,
        members: BTreeMap::from([(at.clone(), started_ms)]),
        joins: BTreeMap::from([(at.clone(), 1)]),
        ..CorosyncDaemon::default()
    });
    resolve_names(world, at);
    true
}

/// Corosync looks up host names only when it loads its configuration.
pub(super) fn resolve_names(world: &mut World, at: &NodeName) {
    let entries = running_daemon(world, at).map_or(&[][..], |corosync| corosync.conf.nodes());
    let names = entries.iter().flat_map(|entry| entry.addresses.values());
    let found = names.filter_map(|name| Some((name.clone(), world.resolve(at, name).into_iter().next()?)));
    let resolved = found.filter(|(name, address)| name != address).collect();
    if let Some(corosync) = &mut world.node_mut(at).corosync {
        corosync.resolved = resolved;
    }
}

/// The node with this address of `corosync.conf`. A running Corosync still knows a name that the node has lost.
pub(super) fn node_at<'w>(world: &'w World, at: &NodeName, address: &str) -> Option<&'w NodeName> {
    world.node_called(at, address).or_else(|| world.node_called(at, running_daemon(world, at)?.resolved.get(address)?))
}

/// Stops Corosync. If it `leaves` the cluster properly, the other members drop it at once.
pub(crate) fn end_corosync(world: &mut World, at: &NodeName, leaves: bool) {
    if world.node_mut(at).corosync.take().is_none() {
        return;
    }
    if leaves {
        let is_reachable = |other: &&NodeName| *other != at && world.cut_between(at, other).is_none();
        let others: Vec<NodeName> = world.nodes.keys().filter(is_reachable).cloned().collect();
        for other in others {
            let Some(corosync) = &mut world.node_mut(&other).corosync else { continue };
            corosync.unreachable.remove(at);
            if corosync.members.remove(at).is_some() {
                log_member(world, &other, at, "lost");
            }
        }
    }
}

/// The configuration in the node's file. A running Corosync may not have read it yet.
#[must_use]
pub(crate) fn corosync_conf(world: &World, at: &NodeName) -> Option<CorosyncConf> {
    CorosyncConf::parse(&world.nodes[at].files.get(PATH)?.text).ok()
}

/// The node's own entry in the node list: the one with an address of this machine.
#[must_use]
pub(crate) fn own_entry<'a>(world: &World, at: &NodeName, conf: &'a CorosyncConf) -> Option<&'a NodeEntry> {
    let is_own_address = |address: &String| node_at(world, at, address) == Some(at);
    conf.nodes().iter().find(|entry| entry.addresses.values().any(is_own_address))
}

/// The node's Corosync, if it runs.
#[must_use]
pub(crate) fn running_daemon<'w>(world: &'w World, at: &NodeName) -> Option<&'w CorosyncDaemon> {
    let node = &world.nodes[at];
    node.corosync.as_ref().filter(|_| node.is_on())
}

/// The entry for node `other` in the node list of a `corosync.conf`, with host names resolved on node `at`.
#[must_use]
pub(crate) fn entry_of<'a>(
    world: &World,
    at: &NodeName,
    other: &NodeName,
    conf: &'a CorosyncConf,
) -> Option<&'a NodeEntry> {
    let is_other =
        |entry: &&NodeEntry| entry.addresses.values().any(|address| node_at(world, at, address) == Some(other));
    conf.nodes().iter().find(is_other)
}

/// Logs a membership change as Pacemaker's controller does, if Pacemaker runs on `at`.
pub(super) fn log_member(world: &mut World, at: &NodeName, member: &NodeName, state: &str) {
    if world.nodes[at].pacemaker.daemon.is_some() {
        logs::log(world, at, logs::CONTROLLER, format!("Node {member} state is now {state}"));
    }
}
