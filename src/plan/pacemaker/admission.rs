//! Waits until Pacemaker has a DC, and has accepted the nodes that are joining.

use super::context::{RunningCluster, wait_for_election};
use crate::desired::{conditions, subjects};
use crate::model::{NodeName, Verb};
use crate::observed::corosync::CorosyncState;
use crate::observed::systemd_units::PACEMAKER;
use crate::plan::planner::Assessment;
use crate::tools::corosync::Cmap;

pub(super) fn assess(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let (spec, pacemaker) = (cluster.cx.spec, cluster.pacemaker);
    let wait_for = |subject, node| {
        let summary = format!("Pacemaker to accept {node} as a member (see `journalctl -u pacemaker` there)");
        cluster.wait(&subject, Verb::Admit, summary)
    };
    let is_new = |node: &&NodeName| pacemaker.state.member(node.as_str()).is_none() && can_join(cluster, node);
    if !pacemaker.has_dc_with_quorum() {
        // Without quorum there is no election.
        let wait = wait_for_election(spec).polling(pacemaker.state_query());
        found.add_step(wait.requires(conditions::member_joined(spec, &pacemaker.node)));
    } else if let Some(node) = spec.nodes.keys().find(is_new) {
        // The DC is about to add the node to the CIB. Like an election, that outdates each change that is planned now.
        found.add_step(wait_for(subjects::cluster(spec), node).provides(conditions::has_dc(spec)));
    } else {
        found.met(conditions::has_dc(spec));
    }
    // Such a node cannot run services yet. It stays offline if a daemon of Pacemaker has ended while the unit runs.
    let is_joining = |node: &&NodeName| {
        pacemaker.state.member(node.as_str()).is_some_and(|it| it.pending || (!it.online && can_join(cluster, node)))
    };
    for node in spec.nodes.keys().filter(is_joining) {
        found.add_step(wait_for(subjects::member(spec, node), node));
    }
}

/// Only a node that needs nothing else to join counts, so the wait never depends on a heal or a firewall. Pacemaker
/// takes the name from Corosync, so it never learns one that only the spec has.
fn can_join(RunningCluster { cx, pacemaker }: &RunningCluster<'_>, node: &NodeName) -> bool {
    CorosyncState::observed(cx).is_some_and(|corosync| {
        let is_member = |cmap: &Cmap| cmap.id_of(node.as_str()).is_some_and(|id| cmap.members.contains(&id));
        corosync.nodes[node].unit(PACEMAKER).active()
            && corosync.nodes[&pacemaker.node].cmap.known().is_some_and(is_member)
    })
}
