//! Finds IPv6 addresses that GlusterFS, Corosync or the agent `IPaddr2` cannot use.

use std::net::IpAddr;

use crate::desired::ipv6::{FAMILY_OPTION, INET6, family_name, has_ipv6_storage, is_ipv6};
use crate::desired::rules::services::all_resources;
use crate::desired::{Hosts, NetworkAddress, Node, Resource, Spec, corosync_conf, packages};
use crate::model::{Findings, NodeName, SpecPath};
use crate::tools::mount::BACKUP_SERVERS;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let storage = network(spec, "storage");
    let has_two_links = spec.nodes.keys().any(|node| corosync_conf::links(spec, node).len() > 1);
    if packages::needs_gluster(spec) {
        check_network(&storage, "a GlusterFS pool", findings);
        check_endings(spec, &storage, findings);
    } else if spec.has_manager() && has_two_links {
        check_network(&storage, "a link of Corosync", findings);
    }
    let cluster = network(spec, "cluster");
    if spec.has_manager() && (cluster != storage || !packages::needs_gluster(spec)) {
        check_network(&cluster, "a link of Corosync", findings);
    }
    check_volume_options(spec, findings);
    check_backup_servers(spec, findings);
    check_floating_addresses(spec, findings);
}

/// The IP address of a node in one network, and its position in the spec.
#[derive(PartialEq)]
struct NodeIp<'a> {
    node: &'a NodeName,
    ip: IpAddr,
    path: SpecPath,
}

/// The addresses that the nodes will use in the network `key`. Without `hosts: managed`, a name may have others than its
/// `ip`.
fn network<'a>(spec: &'a Spec, key: &str) -> Vec<NodeIp<'a>> {
    let of_node = |(node, settings): (&'a NodeName, &'a Node)| {
        let addresses = &settings.addresses;
        let path = SpecPath::of(["nodes", node.as_str(), "addresses"]);
        let defaults = [("cluster", &addresses.cluster), ("storage", &addresses.storage)];
        let written =
            defaults.into_iter().skip_while(|(name, _)| *name != key).find_map(|(k, at)| Some((k, at.as_ref()?)));
        let (ip, path) = match written {
            Some((key, NetworkAddress { name, ip })) => {
                (name.as_str().parse().ok().or(ip.filter(|_| spec.hosts == Hosts::Managed))?, path.at(key))
            }
            None => (addresses.management.as_ref()?.as_str().parse().ok()?, path.at("management")),
        };
        Some(NodeIp { node, ip, path })
    };
    spec.nodes.iter().filter_map(of_node).collect()
}

fn check_network(all: &[NodeIp<'_>], user: &str, findings: &mut Findings) {
    let Some(first) = all.first() else { return };
    for NodeIp { node, ip, path } in all {
        if is_ipv6(*ip) != is_ipv6(first.ip) {
            let (own, other) = (family_name(*ip), family_name(first.ip));
            let message = format!(
                "{node} has an {own} address and {} an {other} address, but {user} needs one family",
                first.node
            );
            let hint = format!("write an {other} address for {node}, or an {own} address for every node");
            findings.error(path.clone(), "mixed-families", message, hint);
        } else if is_link_local(*ip) {
            let message = format!("`{ip}` is a link-local address, which {user} cannot use");
            let hint = "write a unique local or a global address, such as `fd00:9::11`";
            findings.error(path.clone(), "link-local-address", message, hint);
        }
    }
}

fn is_link_local(ip: IpAddr) -> bool {
    matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local())
}

/// `gluster` accepts neither a final colon nor dots in an IPv6 address (`valid_ipv6_address`).
fn check_endings(spec: &Spec, storage: &[NodeIp<'_>], findings: &mut Findings) {
    for NodeIp { node, ip, path } in storage {
        let text = spec.storage_of(node);
        let accepted = match ip.to_canonical() {
            _ if !text.contains(':') => continue,
            _ if text.ends_with(':') => format!("{text}0"),
            ip if text.contains('.') || ip.is_ipv4() => ip.to_string(),
            _ => continue,
        };
        let message = format!("`gluster` refuses an address that is written as `{text}`");
        findings.error(path.clone(), "bad-address", message, format!("write `{accepted}`"));
    }
}

fn check_volume_options(spec: &Spec, findings: &mut Findings) {
    for (name, volume) in spec.present_volumes().filter(|_| has_ipv6_storage(&spec.nodes)) {
        if let Some(family) = volume.options.get(FAMILY_OPTION).filter(|family| *family != INET6) {
            let path = SpecPath::of(["volumes", name.as_str(), "options", FAMILY_OPTION]);
            let message = format!("with `{family}`, the bricks would not listen on the IPv6 storage addresses");
            findings.error(path, "mixed-families", message, "remove the option; bricklayer sets it to `inet6`");
        }
    }
}

/// `mount.glusterfs` splits the list at each colon outside of brackets.
fn check_backup_servers(spec: &Spec, findings: &mut Findings) {
    let is_cut_up =
        |list: &str| !list.contains('[') && (list.contains("::") || list.parse::<IpAddr>().is_ok_and(is_ipv6));
    for (name, mount) in &spec.mounts {
        if mount.options.iter().filter_map(|option| option.strip_prefix(BACKUP_SERVERS)).any(is_cut_up) {
            let path = SpecPath::of(["mounts", name.as_str(), "options"]);
            let message = "the mount would take each part of an IPv6 address for a backup server";
            let hint = format!("write each address in brackets: `\"{BACKUP_SERVERS}[fd00:9::11]:[fd00:9::12]\"`");
            findings.warn(path, "bad-address", message, hint);
        }
    }
}

fn check_floating_addresses(spec: &Spec, findings: &mut Findings) {
    for entry in all_resources(spec) {
        if let Resource::Ip(ip) = entry.resource
            && is_link_local(ip.address.address)
            && ip.interface.is_none()
        {
            let message = format!("`{}` is a link-local address, which fits every interface", ip.address.address);
            findings.error(entry.path.at("address"), "link-local-address", message, "add `interface: eth0`");
        }
    }
}
