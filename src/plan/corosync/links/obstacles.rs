//! Why the links of a running Corosync cannot get the addresses of the spec. This is checked before the first change.

use super::route::{self, SPARE, changed_address};
use crate::desired::{corosync_conf, subjects};
use crate::model::{Blocked, Cause, NodeName, Step, Verb};
use crate::observed::addresses;
use crate::observed::corosync::CorosyncState;
use crate::tools::corosync::{self, Keys, links};

pub(in crate::plan) fn link_obstacle(state: &CorosyncState<'_>) -> Option<Step> {
    let desired = links::of(&state.desired);
    let (viewer, cmap) = state.running().find(|(name, _)| state.nodes[name].is_ours())?;
    let running = links::of(&cmap.keys);
    let mut pairs = running.iter().filter_map(|(number, old)| Some((old, desired.get(number)?)));
    let (_, old, new) = pairs.find_map(|(old, new)| changed_address(state, viewer, old, new))?;
    // A change that has begun must be able to start the Corosync of a node.
    let has_begun = running.contains_key(&SPARE) && !route::of_cluster(state).is_empty();
    let blocked = other_change(state, &cmap.keys)
        .or_else(|| missing_member(state).filter(|_| !has_begun))
        .or_else(|| state.answering().find_map(|(name, _)| missing_address(state, name)))?;
    let summary = format!("change an address of Corosync from {old} to {new}");
    Some(blocked.step(&subjects::cluster(state.spec()), Verb::Check, summary).part("addresses"))
}

fn refused(because: String, hint: impl Into<String>) -> Blocked {
    Blocked::new(Cause::Refused, because, hint)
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
    let mut hosts = corosync_conf::links(state.spec(), name).into_iter();
    hosts.find_map(|host| addresses::missing_address(state.cx, name, name, host))
}
