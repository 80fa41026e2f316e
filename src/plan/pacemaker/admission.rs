//! Waits until Pacemaker has a DC, and has accepted the nodes that are joining.

use super::context::{RunningCluster, wait_for_election};
use crate::desired::{conditions, subjects};
use crate::model::{NodeName, Verb};
use crate::observed::corosync::CorosyncState;
use crate::observed::systemd_units::PACEMAKER;
use crate::plan::planner::Assessment;

pub(super) fn assess(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let (spec, pacemaker) = (cluster.cx.spec, cluster.pacemaker);
    let wait_for = |node: &NodeName| {
        cluster.wait(&subjects::member(spec, node), Verb::Admit, format!("Pacemaker to accept {node} as a member"))
    };
    if !pacemaker.has_dc_with_quorum() {
        // Without quorum there is no election.
        let wait = wait_for_election(spec).polling(pacemaker.state_query());
        found.add_step(wait.requires(conditions::member_joined(spec, &pacemaker.node)));
    } else if let Some(node) = spec.nodes.keys().find(|node| joins_first_time(cluster, node)) {
        // The DC is about to add the node to the CIB. Like an election, that outdates each change that is planned now.
        found.add_step(wait_for(node).provides(conditions::has_dc(spec)));
    } else {
        found.met(conditions::has_dc(spec));
    }
    // Such a node cannot run services yet.
    let is_pending = |node: &&NodeName| pacemaker.state.member(node.as_str()).is_some_and(|member| member.pending);
    spec.nodes.keys().filter(is_pending).for_each(|node| found.add_step(wait_for(node)));
}

/// Only a node that needs nothing else to join counts, so no wait depends on a heal or a firewall. In an adopted
/// cluster, Pacemaker may know a node by another name.
fn joins_first_time(RunningCluster { cx, pacemaker }: &RunningCluster<'_>, node: &NodeName) -> bool {
    pacemaker.state.member(node.as_str()).is_none()
        && CorosyncState::observed(cx).is_some_and(|corosync| {
            let (new, reporting) = (&corosync.nodes[node], &corosync.nodes[&pacemaker.node]);
            let is_seen = reporting.cmap.known().is_some_and(|cmap| cmap.members.contains(&new.id));
            new.is_ours() && new.unit(PACEMAKER).active() && is_seen
        })
}
