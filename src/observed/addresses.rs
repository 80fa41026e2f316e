//! The IP addresses behind host names, and whether the nodes have them.

use std::net::IpAddr;

use super::PlanContext;
use crate::desired::Hosts;
use crate::model::{Blocked, Cause, NodeName};
use crate::tools::node::{self, network};

pub(crate) fn is_same_address(cx: &PlanContext<'_>, viewer: &NodeName, one: &str, other: &str) -> bool {
    let resolved = || cx.query(viewer, &node::names([one, other]));
    one == other || resolved().known().is_some_and(|all| all.get(one) == all.get(other))
}

/// The addresses of `host` on `viewer`, without those of the loopback interface. `None` if they are unknown.
pub(crate) fn current_ips(cx: &PlanContext<'_>, viewer: &NodeName, host: &str) -> Option<Vec<IpAddr>> {
    let resolved = cx.query(viewer, &node::names([host]));
    let ips = resolved.known()?.get(host)?.iter().filter_map(|ip| ip.parse::<IpAddr>().ok());
    Some(ips.filter(|ip| !ip.is_loopback()).collect())
}

/// The names that bricklayer writes to `/etc/hosts`, each with its address.
pub(crate) fn managed_names<'a>(cx: &PlanContext<'a>) -> impl Iterator<Item = (&'a str, IpAddr)> + use<'a> {
    let spec = cx.spec;
    let nodes = spec.nodes.values().filter(move |_| spec.hosts == Hosts::Managed);
    let listed = nodes.flat_map(|node| [&node.addresses.cluster, &node.addresses.storage]).flatten();
    listed.filter_map(|it| Some((it.name.as_str(), it.ip?)))
}

/// Like [`current_ips`], once `/etc/hosts` has the names of the spec.
pub(crate) fn desired_ips(cx: &PlanContext<'_>, viewer: &NodeName, host: &str) -> Option<Vec<IpAddr>> {
    let managed = managed_names(cx).find(|(name, _)| *name == host);
    managed.map(|(_, ip)| vec![ip]).or_else(|| current_ips(cx, viewer, host))
}

/// `None` if that is unknown.
pub(crate) fn has_ip(cx: &PlanContext<'_>, node: &NodeName, ip: IpAddr) -> Option<bool> {
    let own = cx.query(node, &network::interfaces(&format!("{ip}/{}", if ip.is_ipv4() { 32 } else { 128 })));
    Some(!own.known()?.is_empty())
}

/// Why `viewer` cannot use `host` as an address of `owner`.
pub(crate) fn missing_address(
    cx: &PlanContext<'_>,
    viewer: &NodeName,
    owner: &NodeName,
    host: &str,
) -> Option<Blocked> {
    let Some(ip) = desired_ips(cx, viewer, host)?.first().copied() else {
        let because = format!("{viewer} does not resolve {host} to an address of its network");
        return Some(Blocked::new(Cause::Refused, because, "add the name to the DNS or to /etc/hosts on all nodes"));
    };
    let hint = "add it to the node, also for the next boot; keep the old address while the cluster runs with it";
    let because = format!("{owner} does not have the address {ip}");
    (!has_ip(cx, owner, ip)?).then(|| Blocked::new(Cause::Refused, because, hint))
}
