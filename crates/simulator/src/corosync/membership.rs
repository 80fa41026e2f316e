//! Simulates Corosync's membership.
//!
//! Nodes do not pass a token. A member is lost once it has been silent for the token and consensus timeouts, or at once
//! if it leaves or its Corosync was restarted. Partitions that can reach each other merge.

use std::collections::BTreeMap;

use super::conf::NodeEntry;
use super::daemon::{log_member, node_at, running_daemon};
use super::quorum;
use crate::{NodeName, World};

/// How long two partitions need to merge. Measured: 1 to 2 s.
const MERGE_MS: u64 = 1500;

/// For each node in a node list, the entry with the addresses of its links.
type Links<'a> = Vec<(&'a NodeName, &'a NodeEntry)>;

/// Whether Corosync on `a` and `b` can exchange messages over any link. With the knet transport, only the key
/// decides who belongs to a cluster: the cluster's name merely determines a multicast address (corosync.conf(5)).
#[must_use]
pub(crate) fn receives_from(world: &World, a: &NodeName, b: &NodeName) -> bool {
    receives_over(world, (a, &links(world, a)), (b, &links(world, b)))
}

fn receives_over(
    world: &World,
    (a, links_of_a): (&NodeName, &Links<'_>),
    (b, links_of_b): (&NodeName, &Links<'_>),
) -> bool {
    let (Some(corosync_a), Some(corosync_b)) = (running_daemon(world, a), running_daemon(world, b)) else {
        return false;
    };
    let reaches = |from, to: &NodeName, links: &Links<'_>| {
        // Without a cut, the network does not matter, and finding it is slow.
        let works =
            |address: &String| world.cuts.is_empty() || world.reaches_over(from, to, world.network_of(from, address));
        links.iter().rfind(|(node, _)| *node == to).is_some_and(|(_, entry)| entry.addresses.values().any(works))
    };
    corosync_a.key == corosync_b.key && reaches(a, b, links_of_a) && reaches(b, a, links_of_b)
}

/// The Corosync links from node `at` to each node in its active node list. Empty if the list omits `at` itself.
fn links<'w>(world: &'w World, at: &NodeName) -> Links<'w> {
    let entries = running_daemon(world, at).map_or(&[][..], |corosync| corosync.conf.nodes());
    let node_links = |entry: &'w NodeEntry| {
        let node = entry.addresses.values().find_map(|address| node_at(world, at, address))?;
        Some((node, entry))
    };
    let links: Links<'_> = entries.iter().filter_map(node_links).collect();
    if links.iter().any(|(node, _)| *node == at) { links } else { Links::new() }
}

