//! The section `watchdog`: fencing by the watchdog of each node, with sbd.

pub(crate) mod obstacles;
pub(crate) mod planner;
pub(crate) mod rules;
mod runbook;
pub mod sbd;
pub(crate) mod state;
#[cfg(test)]
mod tests;

use std::time::Duration;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::desired::roles::Watchdogs;
use crate::model::{Chapter, Findings, Step};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::{ClusterCheck, WatchdogWait};
use crate::report::roles::{Chapters, Problems};
use crate::tools::node::installation::Installation;
use state::WatchdogState;

pub(super) const INSTALLATION: Installation = Installation {
    purpose: "load the kernel module of the [watchdog](fencing.md#a-watchdog)",
    state: &["/etc/systemd/system/sbd.service.d/bricklayer.conf"],
    ..Installation::NOTHING
};

impl SpecRules for Watchdogs {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl ClusterCheck for Watchdogs {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        obstacles::obstacles(cx)
    }
}

impl Planner for Watchdogs {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }
}

impl Problems for Watchdogs {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        state::problems_at_boot(cx)
    }
}

impl WatchdogWait for Watchdogs {
    fn desired(&self, cx: &PlanContext<'_>) -> Option<Duration> {
        WatchdogState::observed(cx)?.desired_wait()
    }

    fn is_shortened(&self, cx: &PlanContext<'_>) -> bool {
        WatchdogState::observed(cx).is_some_and(|state| state.shortens_wait())
    }
}

impl Chapters for Watchdogs {
    fn chapters(&self, spec: &Spec) -> Vec<Chapter> {
        runbook::chapter(spec).into_iter().collect()
    }
}
