//! Plans Corosync and Pacemaker on all nodes, as members of one cluster.
//!
//! Every node gets the same `corosync.conf` and key. If the spec has no section for the cluster, both programs are left
//! alone.

mod adopted;
pub(crate) mod conditions;
mod files;
mod join;
mod links;
mod members;
mod quorum_device;
mod reload;
pub(crate) mod rotation;
#[cfg(test)]
mod tests;

use super::planner::{Assessment, Planner};
use crate::model::{Condition, NodeName};
use crate::observed::PlanContext;
use crate::observed::corosync::CorosyncState;

pub(super) use conditions::reloaded;
pub(super) use links::link_obstacle;

pub(super) struct ClusterMembership;

impl Planner for ClusterMembership {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if let Some(state) = CorosyncState::observed(cx) {
            if state.is_adopted() {
                return adopted::assess(&state, found);
            }
            files::assess(&state, found);
            reload::assess(&state, found);
            links::assess(&state, found);
            members::assess(&state, found);
            quorum_device::assess(&state, found);
            join::assess(&state, found);
        }
    }
}

/// The condition that `node` has the spec's `corosync.conf`. `None` if someone else writes that file.
pub(crate) fn has_desired_conf(cx: &PlanContext<'_>, node: &NodeName) -> Option<Condition> {
    CorosyncState::observed(cx).filter(|state| !state.is_adopted()).map(|_| conditions::conf_written(node))
}

/// The conditions that no change of Corosync's settings is under way, so that a restarted member can join, and that
/// the others keep quorum meanwhile.
pub(crate) fn is_settled(cx: &PlanContext<'_>) -> Vec<Condition> {
    let files: Vec<Condition> = cx.spec.nodes.keys().filter_map(|node| has_desired_conf(cx, node)).collect();
    let loaded = (!files.is_empty()).then(|| reloaded(cx.spec));
    let votes = if files.is_empty() { Vec::new() } else { quorum_device::deciding_votes(cx.spec) };
    files.into_iter().chain(loaded).chain(votes).collect()
}
