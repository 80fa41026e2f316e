//! IPv6 addresses of nodes. SSH and Corosync need no settings for them, but GlusterFS uses only IPv4 by default.

pub(crate) mod addresses;
pub mod glusterd;
pub(crate) mod obstacles;
pub(crate) mod planner;
mod rules;
pub(crate) mod settings;
#[cfg(test)]
mod tests;

use super::feature::Feature;
use crate::desired::Spec;
use crate::model::{Findings, NodeName, Step};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::node::host::HostSetup;

pub(super) struct Ipv6;

impl Feature for Ipv6 {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }

    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        obstacles::obstacles(cx)
    }

    fn obstacle_on(&self, cx: &PlanContext<'_>, node: &NodeName, _: &HostSetup) -> Option<Step> {
        obstacles::other_family(cx, node)
    }

    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }

    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        planner::problems(cx)
    }
}
