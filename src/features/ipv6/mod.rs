//! IPv6 addresses of nodes. SSH and Corosync need no settings for them, but GlusterFS uses only IPv4 by default.

pub mod glusterd;
pub(crate) mod obstacles;
pub(crate) mod planner;
mod rules;
#[cfg(test)]
mod tests;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::model::{Findings, NodeName, Step};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::{ClusterCheck, NodeCheck};
use crate::report::roles::Problems;
use crate::tools::node::host::HostSetup;

pub(super) struct Ipv6;

impl SpecRules for Ipv6 {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl ClusterCheck for Ipv6 {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        obstacles::obstacles(cx)
    }
}

impl NodeCheck for Ipv6 {
    fn obstacle_on(&self, cx: &PlanContext<'_>, node: &NodeName, _: &HostSetup) -> Option<Step> {
        obstacles::other_family(cx, node)
    }
}

impl Planner for Ipv6 {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }
}

impl Problems for Ipv6 {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        planner::problems(cx)
    }
}
