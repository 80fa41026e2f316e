//! The IP addresses of nodes, as far as the spec has them: as addresses, or as the `ip` of a name.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::desired::sections::nodes::Node;
use crate::model::NodeName;

pub(super) fn storage_ip(name: &NodeName, node: &Node) -> Option<IpAddr> {
    node.storage(name).parse().ok().or_else(|| node.addresses.storage.as_ref()?.ip)
}

/// Whether the storage network uses IPv6. The nodes cannot differ in this, so one address decides.
pub(crate) fn has_ipv6_storage(nodes: &BTreeMap<NodeName, Node>) -> bool {
    nodes.iter().any(|(name, node)| storage_ip(name, node).is_some_and(is_ipv6))
}

/// An address such as `::ffff:192.168.9.11` stands for an IPv4 address.
pub(super) fn is_ipv6(ip: IpAddr) -> bool {
    ip.to_canonical().is_ipv6()
}

pub(super) fn family_name(ip: IpAddr) -> &'static str {
    if is_ipv6(ip) { "IPv6" } else { "IPv4" }
}
