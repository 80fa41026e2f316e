//! Checks the nodes: their ids and addresses.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::desired::{Hosts, Node, Spec, TransportSpec, packages};
use crate::model::{Findings, NodeName, SpecPath, canonical_host};
use crate::tools::gluster::names::is_valid_host;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let path = SpecPath::of(["nodes"]);
    if spec.nodes.is_empty() {
        findings.error(path.clone(), "no-nodes", "the spec has no nodes", "add each node by its name: `node01: {}`");
    }
    let mut ids: BTreeMap<u32, &NodeName> = BTreeMap::new();
    let mut taken: BTreeMap<String, &NodeName> = BTreeMap::new();
    for (name, node) in &spec.nodes {
        let path = path.at(name);
        check_id(name, node, &mut ids, &path, findings);
        let addresses = ConfiguredAddress::all(name, node, &path);
        for address in &addresses {
            let host = canonical_host(&address.text);
            match taken.get(&host) {
                Some(other) if *other != name => {
                    let message = format!("`{}` is already an address of {other}", address.text);
                    findings.error(
                        address.path.clone(),
                        "duplicate-address",
                        message,
                        "give each node its own address",
                    );
                }
                _ => drop(taken.insert(host, name)),
            }
            check_numbers(address, findings);
        }
        check_storage(spec, name, node, &path, findings);
        if spec.hosts == Hosts::Managed {
            check_hosts(name, node, &path, findings);
        }
    }
    check_similar_hosts(spec, &taken, findings);
}

/// Warns about an address that only looks like an IPv4 address. Resolvers read a number with a leading zero as octal.
fn check_numbers(address: &ConfiguredAddress, findings: &mut Findings) {
    let text = &address.text;
    if text.contains('.') && text.chars().all(|c| c.is_ascii_digit() || c == '.') && text.parse::<IpAddr>().is_err() {
        let hint = "write four numbers from 0 to 255, without leading zeros";
        findings.warn(address.path.clone(), "bad-address", format!("`{text}` is not a valid IPv4 address"), hint);
    }
}

/// Reports two nodes that Pacemaker cannot tell apart, or that are probably one machine. `hosts` has the node of each
/// address.
fn check_similar_hosts(spec: &Spec, hosts: &BTreeMap<String, &NodeName>, findings: &mut Findings) {
    let mut names: BTreeMap<String, &NodeName> = BTreeMap::new();
    for (name, node) in &spec.nodes {
        let path = SpecPath::of(["nodes"]).at(name);
        let (own, host) = (name.as_str().to_ascii_lowercase(), canonical_host(node.management(name)));
        // If the names are also the addresses, these have been reported already.
        if let Some(other) = names.insert(own, name).filter(|_| spec.has_manager() && hosts.get(&host) == Some(&name)) {
            let message = format!("Pacemaker ignores the case of names, so {name} and {other} are the same node");
            findings.error(path.clone(), "duplicate-node", message, "rename one of them");
        }
        let short = host.split_once('.').filter(|_| host.parse::<IpAddr>().is_err()).map(|(short, _)| short);
        if let Some((short, other)) = short.and_then(|short| hosts.get_key_value(short)).filter(|(_, it)| **it != name)
        {
            let message = format!("`{host}` and `{short}`, an address of {other}, are probably the same machine");
            let hint = "list each machine once; if they differ, write the full names of both";
            findings.warn(address_path(node, &path, "management"), "similar-address", message, hint);
        }
    }
}

fn check_id<'a>(
    name: &'a NodeName,
    node: &Node,
    ids: &mut BTreeMap<u32, &'a NodeName>,
    path: &SpecPath,
    findings: &mut Findings,
) {
    let Some(id) = node.id else { return };
    let path = path.at("id");
    if id == 0 {
        findings.error(path, "bad-value", "the id of a node must be at least 1", "number the nodes from 1");
    } else if let Some(other) = ids.insert(id, name) {
        findings.error(path, "duplicate-id", format!("{other} already has the id {id}"), "give each node its own id");
    }
}

/// A name or address of a node, and its position in the spec.
struct ConfiguredAddress {
    text: String,
    path: SpecPath,
}

impl ConfiguredAddress {
    /// All names and addresses of a node. Without a management address, this includes the node's name.
    fn all(name: &NodeName, node: &Node, path: &SpecPath) -> Vec<Self> {
        let addresses = path.at("addresses");
        let mut all =
            vec![Self { text: node.management(name).to_owned(), path: address_path(node, path, "management") }];
        for (key, at) in [("cluster", &node.addresses.cluster), ("storage", &node.addresses.storage)] {
            let Some(at) = at else { continue };
            all.push(Self { text: at.name.to_string(), path: addresses.at(key) });
            all.extend(at.ip.map(|ip| Self { text: ip.to_string(), path: addresses.at(key).at("ip") }));
        }
        all
    }
}

