//! Whether the firewall of a standby admits the clients of a service.
//!
//! The standby does not have the service's address, so the active node connects to its own one in that network. A
//! firewall may admit only the service's address, or only its clients. So a blocked port counts only if the same test
//! passes in the other direction.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use super::{PROGRAM, rehearses};
use crate::desired::resources::ip::Cidr;
use crate::desired::{Exception, Ip, Resource, Service, Spec};
use crate::features::neighbours::sockets;
use crate::model::{Command, NodeName, Output, Program, Query, ServiceName};
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::{PlanContext, programs};
use crate::tools::node::network;
use crate::tools::succeeded;

fn blocked(targets: &BTreeSet<SocketAddr>) -> Query<BTreeSet<SocketAddr>> {
    let read =
        |output: &Output| succeeded(output, "the agent").map(|()| output.stdout.lines().flat_map(str::parse).collect());
    let args = ["reach".to_owned()].into_iter().chain(targets.iter().map(ToString::to_string));
    Query { command: Command::reads(Program::Tool(PROGRAM), args), read }
}

fn addresses(service: &Service) -> impl Iterator<Item = &Ip> {
    service.resources.iter().filter_map(|it| if let Resource::Ip(ip) = it { Some(ip) } else { None })
}

/// The ports of containers are forwarded, and so pass other rules.
fn ports(spec: &Spec, service: &ServiceName, address: IpAddr) -> Vec<u16> {
    let is_forwarded = |it: &Resource| matches!(it, Resource::Compose(_));
    let entries = programs::of_service(spec, service).filter(|it| !is_forwarded(it.resource));
    let of_entry = |entry| match sockets::declared(&entry) {
        Some(all) => all.into_iter().filter(|(it, _)| !it.is_udp && it.is_on(address)).map(|it| it.0.port).collect(),
        None => Vec::from_iter(entry.resource.settings().health_check(service).and_then(|it| it.port())),
    };
    entries.flat_map(of_entry).collect()
}

/// The ports of the service, on the addresses that `node` has in its networks.
fn targets(cx: &PlanContext<'_>, name: &ServiceName, node: &NodeName) -> Vec<SocketAddr> {
    let is_floating =
        |address: IpAddr| cx.spec.services.values().flat_map(addresses).any(|it| it.address.address == address);
    let mut all = Vec::new();
    for ip in addresses(&cx.spec.services[name]) {
        let ports = ports(cx.spec, name, ip.address.address);
        if ports.is_empty() {
            continue;
        }
        // Without a prefix length, the usual size of a network finds them in most cases.
        let Cidr { address, prefix } = ip.address;
        let network = format!("{address}/{}", prefix.unwrap_or(if address.is_ipv4() { 24 } else { 64 }));
        let own = cx.query(node, &network::addresses(&network));
        let own = own.known().and_then(|all| all.iter().copied().find(|it| !is_floating(*it)));
        all.extend(own.into_iter().flat_map(|own| ports.iter().map(move |port| SocketAddr::new(own, *port))));
    }
    all
}

pub(super) fn check(&Takeover { cx, name, from, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    if cx.spec.exceptions.contains_key(&Exception::ClosedPort) || !rehearses(cx, from) {
        return;
    }
    let own = targets(cx, name, to);
    if own.is_empty() {
        return;
    }
    // All services share this query.
    let services = cx.spec.present_services().filter(|(_, it)| cx.spec.eligible_nodes(it).contains(&to));
    let forth = cx.query(from, &blocked(&services.flat_map(|(name, _)| targets(cx, name, to)).collect()));
    let Some(closed) = gaps.need(&forth).and_then(|all| own.iter().find(|it| all.contains(it))) else { return };
    let back: BTreeSet<_> = targets(cx, name, from).into_iter().filter(|it| it.port() == closed.port()).collect();
    if !back.is_empty() && gaps.need(&cx.query(to, &blocked(&back))).is_some_and(BTreeSet::is_empty) {
        let port = closed.port();
        gaps.on_node.push(format!("{from} cannot reach {closed}, so clients may not either: open {port}/tcp on {to}"));
    }
}
