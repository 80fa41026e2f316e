//! The section `watchdog`: fencing by the watchdog of each node, with sbd.

pub(crate) mod obstacles;
pub(crate) mod planner;
pub(crate) mod rules;
pub mod sbd;
pub(crate) mod spec;
pub(crate) mod state;
#[cfg(test)]
mod tests;

use super::feature::Feature;
use crate::desired::Spec;
use crate::model::{Findings, Step};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;

pub(super) struct Watchdogs;

impl Feature for Watchdogs {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }

    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        obstacles::obstacles(cx)
    }

    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }

    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        state::problems_at_boot(cx)
    }
}
