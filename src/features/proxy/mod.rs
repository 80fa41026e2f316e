//! The resource `proxy` and the key `https`: host names with certificates, behind one address. See `README.md`.

pub(super) mod backends;
mod certificates;
mod labels;
mod probe;
mod rules;
mod settings;
#[cfg(test)]
mod tests;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::Proxy;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::resources::proxy::{Backend, PROGRAM};
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Spec, conditions};
use crate::model::{Findings, HostName, ServiceName, SpecPath, Step};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::ClusterCheck;
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::launcher;

pub(super) use certificates::names_of_cluster;
pub(super) use settings::{FOLDER, single_server};

pub(super) const INSTALLATION: Installation = Installation {
    purpose: "run the [proxy for HTTPS](https.md)",
    files: &[OwnFile::program(PROGRAM, launcher!("proxy"))],
    units: &["bricklayer-proxy.service"],
    secrets: &[FOLDER],
    ..Installation::NOTHING
};

pub(super) struct Proxies;

/// One entry of `https`.
struct Site<'a> {
    service: &'a ServiceName,
    name: &'a HostName,
    backend: &'a Backend,
}

impl Site<'_> {
    fn path(&self) -> SpecPath {
        SpecPath::of(["services"]).at(self.service).at("https").at(self.name)
    }
}

fn sites(spec: &Spec) -> impl Iterator<Item = Site<'_>> {
    let services = spec.present_services();
    services.flat_map(|(service, it)| it.https.iter().map(move |(name, backend)| Site { service, name, backend }))
}

/// A valid spec has at most one.
fn proxies(spec: &Spec) -> impl Iterator<Item = (ServiceResource<'_>, &Proxy)> {
    all_resources(spec)
        .filter_map(|entry| if let Resource::Proxy(it) = entry.resource { Some((entry, it)) } else { None })
}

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
