//! Plans `node drain`, `node resume` and `node replace`.
//!
//! A drained node has a marker file, and is in standby in Pacemaker. The marker also works without Pacemaker, and the
//! standby is visible while the node is off. Both survive a reboot. `apply` treats a marked node as unreachable (see
//! `observed/context.rs`), so it does not restart the daemons there.

mod drain;
mod drain_obstacles;
mod replace;
mod resume;

use super::planner::{Assessment, Planner};
use crate::model::Request;
use crate::observed::PlanContext;
use crate::plan::rejoin;

pub(super) struct Maintenance;

impl Planner for Maintenance {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        match &cx.intent.request {
            Some(Request::Drain(node)) => drain::assess(cx, node, found),
            Some(Request::Resume(node)) => {
                rejoin::explain_stale_replicas(cx, node, found);
                resume::assess(cx, node, found);
            }
            Some(Request::Recover(..)) => resume::after_recovery(cx, found),
            Some(Request::Replace(node)) => replace::assess(cx, node, found),
            _ => {}
        }
    }
}