/// Updates the membership of every node to the current time.
pub(crate) fn update_membership(world: &mut World) {
    let names: Vec<NodeName> =
        world.nodes.keys().filter(|name| running_daemon(world, name).is_some()).cloned().collect();
    let links: Vec<(&NodeName, Links<'_>)> = names.iter().map(|name| (name, links(world, name))).collect();
    let mut connected = Vec::new();
    for (a, links_of_a) in &links {
        for (b, links_of_b) in links.iter().filter(|(b, _)| a != b) {
            if receives_over(world, (a, links_of_a), (b, links_of_b)) {
                connected.push((*a, *b));
            }
        }
    }
    for name in &names {
        drop_lost_members(world, name, &connected);
    }
    drop_one_sided_members(world, &names);
    merge_partitions(world, &names, &connected);
    for name in &names {
        update_wait_for_all(world, name);
    }
}

/// Removes members that were silent for too long or whose Corosync was restarted.
fn drop_lost_members(world: &mut World, at: &NodeName, connected: &[(&NodeName, &NodeName)]) {
    let now = world.clock_ms;
    let started: Vec<(NodeName, u64)> = world
        .nodes
        .iter()
        .filter_map(|(name, node)| Some((name.clone(), node.corosync.as_ref()?.started_ms)))
        .collect();
    let Some(corosync) = &mut world.node_mut(at).corosync else { return };
    let mut lost = Vec::new();
    for (member, known_started_ms) in corosync.members.iter().filter(|(member, _)| *member != at) {
        if connected.contains(&(at, member)) {
            corosync.unreachable.remove(member);
            if !started.contains(&(member.clone(), *known_started_ms)) {
                lost.push(member.clone());
            }
            continue;
        }
        let since_ms = *corosync.unreachable.entry(member.clone()).or_insert(now);
        if now >= since_ms + corosync.conf.token_ms() + corosync.conf.consensus_ms() {
            lost.push(member.clone());
        }
    }
    for member in &lost {
        corosync.members.remove(member);
        corosync.unreachable.remove(member);
    }
    for member in &lost {
        log_member(world, at, member, "lost");
    }
}

/// Membership is mutual: removes each member that does not have the node as its own member.
fn drop_one_sided_members(world: &mut World, names: &[NodeName]) {
    for name in names {
        let Some(corosync) = &world.nodes[name].corosync else { continue };
        let lacks_this_node = |member: &&NodeName| {
            let other = world.nodes[*member].corosync.as_ref();
            *member != name && !other.is_some_and(|other| other.members.contains_key(name))
        };
        // A silent member stays until its timeout, so only reachable members are removed here.
        let one_sided: Vec<NodeName> = corosync
            .members
            .keys()
            .filter(lacks_this_node)
            .filter(|member| running_daemon(world, member).is_some() && !corosync.unreachable.contains_key(*member))
            .cloned()
            .collect();
        if let Some(corosync) = &mut world.node_mut(name).corosync {
            corosync.members.retain(|member, _| !one_sided.contains(member));
        }
        for member in &one_sided {
            log_member(world, name, member, "lost");
        }
    }
}

/// Merges partitions whose members have all been able to reach each other for `MERGE_MS`.
fn merge_partitions(world: &mut World, names: &[NodeName], connected: &[(&NodeName, &NodeName)]) {
    let now = world.clock_ms;
    for a in names {
        for b in names.iter().filter(|b| a < *b) {
            let Some((left, right)) = separate_partitions(world, a, b) else { continue };
            let all_connected = left.keys().all(|l| right.keys().all(|r| connected.contains(&(l, r))));
            let Some(corosync) = &mut world.node_mut(a).corosync else { continue };
            if !all_connected {
                corosync.found.remove(b);
                continue;
            }
            let since_ms = *corosync.found.entry(b.clone()).or_insert(now);
            if now < since_ms + MERGE_MS {
                continue;
            }
            corosync.found.remove(b);
            let merged: BTreeMap<NodeName, u64> = left.into_iter().chain(right).collect();
            for member in merged.keys() {
                let Some(corosync) = &mut world.node_mut(member).corosync else { continue };
                let new: Vec<&NodeName> =
                    merged.keys().filter(|other| !corosync.members.contains_key(*other)).collect();
                for other in &new {
                    *corosync.joins.entry((*other).clone()).or_default() += 1;
                }
                corosync.members.clone_from(&merged);
                for other in new {
                    log_member(world, member, other, "member");
                }
            }
        }
    }
}

/// The members of both Corosync partitions, if nodes `a` and `b` are in different ones.
fn separate_partitions(
    world: &World,
    a: &NodeName,
    b: &NodeName,
) -> Option<(BTreeMap<NodeName, u64>, BTreeMap<NodeName, u64>)> {
    let (corosync_a, corosync_b) = (running_daemon(world, a)?, running_daemon(world, b)?);
    let are_separate = !corosync_a.members.contains_key(b) && !corosync_b.members.contains_key(a);
    are_separate.then(|| (corosync_a.members.clone(), corosync_b.members.clone()))
}

/// Records whether `wait_for_all` is satisfied: all votes are present, or have been present for another member.
fn update_wait_for_all(world: &mut World, at: &NodeName) {
    let Some(corosync) = running_daemon(world, at).filter(|corosync| !corosync.saw_all) else { return };
    let saw_all = corosync.members.len() + quorum::device_votes(world, at) >= corosync.conf.wait_for_all_votes()
        || (corosync.members.len() == corosync.conf.nodes().len() && super::qnetd::awaits_only_nodes(&world.nodes[at]))
        || corosync.members.keys().any(|member| running_daemon(world, member).is_some_and(|other| other.saw_all));
    if saw_all && let Some(corosync) = &mut world.node_mut(at).corosync {
        corosync.saw_all = true;
    }
}
