//! What keeps an application from starting on a node: the programs and the networks that the spec does not describe.

use std::collections::BTreeSet;

use super::claims::{self, ClaimKind, PortClaim};
use super::sockets;
use crate::desired::Resource;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::model::NodeName;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::{PlanContext, programs};
use crate::tools::node::network;
use crate::tools::node::programs::Listener;

/// Each obstacle on any node of the application, with its hint.
pub(crate) fn obstacles(cx: &PlanContext<'_>, entry: &ServiceResource<'_>) -> Vec<(String, String)> {
    let nodes = cx.spec.eligible_nodes(entry.service).into_iter();
    nodes.flat_map(|node| taken_port(cx, entry, node).into_iter().chain(taken_subnet(cx, entry, node))).collect()
}

/// `ports` has the same check for the ports.
pub(super) fn check_takeover(&Takeover { cx, name, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    let taken = programs::of_service(cx.spec, name).filter_map(|entry| taken_subnet(cx, &entry, to));
    gaps.on_node.extend(taken.map(|(message, hint)| format!("{message}: {hint}")));
}

fn taken_port(cx: &PlanContext<'_>, entry: &ServiceResource<'_>, node: &NodeName) -> Option<(String, String)> {
    let Resource::Compose(_) = entry.resource else { return None };
    let (needed, seen) = (claims::of_resource(cx.spec, entry), programs::on(cx, node));
    // `validate` compares the ports that the spec has. This run may be about to change them.
    let known = all_resources(cx.spec).filter(|it| it.path == entry.path || sockets::declared(it).is_some());
    let old_units = all_resources(cx.spec).filter_map(|it| Some(it.resource.short_form()?.old_unit() + ".service"));
    let known: BTreeSet<String> = known.map(|it| programs::owner(&it)).chain(old_units).collect();
    let is_other = |it: &&Listener| {
        it.owner.as_ref().is_none_or(|it| !known.contains(it)) && it.program.as_deref() != Some("aardvark-dns")
    };
    // The clients of these programs use the same addresses.
    let beside: BTreeSet<String> =
        programs::of_service(cx.spec, entry.service_name).map(|it| programs::owner(&it)).collect();
    seen.known()?.listeners.iter().filter(is_other).find_map(|rival| {
        let is_beside = rival.owner.as_ref().is_some_and(|it| beside.contains(it));
        let claim =
            needed.iter().find(|it| it.excludes(rival.socket) || (is_beside && it.socket.overlaps(rival.socket)))?;
        let who = rival.owner.as_deref().or(rival.program.as_deref()).unwrap_or("the kernel");
        let message =
            format!("{} needs {}, but {who} listens on {} on {node}", entry.id(), claim.describe(), rival.socket);
        Some((message, hint(claim, who)))
    })
}

fn hint(claim: &PortClaim, who: &str) -> String {
    match claim.kind {
        ClaimKind::NameServer => format!("let {who} listen only on the addresses that its clients use"),
        ClaimKind::Published => {
            format!("publish another port, or publish it on an `ip` of the service, or stop {who} for good")
        }
        ClaimKind::Forwarded => format!("publish another port, or stop {who} for good"),
        _ => format!(
            "remove `network_mode: host`, so that the port is on the `ip` of the service, or stop {who} for good"
        ),
    }
}

/// The bridge of a subnet would take the traffic of a network of the node.
fn taken_subnet(cx: &PlanContext<'_>, entry: &ServiceResource<'_>, node: &NodeName) -> Option<(String, String)> {
    let Resource::Compose(compose) = entry.resource else { return None };
    let networks = compose.application.0.containers.values().flat_map(|it| it.networks.values());
    let subnets: BTreeSet<&str> = networks.filter_map(|it| it.subnet.as_deref()).collect();
    subnets.into_iter().find_map(|subnet| {
        let around = network::interfaces_to(subnet.split('/').next()?.parse().ok()?);
        let found = [network::interfaces(subnet), around].map(|query| cx.query(node, &query));
        let interface = found.iter().filter_map(|it| it.known()).flatten().find(|it| !it.starts_with("podman"))?;
        Some((
            format!("the subnet {subnet} of {} overlaps the network of {interface} on {node}", entry.id()),
            "choose another subnet, or remove `ipam` and the fixed addresses".to_owned(),
        ))
    })
}