/// The position of an address in the spec. If the address is a default, it is the position of the value that the
/// default comes from, or of the node.
fn address_path(node: &Node, path: &SpecPath, key: &str) -> SpecPath {
    let addresses = path.at("addresses");
    match key {
        "storage" if node.addresses.storage.is_some() => addresses.at("storage"),
        _ if node.addresses.management.is_some() => addresses.at("management"),
        _ => path.clone(),
    }
}

/// Checks that other nodes can reach the storage address, and that `gluster` accepts it.
fn check_storage(spec: &Spec, name: &NodeName, node: &Node, path: &SpecPath, findings: &mut Findings) {
    let storage = node.storage(name);
    let ip = node.addresses.storage.as_ref().and_then(|at| at.ip).or_else(|| storage.parse().ok());
    let is_loopback = ip.is_some_and(|ip: IpAddr| ip.is_loopback() || ip.is_unspecified())
        || storage.split('.').next().is_some_and(|short| short.eq_ignore_ascii_case("localhost"));
    let (at, hint) = (
        address_path(node, path, "storage"),
        "write its address in the storage network: `addresses: {storage: 192.168.9.11}`",
    );
    let has_brick = || spec.present_volumes().any(|(_, volume)| volume.has_brick_on(name));
    if is_loopback && spec.nodes.len() > 1 && spec.transport != TransportSpec::Simulated {
        let message = format!("`{storage}` is a loopback address; other nodes cannot reach {name} there");
        findings.error(at, "loopback-address", message, hint);
    } else if storage.starts_with("0.") && has_brick() {
        let message = format!(
            "`gluster` refuses bricks on `{storage}`: it takes each host that starts with `0.` for a loopback address"
        );
        findings.error(at, "loopback-address", message, hint);
    } else if ["localhost", "127.0.0.1"].contains(&storage) && has_brick() {
        findings.warn(at, "loopback-address", format!("`gluster` refuses new bricks on `{storage}`"), hint);
    } else if !is_valid_host(storage) && spec.nodes.len() > 1 && packages::needs_gluster(spec) {
        let message = format!("`gluster peer probe` refuses the name `{storage}`, so {name} cannot join a pool by it");
        findings.warn(at, "bad-address", message, hint);
    }
}

/// Checks that the cluster and storage names of a node have the IP address that `hosts: managed` needs.
fn check_hosts(name: &NodeName, node: &Node, path: &SpecPath, findings: &mut Findings) {
    let addresses = path.at("addresses");
    let mut missing = |path: SpecPath, address: &str, key: &str| {
        findings.error(
            path,
            "hosts-need-ip",
            format!("`hosts: managed` cannot add `{address}` to /etc/hosts without its IP address"),
            format!("write `{key}: {{name: {address}, ip: 192.168.9.11}}` with the IP address of {name}"),
        );
    };
    if let Some(cluster) = &node.addresses.cluster
        && cluster.ip.is_none()
        && cluster.name.as_str().parse::<IpAddr>().is_err()
    {
        missing(addresses.at("cluster"), cluster.name.as_str(), "cluster");
    }
    let storage = node.storage(name);
    let has_ip = node.addresses.storage.as_ref().is_some_and(|at| at.ip.is_some());
    if !has_ip && storage.parse::<IpAddr>().is_err() {
        missing(address_path(node, path, "storage"), storage, "storage");
    }
}

/// Reports an error at `path` if the spec has no such `node`. The hint never suggests a node that is already `listed`.
pub(super) fn require<'a>(
    spec: &Spec,
    node: &NodeName,
    listed: impl IntoIterator<Item = &'a NodeName>,
    path: SpecPath,
    findings: &mut Findings,
) {
    if spec.nodes.contains_key(node) {
        return;
    }
    if spec.absent.nodes.contains(node) {
        let message = format!("{node} has `state: absent`, but still has a brick");
        let hint = "delete the brick here and lower `replica`, or write a brick of another node in its place";
        return findings.error(path, "unknown-node", message, hint);
    }
    let all = "add it to `nodes`, or write the name of an existing node";
    let listed = LazyCell::new(|| listed.into_iter().collect::<BTreeSet<&NodeName>>());
    let others = spec.nodes.keys().filter(|other| !listed.contains(other));
    let hint = findings.did_you_mean(node.as_str(), others.map(NodeName::as_str), all);
    findings.error(path, "unknown-node", format!("there is no node `{node}`"), hint);
}

/// The nodes by each of their names and addresses.
pub(crate) struct NodesByAddress<'a>(BTreeMap<String, &'a NodeName>);

impl<'a> NodesByAddress<'a> {
    pub(crate) fn of(spec: &'a Spec) -> Self {
        let mut nodes = BTreeMap::new();
        for (name, node) in &spec.nodes {
            let addresses = ConfiguredAddress::all(name, node, &SpecPath::of(["nodes"]).at(name));
            for host in addresses.iter().map(|address| address.text.as_str()).chain([name.as_str()]) {
                nodes.entry(canonical_host(host)).or_insert(name);
            }
        }
        Self(nodes)
    }

    /// The first node that has `address`, in any spelling.
    pub(crate) fn get(&self, address: &str) -> Option<&'a NodeName> {
        self.0.get(&canonical_host(address)).copied()
    }
}
