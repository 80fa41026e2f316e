//! The section `backups`: pgBackRest for databases and restic for files.
//!
//! One script on the nodes does the work, also while bricklayer does not run. The planner installs it, and requests
//! start its jobs.

pub(crate) mod archiving;
mod lookups;
mod planner;
pub(crate) mod program;
pub(crate) mod report;
pub(crate) mod request;
mod restore;
mod rules;
mod runbook;
pub(super) mod schedule;
mod settings;
pub(crate) mod spec;
pub(crate) mod state;
mod status;
#[cfg(test)]
mod tests;

use super::LocatedSecret;
use super::feature::Feature;
use crate::desired::Spec;
use crate::model::{Chapter, Findings, NodeName, SpecPath, Status};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::node::NodeFacts;

pub(crate) use lookups::Job;

pub(super) struct Backups;

impl Feature for Backups {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }

    fn secrets<'a>(&self, spec: &'a Spec) -> Vec<LocatedSecret<'a>> {
        let of_backups = spec.backups.iter().flat_map(|(name, backup)| {
            backup.secrets().into_iter().map(move |secret| LocatedSecret {
                path: secret.keys.iter().fold(SpecPath::of(["backups"]).at(name), |path, key| path.at(key)),
                reference: secret.reference,
                is_password: secret.is_one_line,
                is_by_value: false,
            })
        });
        of_backups.collect()
    }

    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str> {
        let helpers = Job::all(spec).flat_map(|job| job.helpers());
        helpers.flat_map(crate::tools::node::helpers::Helper::candidates).collect()
    }

    fn packages(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Vec<&'static str> {
        let here = Job::all(spec).filter(|job| job.nodes.contains(&node));
        here.flat_map(|job| job.helpers()).filter_map(|helper| helper.package(facts)).collect()
    }

    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }

    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut Vec<String>) {
        status::add(cx, status, degraded);
    }

    fn chapters(&self, spec: &Spec) -> Vec<Chapter> {
        Job::all(spec).map(|job| runbook::restore_by_hand(&job)).collect()
    }
}
