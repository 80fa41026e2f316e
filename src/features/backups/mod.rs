//! The section `backups`: pgBackRest for PostgreSQL, and restic for MariaDB and files.
//!
//! One program on the nodes does the work, also while bricklayer does not run. The planner installs it, and requests
//! start its jobs.

mod directory;
mod lookups;
mod losses;
mod mount_users;
pub(crate) mod paths;
mod planner;
pub(crate) mod program;
pub(crate) mod report;
pub(crate) mod request;
mod restore;
pub(crate) mod role;
pub(crate) mod rules;
pub(crate) mod runbook;
pub(crate) mod service_hold;
pub(crate) mod settings;
pub(crate) mod state;
mod status;
#[cfg(test)]
mod tests;

use crate::desired::Spec;
use crate::desired::roles::{Packages, SpecRules};
use crate::model::{Chapter, Findings, NodeName, Status, Step};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::ClusterCheck;
use crate::report::problems::ProblemList;
use crate::report::roles::{Chapters, StatusPart};
use crate::tools::node::NodeFacts;

pub(crate) use lookups::Job;

pub(super) struct Backups;

impl SpecRules for Backups {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl Packages for Backups {
    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str> {
        let helpers = Job::all(spec).flat_map(|job| job.helpers());
        helpers.flat_map(crate::tools::node::helpers::Helper::candidates).collect()
    }

    fn packages(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Vec<&'static str> {
        let here = Job::all(spec).filter(|job| job.nodes.contains(&node));
        here.flat_map(|job| job.helpers()).filter_map(|helper| helper.package(facts)).collect()
    }
}

impl Planner for Backups {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }
}

impl ClusterCheck for Backups {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        directory::obstacles(cx)
    }
}

impl StatusPart for Backups {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        status::add(cx, status, degraded);
    }
}

impl Chapters for Backups {
    fn chapters(&self, spec: &Spec) -> Vec<Chapter> {
        Job::all(spec).flat_map(|job| [runbook::restore_by_hand(&job), runbook::set_up_by_hand(&job)]).collect()
    }
}
