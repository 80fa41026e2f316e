//! Finds a firewall that keeps clients from containers, or containers from their name server.
//!
//! The program on the nodes adds its rules to iptables, and so works with ufw. But in nftables, no table can accept what
//! another one drops.

use std::collections::BTreeSet;

use super::mappings;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Exception, Resource};
use crate::model::{Command, Findings, NodeName, Output, Program, Query, Script, ServiceName, script};
use crate::observed::PlanContext;
use crate::tools::{rows, succeeded};

const QUERY: Script = script!("query-forwarding", "query-forwarding.sh");

/// A chain that drops the packets of containers.
struct ClosedChain {
    is_forward: bool,
    /// With its family and its table.
    name: String,
}

fn query() -> Query<Vec<ClosedChain>> {
    let read = |output: &Output| {
        succeeded(output, "nft")?;
        let chain = |[hook, name]: [&str; 2]| ClosedChain { is_forward: hook == "forward", name: name.to_owned() };
        Ok(rows(&output.stdout)?.into_iter().map(chain).collect())
    };
    Query { command: Command::reads(Program::Script(QUERY), [""; 0]), read }
}

/// What the firewall of `node` breaks for a resource, and how to open it.
fn obstacles(cx: &PlanContext<'_>, entry: &ServiceResource<'_>, node: &NodeName) -> Vec<(String, String)> {
    let Resource::Compose(compose) = entry.resource else { return Vec::new() };
    let all = || compose.application.0.containers.values();
    let (is_bridged, has_names) = (all().any(|it| it.network_mode.is_none()), all().any(|it| !it.networks.is_empty()));
    if !is_bridged || cx.spec.exceptions.contains_key(&Exception::ClosedPort) {
        return Vec::new();
    }
    let describe = |ClosedChain { is_forward, name }: &ClosedChain| {
        let (effect, rules) = if *is_forward {
            (
                "the traffic",
                &["ct status dnat accept", "ip saddr 10.88.0.0/16 accept", "ct state established,related accept"][..],
            )
        } else {
            ("the name lookups", &["ip saddr 10.88.0.0/16 udp dport 53 accept"][..])
        };
        let commands: Vec<String> = rules.iter().map(|rule| format!("insert rule {name} {rule}")).collect();
        (
            format!("the firewall of {node} drops {effect} of the containers of service {}", entry.service_name),
            format!("run `nft '{}'` on {node}, and add the same to /etc/nftables.conf", commands.join("; ")),
        )
    };
    let chains = cx.query(node, &query());
    chains.known().into_iter().flatten().filter(|it| it.is_forward || has_names).map(describe).collect()
}

pub(super) fn warn(cx: &PlanContext<'_>, findings: &mut Findings) {
    let mut seen = BTreeSet::new();
    for entry in mappings::with_containers(cx.spec) {
        let all = cx.spec.eligible_nodes(entry.service).into_iter().flat_map(|node| obstacles(cx, &entry, node));
        for (message, hint) in all.filter(|(_, hint)| seen.insert(hint.clone())) {
            findings.warn(entry.path.clone(), "closed-port", message, hint);
        }
    }
}

/// The same as sentences, for all containers of `service`.
pub(super) fn closed(cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> BTreeSet<String> {
    let own = mappings::with_containers(cx.spec).filter(|it| it.service_name == service);
    own.flat_map(|entry| obstacles(cx, &entry, node)).map(|(message, hint)| format!("{message}: {hint}")).collect()
}
