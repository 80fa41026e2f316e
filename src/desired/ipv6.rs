//! Whether the storage network uses IPv6, and the settings that volumes, mounts and floating addresses then get.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::sections::nodes::Node;
use crate::model::NodeName;

type Nodes = BTreeMap<NodeName, Node>;

pub const GLUSTERD_FILE: &str = "/etc/glusterfs/glusterd.vol";
pub(crate) const FAMILY_OPTION: &str = "transport.address-family";
pub(crate) const INET6: &str = "inet6";
pub(crate) const PREFERRED_LIFETIME: &str = "preferred_lft";

/// A new volume gets this option from glusterd, but `gluster volume reset` always sets it to `inet`.
pub(crate) fn volume_option(nodes: &Nodes) -> Option<(String, String)> {
    has_ipv6_storage(nodes).then(|| (FAMILY_OPTION.to_owned(), INET6.to_owned()))
}

/// Without this option, a client looks up only the IPv4 addresses of its backup servers. The local glusterd needs no
/// option, because it also accepts IPv4.
pub(crate) fn mount_option(nodes: &Nodes) -> Option<String> {
    has_ipv6_storage(nodes).then(|| format!("xlator-option={FAMILY_OPTION}={INET6}"))
}

/// Unlike a second IPv4 address, a second IPv6 address can become the source of the node's own connections. Those of
/// GlusterFS would break when the address moves. The kernel avoids an address whose preferred lifetime is over.
pub(crate) fn address_parameter(nodes: &Nodes, floating: IpAddr) -> Option<(String, String)> {
    (floating.is_ipv6() && has_ipv6_storage(nodes)).then(|| (PREFERRED_LIFETIME.to_owned(), "0".to_owned()))
}

/// The command with which a person prepares glusterd on a new machine, for the runbook.
pub(crate) fn manual_setup(nodes: &Nodes) -> Option<String> {
    has_ipv6_storage(nodes).then(|| format!("sed -i '/{FAMILY_OPTION} {INET6}/s/^#//' {GLUSTERD_FILE}"))
}

pub(crate) fn storage_ip(name: &NodeName, node: &Node) -> Option<IpAddr> {
    node.storage(name).parse().ok().or_else(|| node.addresses.storage.as_ref()?.ip)
}

/// Whether the storage network uses IPv6. The nodes cannot differ in this, so one address decides.
pub(crate) fn has_ipv6_storage(nodes: &BTreeMap<NodeName, Node>) -> bool {
    nodes.iter().any(|(name, node)| storage_ip(name, node).is_some_and(is_ipv6))
}

/// An address such as `::ffff:192.168.9.11` stands for an IPv4 address.
pub(crate) fn is_ipv6(ip: IpAddr) -> bool {
    ip.to_canonical().is_ipv6()
}

pub(crate) fn family_name(ip: IpAddr) -> &'static str {
    if is_ipv6(ip) { "IPv6" } else { "IPv4" }
}
