//! Limits the numbers with which the time and memory of the other rules and of a plan grow faster than the spec.

use std::collections::BTreeSet;

use crate::desired::Spec;
use crate::model::{Findings, SpecPath};

/// Each node reports all others.
const MAX_NODES: usize = 2_000;
/// Each service has a constraint for each node, and each mount has a unit on each of its nodes.
const MAX_PLACEMENTS: usize = 100_000;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let nodes = spec.nodes.len();
    let of_mounts: usize = spec.mounts.values().map(|mount| mount.nodes.as_ref().map_or(nodes, BTreeSet::len)).sum();
    let placements = of_mounts + nodes * spec.services.len();
    let message = if nodes > MAX_NODES {
        format!("the cluster has {nodes} nodes, and the limit is {MAX_NODES}")
    } else if placements > MAX_PLACEMENTS {
        format!("there are {placements} pairs of a node and a service or mount, and the limit is {MAX_PLACEMENTS}")
    } else {
        return;
    };
    findings.error(SpecPath::of(["nodes"]), "too-large", message, "split it into several clusters");
}

#[cfg(test)]
mod tests {
    use crate::spec;

    fn errors(nodes: usize, services: usize) -> Vec<String> {
        let nodes: Vec<String> = (1..=nodes).map(|n| format!("n{n}: {{id: {n}}}")).collect();
        let services: Vec<String> = (0..services).map(|n| format!("s{n}: {{resources: [systemd: u{n}]}}")).collect();
        let head = "apiVersion: bricklayer/v1\ncluster: c\ntransport: simulated";
        let text = format!("{head}\nnodes: {{{}}}\nservices: {{{}}}", nodes.join(", "), services.join(", "));
        let findings = spec::from_bytes("t", text.into()).findings.into_iter().map(|located| located.finding);
        findings.filter(|finding| finding.code != "nothing-to-do").map(|finding| finding.message).collect()
    }

    #[test]
    fn a_spec_beyond_the_limits_gets_one_error_and_no_other_rule_runs() {
        assert_eq!(errors(2_000, 0), [""; 0]);
        assert_eq!(errors(2_001, 1), ["the cluster has 2001 nodes, and the limit is 2000"]);
        let pairs = "there are 101000 pairs of a node and a service or mount, and the limit is 100000";
        assert_eq!(errors(1_000, 101), [pairs]);
    }
}
