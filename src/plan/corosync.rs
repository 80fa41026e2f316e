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
use crate::observed::PlanContext;
use crate::observed::corosync::CorosyncState;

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
