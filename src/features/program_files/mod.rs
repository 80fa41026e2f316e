//! The key `files` of a resource: the same configuration files and secrets on every node that may run it.

pub(super) mod activation;
mod commands;
pub(super) mod former_secrets;
mod planner;
mod rules;
pub(super) mod state;
mod status;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::model::{Condition, Findings, ServiceName, Step};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::preflight::is_new_cluster;
use crate::plan::roles::{ClusterCheck, ServiceRequirements};
use crate::report::roles::Problems;
use state::ResourceFiles;

pub(super) struct FilesOfPrograms;

impl SpecRules for FilesOfPrograms {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl Planner for FilesOfPrograms {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        ResourceFiles::all(cx).for_each(|files| planner::assess(&files, found));
    }
}

impl ClusterCheck for FilesOfPrograms {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        ResourceFiles::all(cx).flat_map(|files| planner::refusals(&files)).filter(|_| is_new_cluster(cx)).collect()
    }
}

impl ServiceRequirements for FilesOfPrograms {
    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        ResourceFiles::all(cx).filter(|it| it.entry.service_name == service).flat_map(|it| it.written()).collect()
    }
}

impl TakeoverCheck for FilesOfPrograms {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        status::check_takeover(takeover, gaps);
    }
}

impl Problems for FilesOfPrograms {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        status::problems(cx)
    }
}
