//! What the dependencies of a service mean for "can fail over" in `status`.

use super::state;
use crate::model::Blocked;
use crate::observed::failover::takeover::{Gaps, Readiness, Takeover};
use crate::observed::pacemaker::PacemakerState;
use crate::tools::pacemaker::relations::DependencyGraph;

pub(super) fn check(takeover: &Takeover<'_>, gaps: &mut Gaps) {
    let Takeover { cx, pacemaker, name, service, to, .. } = *takeover;
    if let Some(Blocked { because, hint, .. }) = state::missing_mount(cx, pacemaker, name, to) {
        gaps.in_cluster.push(format!("{because}: {}", hint.unwrap_or_default()));
    }
    // Pacemaker would start the service there, but its clients may not reach it.
    gaps.in_cluster.extend(service.gateway.and_then(|address| state::lost_gateway(pacemaker, address, to)));
}

pub(super) fn limit(pacemaker: &PacemakerState, all: &mut Vec<Readiness<'_>>) {
    let graph = DependencyGraph::of(&pacemaker.cib);
    let pairs: Vec<_> = all.iter().map(|it| (it.service.as_str(), it.node)).collect();
    all.retain(|it| graph.leaders(it.service.as_str()).into_iter().all(|leader| pairs.contains(&(leader, it.node))));
    let is_possible = |it: &Readiness<'_>| it.gaps.in_cluster.is_empty() && it.gaps.on_node.is_empty();
    for index in 0..all.len() {
        let (name, node) = (all[index].service.as_str(), all[index].node);
        let shares_node = |other: &&str| pacemaker.state.owner(other) == pacemaker.state.owner(name);
        for other in graph.needed_by(name).into_iter().filter(shares_node) {
            let is_leader = graph.leaders(name).contains(&other);
            let ways = || all.iter().filter(|it| it.service.as_str() == other && (!is_leader || it.node == node));
            if !is_possible(&all[index]) {
                break;
            } else if !ways().any(is_possible) {
                all[index].awaits_upgrade = ways().any(|it| it.awaits_upgrade);
                all[index].gaps.in_cluster.push(format!("it needs service {other}, which cannot fail over"));
            } else if !ways().any(|it| is_possible(it) && it.gaps.unknown.is_empty()) {
                all[index].gaps.unknown.push(format!("it is not known whether service {other} can fail over"));
            }
        }
    }
}
