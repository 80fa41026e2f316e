//! Plans `node drain`, `node resume` and `node replace`.
//!
//! A drained node has a marker file, and is in standby in Pacemaker. The marker also works without Pacemaker, and the
//! standby is visible while the node is off. Both survive a reboot. `apply` treats a marked node as unreachable (see
//! `observed/plan_context.rs`), so it does not restart the daemons there.

mod drain_and_stop_node;
mod drain_obstacles;
mod rejoin_conditions;
mod replace_node;
mod resume;

use super::planner_trait::{Assessment, Planner};
use crate::model::Request;
use crate::observed::PlanContext;

pub(super) use rejoin_conditions::{drained_survivor, healed_before_return, volumes_without};

pub(super) struct Maintenance;

impl Planner for Maintenance {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        match &cx.intent.request {
            Some(Request::Drain(node)) => drain_and_stop_node::assess(cx, node, found),
            Some(Request::Resume(node)) => {
                rejoin_conditions::explain_stale_replicas(cx, node, found);
                resume::assess(cx, node, found);
            }
            Some(Request::Recover(..)) => resume::after_recovery(cx, found),
            Some(Request::Replace(node)) => replace_node::assess(cx, node, found),
            _ => {}
        }
    }
}
