//! What works now, but would not after a node has booted: files and names that differ from what the daemons run with.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::PlanContext;
use super::corosync::CorosyncState;
use super::pacemaker::PacemakerState;
use crate::desired::corosync_conf;
use crate::model::{Next, NodeName};
use crate::tools::corosync::{self, Keys};
use crate::tools::node;

/// The names by which Corosync knows a node, and that `viewer` resolves to a loopback address, each with that address.
pub(crate) fn loopback_names(cx: &PlanContext<'_>, viewer: &NodeName) -> Vec<(String, String)> {
    let links = cx.spec.nodes.keys().flat_map(|node| corosync_conf::links(cx.spec, node));
    let names: BTreeSet<&str> = links.filter(|link| link.parse::<IpAddr>().is_err()).collect();
    if names.is_empty() || cx.spec.nodes.len() < 2 || !cx.spec.has_manager() {
        return Vec::new();
    }
    let is_loopback = |address: &&String| address.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    let resolved = cx.query(viewer, &node::names(names));
    let all = resolved.known().into_iter().flatten();
    all.filter_map(|(name, addresses)| Some((name.clone(), addresses.iter().find(is_loopback)?.clone()))).collect()
}

/// The settings without which a node does not join the others.
fn joining_settings(keys: &Keys) -> BTreeMap<&str, &str> {
    let decides = |key: &str| {
        let of_node = key.starts_with("nodelist.node.") && (key.ends_with("_addr") || key.ends_with(".nodeid"));
        of_node || ["totem.cluster_name", "quorum.two_node", "quorum.device.model"].contains(&key)
    };
    keys.iter().filter(|(key, _)| decides(key)).map(|(key, value)| (key.as_str(), value.as_str())).collect()
}

/// A setting in which `corosync.conf` on `node` differs from the running Corosync.
pub(crate) fn unloaded_setting(state: &CorosyncState<'_>, node: &NodeName) -> Option<String> {
    let membership = &state.nodes[node];
    let (cmap, text) = (membership.cmap.known()?, membership.conf.known()?);
    let in_file = corosync::keys(text.as_deref().unwrap_or_default());
    let (running, in_file) = (joining_settings(&cmap.keys), joining_settings(&in_file));
    let key = running.keys().chain(in_file.keys()).find(|key| running.get(*key) != in_file.get(*key))?;
    Some((*key).to_owned())
}

/// Describes which nodes share a Corosync key, if there is more than one: `node01 | node02, node03`.
pub(crate) fn different_keys(state: &CorosyncState<'_>) -> Option<String> {
    let mut by_key: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, membership) in &state.nodes {
        if let Some(Some(key)) = membership.key.known() {
            by_key.entry(&key.digest).or_default().push(name.as_str());
        }
    }
    let mut groups: Vec<String> = by_key.into_values().map(|nodes| nodes.join(", ")).collect();
    groups.sort();
    let (first, others) = groups.split_first().filter(|(_, others)| !others.is_empty())?;
    Some(format!("the Corosync key on {first} differs from that on {}", others.join(" and on ")))
}

/// The nodes may have one key in their files, and another one in use.
fn unfinished_rotation(state: &CorosyncState<'_>) -> Option<String> {
    state.nodes.values().find_map(|node| node.key.known()?.as_ref()?.next.as_ref())?;
    Some(format!("the Corosync key is being replaced; {} finishes that", state.cx.suggest(Next::Apply)))
}

/// The members of Pacemaker that the spec does not have. A cold start waits until they are fenced.
pub(crate) fn stale_members<'a>(cx: &PlanContext<'_>, pacemaker: &'a PacemakerState) -> Vec<&'a str> {
    let is_in_spec = |name: &str| cx.spec.nodes.keys().any(|node| node.as_str() == name);
    let offline = pacemaker.state.members.iter().filter(|member| !member.remote && !member.online);
    offline.map(|member| member.name.as_str()).filter(|name| !is_in_spec(name)).collect()
}

/// A sentence for each of these problems.
pub(crate) fn problems(cx: &PlanContext<'_>, pacemaker: &PacemakerState) -> Vec<String> {
    let mut problems = Vec::new();
    for name in stale_members(cx, pacemaker) {
        problems.push(format!(
            "Pacemaker still knows {name}, and would wait for it after a cold start: write \
             `{name}: {{state: absent}}` below `nodes`, and run {}",
            cx.suggest(Next::Apply)
        ));
    }
    let Some(state) = CorosyncState::observed(cx) else { return problems };
    problems.extend(different_keys(&state).map(|keys| format!("{keys}, so a node that boots may not join")));
    problems.extend(unfinished_rotation(&state));
    let has_key = state.nodes.values().any(|membership| matches!(membership.key.known(), Some(Some(_))));
    for (node, membership) in state.nodes.iter().filter(|(_, membership)| membership.cmap.known().is_some()) {
        if let Some(key) = unloaded_setting(&state, node) {
            let hint = if membership.is_ours() { format!(": run {}", cx.suggest(Next::Apply)) } else { String::new() };
            problems.push(format!(
                "{key} in {} on {node} differs from the running Corosync, so that node may not join after a boot{hint}",
                corosync::CONF
            ));
        }
        if has_key && membership.key.known() == Some(&None) {
            problems.push(format!("{node} has no {}, so it cannot join after a boot", corosync::KEY));
        }
        if membership.is_ours() {
            let names = loopback_names(cx, node).into_iter();
            problems
                .extend(names.map(|(name, ip)| format!("{node} resolves {name} to {ip}, which Corosync cannot use")));
        }
    }
    problems
}
