//! Keeps the ids of users and groups the same on all nodes, because the files on a volume belong to ids.

mod commands;
pub(super) mod conflicts;
mod lookups;
mod planner;
mod rules;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::model::{Condition, Findings, ServiceName, Step};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::preflight::is_new_cluster;
use crate::plan::roles::{ClusterCheck, ServiceRequirements};

pub(super) struct Accounts;

impl SpecRules for Accounts {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl Planner for Accounts {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }
}

impl ClusterCheck for Accounts {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        // In a running cluster, the planner blocks only what needs the account, so that repairs go on.
        Some(planner::obstacles(cx)).filter(|all| !all.is_empty() && is_new_cluster(cx)).unwrap_or_default()
    }
}

impl ServiceRequirements for Accounts {
    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        let nodes = cx.spec.eligible_nodes(&cx.spec.services[service]).into_iter().filter(|node| cx.answers(node));
        let refused = cx.cached(|cx| RefusedAccounts(planner::obstacles(cx)));
        let refused = refused.0.iter().flat_map(|step| step.provides.clone());
        nodes.flat_map(|node| planner::in_place(cx, node)).chain(refused).collect()
    }
}

/// An owner can turn out to be missing only after the packages are installed.
struct RefusedAccounts(Vec<Step>);

impl TakeoverCheck for Accounts {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        conflicts::check_takeover(takeover, gaps);
    }
}
