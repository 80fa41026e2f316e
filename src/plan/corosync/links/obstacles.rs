//! Why the links of a running Corosync cannot get the addresses of the spec. This is checked before the first change.

use std::net::IpAddr;

use super::route::{self, SPARE, changed_address, is_same_address};
use crate::desired::{Hosts, corosync_conf, subjects};
use crate::model::{Blocked, Cause, NodeName, Observed, Step, UnknownReason, Verb};
use crate::observed::corosync::CorosyncState;
use crate::observed::gluster::GlusterState;
use crate::tools::corosync::{self, Keys, links};
use crate::tools::node::{self, network};

pub(in crate::plan) fn link_obstacle(state: &CorosyncState<'_>) -> Option<Step> {
    let desired = links::of(&state.desired);
    let (viewer, cmap) = state.running().find(|(name, _)| state.nodes[name].is_ours())?;
    let running = links::of(&cmap.keys);
    let mut pairs = running.iter().filter_map(|(number, old)| Some((old, desired.get(number)?)));
    let (_, old, new) = pairs.find_map(|(old, new)| changed_address(state, viewer, old, new))?;
    // A change that has begun must be able to start the Corosync of a node.
    let has_begun = running.contains_key(&SPARE) && !route::of_cluster(state).is_empty();
    let blocked = storage_address(state, viewer)
        .or_else(|| other_change(state, &cmap.keys))
        .or_else(|| missing_member(state).filter(|_| !has_begun))
        .or_else(|| state.answering().find_map(|(name, _)| missing_address(state, name)))?;
    let summary = format!("change an address of Corosync from {old} to {new}");
    Some(blocked.step(&subjects::cluster(state.spec()), Verb::Check, summary).part("addresses"))
}

fn refused(because: String, hint: impl Into<String>) -> Blocked {
    Blocked::new(Cause::Refused, because, hint)
}

/// The bricks would stay at the old address, and be lost with it.
fn storage_address(state: &CorosyncState<'_>, viewer: &NodeName) -> Option<Blocked> {
    let spec = state.spec();
    if spec.volumes.is_empty() {
        return None;
    }
    let gluster = GlusterState::observed(state.cx);
    let volumes = match &gluster.volumes {
        Observed::Known(volumes) => volumes,
        Observed::Unknown(UnknownReason::NotAsked) => return None,
        _ => return Some(refused("the addresses of the bricks are unknown".to_owned(), "start glusterd on all nodes")),
    };
    let bricks = volumes.values().flat_map(|volume| &volume.bricks);
    let mut hosts: Vec<(&NodeName, Vec<&String>)> =
        bricks.filter_map(|brick| Some((gluster.node_of(brick)?, vec![&brick.host]))).collect();
    for name in spec.nodes.keys() {
        let peer = spec.nodes.keys().find_map(|other| gluster.pool.peer(other, name));
        hosts.extend(peer.map(|peer| (name, peer.hostnames.iter().collect())));
    }
    let is_moved = |(name, hosts): &(&NodeName, Vec<&String>)| {
        !hosts.iter().any(|host| is_same_address(state, viewer, host, spec.storage_of(name)))
    };
    let (name, hosts) = hosts.into_iter().find(is_moved)?;
    let (old, new) = (hosts.first()?, spec.storage_of(name));
    let because = format!("GlusterFS knows {name} as {old}, and bricklayer cannot change that to {new}");
    Some(refused(because, format!("keep that address on {name}, and write `storage: {old}` in its `addresses`")))
}

/// A change of the votes has conditions of its own.
fn other_change(state: &CorosyncState<'_>, running: &Keys) -> Option<Blocked> {
    let is_vote = |key: &&String| key.ends_with(".nodeid") || key.starts_with("quorum.device.");
    let differs = state.desired.keys().filter(is_vote).any(|key| running.get(key) != state.desired.get(key))
        || corosync::node_ids(running) != corosync::node_ids(&state.desired)
        || corosync::has_device(running) != corosync::has_device(&state.desired);
    let because = "the spec also changes the nodes or the quorum device";
    differs.then(|| refused(because.to_owned(), "apply that change first, with the old addresses"))
}

fn missing_member(state: &CorosyncState<'_>) -> Option<Blocked> {
    let silent = state.nodes.iter().find(|(_, membership)| !membership.answers);
    let because = state.missing().or_else(|| Some(format!("{} is drained or does not answer", silent?.0)))?;
    let hint = "bring it back with its old address too; or run `systemctl stop corosync` on all nodes, which stops all \
                services, and apply the new one";
    Some(refused(because, hint))
}

fn missing_address(state: &CorosyncState<'_>, name: &NodeName) -> Option<Blocked> {
    let (cx, spec) = (state.cx, state.spec());
    let addresses = &spec.nodes[name].addresses;
    corosync_conf::links(spec, name).into_iter().find_map(|host| {
        let listed = [&addresses.cluster, &addresses.storage].into_iter().flatten().find(|it| it.name.as_str() == host);
        let ip = if let Some(ip) = listed.and_then(|it| it.ip).filter(|_| spec.hosts == Hosts::Managed) {
            Some(ip)
        } else {
            let resolved = cx.query(name, &node::names([host]));
            resolved.known()?.get(host)?.first().and_then(|ip| ip.parse::<IpAddr>().ok())
        };
        let Some(ip) = ip.filter(|ip| !ip.is_loopback()) else {
            let because = format!("{name} does not resolve {host} to an address of its network");
            return Some(refused(because, "add the name to the DNS or to /etc/hosts on all nodes"));
        };
        let own = cx.query(name, &network::interfaces(&format!("{ip}/{}", if ip.is_ipv4() { 32 } else { 128 })));
        let hint = "add it to the node, also for the next boot, and keep the old address until `apply` has ended";
        own.known()?.is_empty().then(|| refused(format!("{name} does not have the address {ip}"), hint))
    })
}
