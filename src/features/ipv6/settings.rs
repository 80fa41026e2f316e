//! The settings that volumes, mounts and floating addresses get if the storage network uses IPv6.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::addresses::has_ipv6_storage;
use crate::desired::sections::nodes::Node;
use crate::model::NodeName;

type Nodes = BTreeMap<NodeName, Node>;

pub(super) const FAMILY_OPTION: &str = "transport.address-family";
pub(super) const INET6: &str = "inet6";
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
    let file = super::glusterd::FILE;
    has_ipv6_storage(nodes).then(|| format!("sed -i '/{FAMILY_OPTION} {INET6}/s/^#//' {file}"))
}
