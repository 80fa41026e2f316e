//! Removes bricks from volumes and moves them to other nodes or disks, as `absentBricks` asks.
//!
//! `route` splits such a change into single operations of GlusterFS. Until the last old brick is gone, `stage` gives
//! all other planners the volume as it is, so that heal gates, drains and `status` never work with bricks that the
//! volume does not have. `planner` adds the steps of the next operation, and `plan::pause` stops services around it.

mod evacuation;
mod obstacles;
pub(crate) mod planner;
mod route;
mod rules;
mod space;
pub(crate) mod stage;
mod volume;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::model::{Findings, Next, Risk};
use crate::observed::PlanContext;
use crate::plan::pause;
use crate::report::roles::{Notices, Problems};

pub(super) struct Migrations;

impl SpecRules for Migrations {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl Problems for Migrations {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        pause::problems(cx)
    }
}

impl Notices for Migrations {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let apply = || cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive, Risk::Destructive]));
        let changing = cx.spec.volumes.iter().filter(|(_, volume)| volume.migration.is_some());
        changing
            .map(|(name, _)| format!("volume {name} still has bricks that the spec removes; run {}", apply()))
            .collect()
    }
}
