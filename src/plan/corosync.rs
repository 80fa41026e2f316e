//! Plans Corosync and Pacemaker on all nodes, as members of one cluster.
//!
//! Every node gets the same `corosync.conf` and key. If the spec has no section for the cluster, both programs are left
//! alone.

mod check_adopted;
mod conditions;
mod files;
mod quorum_device;
mod reload_or_restart;
mod start_after_heal;
mod start_members;
#[cfg(test)]
mod tests;

use super::assert_sections_have_planners::HasPlanner;
use super::planner_trait::{Assessment, Planner};
use crate::desired::{Corosync, QuorumDevice};
use crate::model::{Condition, NodeName};
use crate::observed::PlanContext;
use crate::observed::corosync::CorosyncState;

pub(super) use conditions::reloaded;

pub(super) struct ClusterMembership;

impl HasPlanner for Corosync {}
impl HasPlanner for QuorumDevice {}

impl Planner for ClusterMembership {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if let Some(state) = CorosyncState::observed(cx) {
            if state.is_adopted() {
                return check_adopted::assess(&state, found);
            }
            files::assess(&state, found);
            reload_or_restart::assess(&state, found);
            start_members::assess(&state, found);
            quorum_device::assess(&state, found);
            start_after_heal::assess(&state, found);
        }
    }
}

/// The condition that `node` has the spec's `corosync.conf`. `None` if someone else writes that file.
pub(super) fn has_desired_conf(cx: &PlanContext<'_>, node: &NodeName) -> Option<Condition> {
    CorosyncState::observed(cx).filter(|state| !state.is_adopted()).map(|_| conditions::conf_written(node))
}

/// The conditions that no change of Corosync's settings is under way, so that a restarted member can join.
pub(super) fn is_settled(cx: &PlanContext<'_>) -> Vec<Condition> {
    let files: Vec<Condition> = cx.spec.nodes.keys().filter_map(|node| has_desired_conf(cx, node)).collect();
    let loaded = (!files.is_empty()).then(|| reloaded(cx.spec));
    files.into_iter().chain(loaded).collect()
}
