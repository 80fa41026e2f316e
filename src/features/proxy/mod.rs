//! The resource `proxy` and the key `https`: host names with certificates, behind one address. See `README.md`.

pub(super) mod backends;
mod certificates;
mod labels;
mod lookups;
mod probe;
mod rules;
mod settings;
#[cfg(test)]
mod tests;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::resources::proxy::PROGRAM;
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec, conditions};
use crate::model::{Findings, Step};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::ClusterCheck;
use crate::report::roles::{Notices, Problems};
use lookups::proxies;

pub(super) use certificates::names_of_cluster;
pub(super) use settings::{FOLDER, INSTALLATION, single_server};

pub(super) struct Proxies;

impl SpecRules for Proxies {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
        labels::check(spec, findings);
    }
}

impl GeneratedFiles for Proxies {
    fn files(&self, spec: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles {
        let Resource::Proxy(proxy) = entry.resource else { return ProgramFiles::new() };
        settings::files(spec, entry, proxy)
    }
}

impl ClusterCheck for Proxies {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        certificates::refusals(cx)
    }
}

/// It runs after the planner of the files, because these need the program and the certificate of the node.
impl Planner for Proxies {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for (entry, _) in proxies(cx.spec) {
            for node in cx.spec.eligible_nodes(entry.service) {
                INSTALLATION.assess_files(cx, node, found);
                let written = [settings::FILE, settings::UNIT_FILE].map(|path| conditions::file_written(path, node));
                for first in [conditions::file_written(PROGRAM, node), certificates::issued(node)] {
                    if found.is_planned(&first) {
                        found.delay(&first, |step| step.provides.iter().any(|it| written.contains(it)));
                    }
                }
            }
        }
        probe::warn(cx, &mut found.findings);
    }
}

impl Problems for Proxies {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        probe::observe(cx).unwrap_or_default().failures
    }

    fn risks(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let records = probe::observe(cx).unwrap_or_default().wrong_records.into_iter();
        records.map(|(_, message, hint)| format!("{message}: {hint}")).collect()
    }
}

impl Notices for Proxies {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        probe::observe(cx).unwrap_or_default().notices
    }
}
