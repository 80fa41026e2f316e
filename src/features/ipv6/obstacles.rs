//! Finds the storage addresses that GlusterFS cannot use on these nodes.

use std::net::{IpAddr, Ipv6Addr};

use super::glusterd::{self, AddressFamily};
use crate::desired::ipv6::{FAMILY_OPTION, INET6, family_name, has_ipv6_storage, is_ipv6};
use crate::desired::{Brick, Hosts, packages};
use crate::model::{Findings, NodeName, SpecPath, Step};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::preflight::obstacle::obstacle;
use crate::tools::gluster;
use crate::tools::node::{self, NodeFacts};

const WHAT: &str = "storage address";

pub(super) fn obstacles(cx: &PlanContext<'_>) -> Vec<Step> {
    if !has_ipv6_storage(&cx.spec.nodes) || !packages::needs_gluster(cx.spec) {
        return Vec::new();
    }
    let nodes = || cx.spec.nodes.keys();
    match nodes().find_map(|node| volume_on_ipv4(cx, node)) {
        Some(step) => vec![step],
        None => nodes().filter_map(|node| unusable_address(cx, node)).collect(),
    }
}

/// The peers and bricks of a pool keep the addresses with which they were added.
fn volume_on_ipv4(cx: &PlanContext<'_>, node: &NodeName) -> Option<Step> {
    let (families, volumes) = (cx.query(node, &glusterd::families()), cx.query(node, &gluster::volumes()));
    let uses_ipv4 = |volume: &gluster::VolumeInfo| volume.options.get(FAMILY_OPTION).is_none_or(|it| it != INET6);
    let (name, _) = volumes.known()?.iter().find(|(_, volume)| uses_ipv4(volume))?;
    (families.known()?.running == Some(AddressFamily::Ipv4)).then(|| {
        let because = format!("volume {name} uses IPv4, and bricklayer cannot move a pool to IPv6");
        let hint = "write the IPv4 storage addresses again; for IPv6, set up a new cluster and copy the data";
        obstacle(node, WHAT, because, hint.to_owned())
    })
}

/// GlusterFS 11 takes the last group of an IPv6 address for a port (`gf_set_volfile_server_common`), so a brick does not
/// find its glusterd.
pub(super) fn unusable_address(cx: &PlanContext<'_>, node: &NodeName) -> Option<Step> {
    let address = address_of_first_brick(cx, node)?;
    cx.node_facts(node).known().is_some_and(has_version_11).then(|| {
        let because = format!("GlusterFS 11 on {node} cannot start a brick on the IPv6 address {address}");
        obstacle(node, WHAT, because, use_name(node, address))
    })
}

/// A brick cannot get another host name later, so this is the time to say it.
pub(super) fn warn_of_upgrade(cx: &PlanContext<'_>, node: &NodeName, findings: &mut Findings) {
    if let Some(address) = address_of_first_brick(cx, node)
        && cx.node_facts(node).known().is_some_and(|facts| !has_version_11(facts))
    {
        let message = format!("bricks on the IPv6 address {address} would not start after an upgrade to GlusterFS 11");
        findings.warn(SpecPath::of(["nodes", node.as_str()]), "ipv6-brick", message, use_name(node, address));
    }
}

fn use_name(node: &NodeName, address: Ipv6Addr) -> String {
    format!(
        "give the address a name: write `storage: {{name: {node}-storage, ip: \"{address}\"}}` and `hosts: managed`"
    )
}

/// The storage address of `node`, if that is an IPv6 address without a name, and the node gets its first brick.
fn address_of_first_brick(cx: &PlanContext<'_>, node: &NodeName) -> Option<Ipv6Addr> {
    let address = cx.spec.storage_of(node).parse().ok()?;
    let all = cx.spec.present_volumes().flat_map(|(_, volume)| &volume.bricks);
    let bricks: Vec<_> = all.filter(|brick| brick.node == *node).collect();
    let gluster = GlusterState::observed(cx);
    // Without `inet6`, glusterd cannot have served such a brick.
    let is_unprepared =
        cx.query(node, &glusterd::families()).known().is_some_and(|it| it.configured != Some(AddressFamily::Ipv6));
    let is_unused = |brick: &&Brick| match gluster.volumes.known() {
        Some(_) => !gluster.is_brick(brick),
        None => is_unprepared,
    };
    (!bricks.is_empty() && bricks.iter().all(is_unused)).then_some(address)
}

/// Whether the node has GlusterFS 11, or its distribution would install it.
pub(crate) fn has_version_11(facts: &NodeFacts) -> bool {
    match facts.packages.get(gluster::PACKAGE) {
        Some(version) => version.starts_with("11."),
        None => ["debian 13", "ubuntu 24.04"].contains(&facts.os.as_str()),
    }
}

/// Checks that `viewer` resolves each storage name to an address of the family that its glusterd will use.
pub(super) fn other_family(cx: &PlanContext<'_>, viewer: &NodeName) -> Option<Step> {
    let spec = cx.spec;
    if spec.hosts == Hosts::Managed || !packages::needs_gluster(spec) {
        return None;
    }
    let wants_ipv6 = has_ipv6_storage(&spec.nodes);
    let resolved = cx.query(viewer, &node::names(spec.nodes.keys().map(|node| spec.storage_of(node))));
    let addresses = resolved.known()?.get(spec.storage_of(viewer))?;
    let addresses: Vec<IpAddr> = addresses.iter().filter_map(|address| address.parse().ok()).collect();
    let ip = addresses.first().filter(|_| addresses.iter().all(|ip| is_ipv6(*ip) != wants_ipv6))?.to_canonical();
    // An administrator may have configured glusterd already.
    if !wants_ipv6 && cx.query(viewer, &glusterd::families()).known()?.configured == Some(AddressFamily::Ipv6) {
        return None;
    }
    let name = spec.storage_of(viewer);
    let because = format!("{name} resolves only to the {} address {ip}", family_name(ip));
    let (because, hint) = if wants_ipv6 {
        let hint =
            format!("give {name} an IPv6 address in DNS or in /etc/hosts, or write IPv4 addresses for all nodes");
        (because + ", but the storage network uses IPv6", hint)
    } else {
        let hint = format!("to use IPv6, write `storage: {{name: {name}, ip: \"{ip}\"}}` in `addresses` of {viewer}");
        (because + ", but GlusterFS uses IPv4 by default", hint)
    };
    Some(obstacle(viewer, WHAT, because, hint))
}
