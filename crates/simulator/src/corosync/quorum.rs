//! Counts the votes of a partition. The server of the quorum device gives its votes to one partition.

use std::collections::BTreeSet;

use super::daemon::{self, corosync_conf, running_daemon};
use crate::{NodeName, World};

/// Whether node `at` is in a Corosync partition that has quorum.
#[must_use]
pub fn has_votes(world: &World, at: &NodeName) -> bool {
    running_daemon(world, at).is_some_and(|corosync| {
        let waits = !corosync.saw_all && corosync.conf.wait_for_all();
        corosync.members.len() + device_votes(world, at) >= corosync.conf.quorum() && !waits
    })
}

/// Whether a partition that has quorum would lose it if its members reloaded their `corosync.conf` now.
#[must_use]
pub fn would_lose_quorum(world: &World, at: &NodeName) -> bool {
    let Some(corosync) = running_daemon(world, at).filter(|_| has_votes(world, at)) else { return false };
    let new_quorum = corosync.members.keys().filter_map(|member| Some(corosync_conf(world, member)?.quorum())).max();
    new_quorum.is_some_and(|new_quorum| corosync.members.len() < new_quorum)
}

/// How many of the quorum device's votes the partition of node `at` has: all or none.
#[must_use]
pub(crate) fn device_votes(world: &World, at: &NodeName) -> usize {
    let Some(corosync) = daemon::running_daemon(world, at).filter(|corosync| corosync.qdevice.is_some()) else {
        return 0;
    };
    let is_same_cluster =
        |name: &&NodeName| running_daemon(world, name).is_some_and(|it| it.conf.cluster() == corosync.conf.cluster());
    let partitions: BTreeSet<Vec<&NodeName>> =
        world.nodes.keys().filter(is_same_cluster).filter_map(|name| qdevice_partition(world, name)).collect();
    // The largest partition wins. Of equally large partitions, the one with the first node name wins.
    let winner = partitions.iter().min_by_key(|partition| (usize::MAX - partition.len(), partition.first()));
    let wins_votes = winner.is_some() && winner == qdevice_partition(world, at).as_ref();
    if wins_votes { corosync.conf.device_votes() } else { 0 }
}

/// The members of a node's partition, if its `corosync-qdevice` is connected to the server.
fn qdevice_partition<'w>(world: &'w World, at: &NodeName) -> Option<Vec<&'w NodeName>> {
    let corosync = daemon::running_daemon(world, at).filter(|_| super::qnetd::is_connected(world, at))?;
    Some(world.nodes.keys().filter(|name| corosync.members.contains_key(*name)).collect())
}
