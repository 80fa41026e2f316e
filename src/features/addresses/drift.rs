//! What `plan` and `apply` do about a storage address that GlusterFS does not use.
//!
//! The bricks of an adopted pool may have been on another network from the start, so that alone is only a warning. A
//! plan is refused if the files of bricklayer show that the address has changed, or if the old address is gone.

use std::collections::BTreeMap;

use super::state::{StoredAddresses, desired_links, links_in, text_of};
use crate::desired::corosync_conf;
use crate::model::{Findings, Next, NodeName, SpecPath, Step};
use crate::observed::PlanContext;
use crate::observed::addresses::{current_ips, desired_ips, has_ip, managed_names};
use crate::observed::gluster::GlusterState;
use crate::plan::preflight;
use crate::tools::{MARK, corosync, node};

/// A node, and the address that GlusterFS uses in place of its storage address.
type OldAddress<'a> = (&'a NodeName, String);

pub(super) fn warn(cx: &PlanContext<'_>, findings: &mut Findings) {
    let moved = of_bricks(cx);
    if moved.is_empty() || obstacle(cx).is_some() {
        return;
    }
    for (node, old) in moved {
        let message = format!("bricks of {node} use {old}, not its storage address {}", cx.spec.storage_of(node));
        let hint = format!("keep {old} on {node}, or {}", how_to_move(cx));
        findings.warn(SpecPath::of(["nodes", node.as_str()]), "old-storage-address", message, hint);
    }
}

pub(super) fn obstacle(cx: &PlanContext<'_>) -> Option<Step> {
    if cx.spec.volumes.is_empty() {
        return None;
    }
    let is_gone = |(node, old): &OldAddress<'_>| {
        let ips = current_ips(cx, node, old).unwrap_or_default();
        !ips.is_empty() && ips.into_iter().all(|ip| has_ip(cx, node, ip) == Some(false))
    };
    let (node, old) =
        with_new_links(cx).or_else(|| with_new_ip(cx)).or_else(|| of_bricks(cx).into_iter().find(is_gone))?;
    let because = format!("GlusterFS knows {node} as {old}, and cannot change that while it runs");
    let hint = format!("{}; or keep {old} as the `storage` address of {node}", how_to_move(cx));
    Some(preflight::obstacle::obstacle(node, "storage address", because, hint))
}

fn how_to_move(cx: &PlanContext<'_>) -> String {
    format!("run {}, which restarts the whole cluster", cx.suggest(Next::Readdress))
}

/// Another name for the same address does not count.
fn is_other_address(cx: &PlanContext<'_>, node: &NodeName, host: &str) -> bool {
    let storage = cx.spec.storage_of(node);
    host != storage
        && matches!(
            [host, storage].map(|host| desired_ips(cx, node, host)),
            [Some(old), Some(new)] if !old.is_empty() && !old.iter().any(|ip| new.contains(ip))
        )
}

fn of_bricks<'a>(cx: &PlanContext<'a>) -> BTreeMap<&'a NodeName, String> {
    if cx.spec.volumes.is_empty() {
        return BTreeMap::new();
    }
    let gluster = GlusterState::observed(cx);
    let volumes = cx.spec.present_volumes().filter_map(|(name, _)| gluster.volume(name));
    let moved = volumes.flat_map(|volume| &volume.bricks).filter_map(|brick| {
        let (node, _) = cx.spec.nodes.get_key_value(gluster.node_of(brick)?)?;
        is_other_address(cx, node, &brick.host).then(|| (node, brick.host.clone()))
    });
    moved.collect()
}

/// The storage address of a node is its last link in `corosync.conf`. This reads only files, so no daemon has to run.
fn with_new_links<'a>(cx: &'a PlanContext<'a>) -> Option<OldAddress<'a>> {
    let mut confs =
        cx.spec.nodes.keys().filter(|_| cx.spec.has_manager()).flat_map(|it| text_of(cx, it, corosync::CONF));
    let now = links_in(&confs.find(|conf| conf.starts_with(MARK) && *conf != *cx.of_spec(corosync_conf::text))?);
    // Only a move of Corosync that has passed this check has a third link.
    if now.contains_key(&2) {
        return None;
    }
    let desired = desired_links(cx);
    let has_changed = |node: &NodeName| {
        let [old, new] = [&now, &desired].map(|links| links.values().last().and_then(|link| link.get(node.as_str())));
        old.is_some_and(|old| Some(old) != new)
    };
    cx.spec.nodes.keys().find(|node| has_changed(node))?;
    let stored = StoredAddresses::observed(cx).ok()?;
    let mut moved = stored.stores.keys().flat_map(|viewer| stored.moved(viewer));
    let found = moved.find(|(node, old)| has_changed(node) && is_other_address(cx, node, old));
    found.map(|(node, old)| (node, old.to_owned()))
}

/// A storage name whose line in `/etc/hosts` would change, while the node still has the old address.
fn with_new_ip<'a>(cx: &PlanContext<'a>) -> Option<OldAddress<'a>> {
    let managed: BTreeMap<_, _> = managed_names(cx).collect();
    cx.spec.nodes.keys().find_map(|name| {
        let (host, new) = managed.get_key_value(cx.spec.storage_of(name))?;
        let block = node::hosts_block(cx.query(name, &node::hosts_file()).known()?, cx.spec.cluster.as_str())?;
        let old = block.lines().find_map(|line| line.strip_suffix(host)?.strip_suffix('\t')?.parse().ok())?;
        let has_volumes = || GlusterState::observed(cx).volumes.known().is_some_and(|all| !all.is_empty());
        (*new != old && has_volumes() && has_ip(cx, name, old)?).then(|| (name, format!("{old}")))
    })
}
