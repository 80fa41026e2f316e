//! Checks the nodes of failover domains and their priorities.

use std::collections::BTreeMap;

use super::nodes;
use crate::desired::{FailoverDomain, Spec};
use crate::model::{Findings, NodeName, SpecPath};

/// The highest (least preferred) priority number of a node in a failover domain, as in rgmanager.
const WORST_PRIORITY: u32 = 100;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, domain) in &spec.failover_domains {
        let path = SpecPath::of(["failoverDomains"]).at(name);
        let nodes = path.at("nodes");
        if domain.nodes.is_empty() {
            let message = if domain.restricted {
                "the failover domain has no nodes, and its services may not run on other nodes"
            } else {
                "the failover domain has no nodes"
            };
            findings.error(
                nodes.clone(),
                "empty-domain",
                message,
                "list each node with its priority: `nodes: {node01: 1}`",
            );
        }
        for (node, &priority) in &domain.nodes {
            nodes::require(spec, node, domain.nodes.keys(), nodes.at(node), findings);
            if !(1..=WORST_PRIORITY).contains(&priority) {
                let message =
                    format!("{node} has priority {priority}, but priorities range from 1 (best) to {WORST_PRIORITY}");
                findings.error(
                    nodes.at(node),
                    "priority-range",
                    message,
                    format!("write a priority from 1 to {WORST_PRIORITY}"),
                );
            }
        }
        if domain.ordered {
            check_equal_priorities(domain, &nodes, findings);
        } else if domain.failback {
            let message = "`failback` has no effect, because without `ordered` all nodes are equal";
            findings.warn(
                path.at("failback"),
                "failback-unordered",
                message,
                "write `ordered: true`, or remove `failback`",
            );
        }
    }
}

fn check_equal_priorities(domain: &FailoverDomain, path: &SpecPath, findings: &mut Findings) {
    let mut taken: BTreeMap<u32, &NodeName> = BTreeMap::new();
    for (node, &priority) in &domain.nodes {
        if let Some(other) = taken.insert(priority, node) {
            let message = format!("{other} and {node} both have priority {priority}, so neither is preferred");
            findings.warn(
                path.at(node),
                "equal-priorities",
                message,
                "give each node its own priority, or remove `ordered`",
            );
        }
    }
}
