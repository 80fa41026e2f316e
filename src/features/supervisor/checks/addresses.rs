//! Connects to each database, container and checked program as a client would: from another node, to its address.
//!
//! A failure is only reported. Its cause is usually a firewall or a setting, which no restart cures. The supervisor does
//! not repeat this probe, because MariaDB logs each empty connection.

use std::net::{IpAddr, SocketAddr};

use super::state::{self, ProbeResult};
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Exception, Resource};
use crate::features::neighbours::sockets;
use crate::features::supervisor::files::PROGRAM;
use crate::model::{Fault, Next, NodeName, Observed, Problem, ServiceName};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, programs};
use crate::tools::node;
use crate::tools::node::programs::{RunningPrograms, Socket};

#[derive(Default)]
pub(super) struct AddressReport {
    /// By the id of the resource.
    pub(super) problems: Vec<(String, Problem)>,
    pub(super) notices: Vec<String>,
}

pub(super) fn observe(cx: &PlanContext<'_>) -> AddressReport {
    let mut report = AddressReport::default();
    // Without Pacemaker, the search for a member would ask one node after the other.
    let Some(Observed::Known(pacemaker)) = cx.spec.has_manager().then(|| PacemakerState::observed(cx)) else {
        return report;
    };
    let mut probes = Vec::new();
    for (name, node, seen) in programs::of_running_services(cx, &pacemaker) {
        let Some(seen) = seen.known() else { continue };
        for resource in &cx.spec.services[name].resources {
            let Resource::Ip(ip) = resource else { continue };
            let address = ip.address.address;
            for entry in programs::of_service(cx.spec, name) {
                let targets: Vec<_> =
                    ports(&entry, seen, address).iter().map(|it| SocketAddr::new(address, *it)).collect();
                if !targets.is_empty() {
                    probes.push(Probe { client: client(cx, &entry, node), entry, node, targets });
                }
            }
            report.notices.extend(unused(cx, name, seen, address));
        }
    }
    for it in &probes {
        probe(cx, it, &probes, &mut report);
    }
    report
}

struct Probe<'a> {
    entry: ServiceResource<'a>,
    /// It runs the service.
    node: &'a NodeName,
    client: Option<&'a NodeName>,
    targets: Vec<SocketAddr>,
}

fn can_probe(cx: &PlanContext<'_>, node: &NodeName) -> bool {
    cx.query(node, &node::text_of(PROGRAM.path)).known().is_some_and(|it| it.as_deref() == Some(PROGRAM.text))
}

fn client<'a>(cx: &PlanContext<'a>, entry: &ServiceResource<'a>, node: &NodeName) -> Option<&'a NodeName> {
    let has_firewall = cx.spec.exceptions.contains_key(&Exception::ClosedPort);
    cx.spec.eligible_nodes(entry.service).into_iter().find(|it| *it != node && !has_firewall && can_probe(cx, it))
}

/// The TCP ports of a resource on `address`. Shares and the proxy have checks of their own.
fn ports(entry: &ServiceResource<'_>, seen: &RunningPrograms, address: IpAddr) -> Vec<u16> {
    let sockets: Vec<Socket> = match sockets::declared(entry) {
        _ if matches!(entry.resource, Resource::Samba(_) | Resource::Nfs(_) | Resource::Proxy(_)) => Vec::new(),
        Some(declared) => declared.into_iter().map(|(socket, _)| socket).collect(),
        None => {
            let port = entry.resource.settings().health_check(entry.service_name).and_then(|it| it.port());
            listening(entry, seen).filter(|it| Some(it.port) == port).collect()
        }
    };
    let mut ports: Vec<u16> = sockets.iter().filter(|it| !it.is_udp && it.is_on(address)).map(|it| it.port).collect();
    ports.dedup();
    ports
}

fn listening(entry: &ServiceResource<'_>, seen: &RunningPrograms) -> impl Iterator<Item = Socket> {
    let owner = Some(programs::owner(entry));
    seen.listeners.iter().filter(move |it| it.owner == owner).map(|it| it.socket)
}

/// One port that answers is enough: an image can publish more ports than its configuration uses.
fn probe(cx: &PlanContext<'_>, own: &Probe<'_>, all: &[Probe<'_>], report: &mut AddressReport) {
    let (Probe { entry, targets, .. }, node, client) = (own, own.node, own.client);
    let target = targets[0];
    let failure = |from: &NodeName| {
        // All probes of a client share one query.
        let together = all.iter().filter(|it| it.client == Some(from)).map(|it| &it.targets[..]);
        let together: Vec<_> = if client == Some(from) { together.collect() } else { vec![targets] };
        state::connect(cx, from, &together, targets).known().map(|result| match result {
            ProbeResult::Passed => None,
            ProbeResult::Failed(reason) | ProbeResult::Overdue(reason) => Some(reason.clone()),
        })
    };
    let from_client = match client.map(failure) {
        Some(None | Some(None)) => return,
        Some(Some(reason)) => reason,
        None => None,
    };
    let (name, id) = (entry.service_name, entry.id());
    match (Some(node).filter(|it| can_probe(cx, it)).and_then(failure), client.zip(from_client)) {
        (Some(Some(reason)), _) => {
            let restart = cx.suggest(Next::Restart(name));
            let hint = format!("check the firewall of {node} and the port of {id}, then run {restart}");
            let text = format!("service {name} does not answer on {target}: {reason}; {hint}");
            report.problems.push((id, Fault::Outage { service: name.to_string() }.because(text)));
        }
        // A firewall may admit only the clients, which no node can check.
        (Some(None), Some((client, reason))) => report.notices.push(format!(
            "{client} cannot reach service {name} on {target} ({reason}), so clients may not either: check the \
             firewall of {node}"
        )),
        _ => {}
    }
}

/// A notice if the programs of a service listen, but none on its address. A check of `localhost` passes then.
fn unused(cx: &PlanContext<'_>, name: &ServiceName, seen: &RunningPrograms, address: IpAddr) -> Option<String> {
    let mut first = None;
    let beside = cx.spec.present_services().filter(|(other, it)| *other == name || it.with.as_ref() == Some(name));
    for entry in beside.flat_map(|(other, _)| programs::of_service(cx.spec, other)) {
        // The sockets of an agent or of a socket unit can have another owner.
        let is_traceable = programs::owner(&entry).ends_with(".service") || sockets::declared(&entry).is_some();
        let declared = sockets::declared(&entry).into_iter().flatten().map(|(socket, _)| socket);
        if !is_traceable || listening(&entry, seen).chain(declared).any(|it| it.is_on(address)) {
            return None;
        }
        first = first.or_else(|| Some((entry.id(), listening(&entry, seen).find(|it| !it.is_udp)?)));
    }
    let (id, socket) = first?;
    let addresses = cx.spec.services[name].resources.iter().filter(|it| matches!(it, Resource::Ip(_)));
    (addresses.count() == 1)
        .then(|| format!("service {name} answers no client on {address}: {id} listens only on {socket}"))
}
