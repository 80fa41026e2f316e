//! Deletes the secrets of removed users and services from the nodes. An omitted service still runs, and keeps them.

use std::collections::BTreeSet;
use std::path::Path;

use super::commands;
use crate::desired::agent_secrets::{self, cib_secret_path};
use crate::desired::resources::files::secret_paths;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Service, ServiceState, conditions, subjects};
use crate::model::{AbsPath, Condition, Difference, NodeName, Place, Sentence, ServiceName, Step, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::files::ensure_text;
use crate::plan::planner::Assessment;
use crate::tools::node;
use crate::tools::node::installation::Installation;

const RECORDS: &str = "/var/lib/bricklayer/secret-files";

pub(in crate::features) const INSTALLATION: Installation = Installation {
    purpose: "list the [secrets](programs.md#files-and-secrets) that are deleted with each service",
    state: &[RECORDS],
    ..Installation::NOTHING
};

pub(in crate::features) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    if cx.spec.services.is_empty() || cx.intent.request.is_some() {
        return;
    }
    for (name, service) in cx.spec.present_services().filter(|(_, service)| !service.is_omitted) {
        let nodes = cx.spec.eligible_nodes(service).into_iter();
        for node in nodes.filter(|node| listed(service).next().is_some() && cx.answers(node)) {
            // A file that the spec no longer lists stays until its service is removed.
            let earlier = SecretsOnNode { cx, node }.recorded(name).unwrap_or_default();
            let paths: BTreeSet<&str> = listed(service).chain(earlier.iter().map(String::as_str)).collect();
            let text: String = paths.into_iter().flat_map(|path| [path, "\n"]).collect();
            ensure_text(cx, (&record(name), node), &text, node::write, found);
        }
    }
    for node in cx.spec.nodes.keys() {
        SecretsOnNode { cx, node }.remove_unused(found);
    }
}

fn record(service: &ServiceName) -> String {
    format!("{RECORDS}/{service}")
}

/// The secrets in the key `files` of its resources.
fn listed(service: &Service) -> impl Iterator<Item = &str> {
    service.resources.iter().flat_map(|it| secret_paths(it.settings().files()))
}

struct SecretsOnNode<'a> {
    cx: &'a PlanContext<'a>,
    node: &'a NodeName,
}

impl SecretsOnNode<'_> {
    fn remove_unused(&self, found: &mut Assessment) {
        let Self { cx, node } = *self;
        let absent = || cx.spec.services.iter().filter(|(_, it)| it.state == Some(ServiceState::Absent));
        let mut paths = BTreeSet::new();
        for (name, service) in absent() {
            let Some(recorded) = self.recorded(name) else { continue };
            paths.extend(recorded.into_iter().chain(listed(service).map(str::to_owned)).chain([record(name)]));
            for entry in ServiceResource::all(name, service) {
                let Resource::Ocf(ocf) = entry.resource else { continue };
                paths.extend(ocf.secrets.keys().map(|option| cib_secret_path(&entry.id(), option)));
            }
        }
        let existing = cx.query(node, &commands::secret_files(paths.iter().map(String::as_str)));
        // Only the CIB shows which services the spec omits.
        let Some(existing) =
            existing.known().filter(|it| !it.is_empty() && PacemakerState::observed(cx).known().is_some())
        else {
            return;
        };
        let Some(used) = self.used() else { return };
        // A service stops before its secrets go, and its record goes last.
        let mut first: Vec<Condition> =
            [conditions::pacemaker_configured(cx.spec)].into_iter().filter(|it| !found.met.contains(it)).collect();
        let unused = existing.iter().filter(|path| !used.iter().any(|it| Path::new(path.as_str()).starts_with(it)));
        let (records, secrets): (Vec<_>, Vec<_>) =
            unused.partition(|path| Path::new(path.as_str()).starts_with(RECORDS));
        let removals: Vec<Step> = secrets.into_iter().map(|path| self.removal(path, "the secret ", &first)).collect();
        first.extend(removals.iter().flat_map(|step| step.provides.clone()));
        found.steps.extend(removals.into_iter().chain(records.into_iter().map(|path| self.removal(path, "", &first))));
    }

    /// `None` while the record is unknown.
    fn recorded(&self, service: &ServiceName) -> Option<Vec<String>> {
        let text = self.cx.query(self.node, &node::text_of(&record(service)));
        let lines = text.known()?.iter().flat_map(|text| text.lines());
        Some(lines.filter(|line| AbsPath::new(*line).is_ok()).map(str::to_owned).collect())
    }

    /// The files and folders that the remaining services may read. `None` while that is unknown.
    fn used(&self) -> Option<Vec<String>> {
        let spec = self.cx.spec;
        let mut used: Vec<String> = agent_secrets::all(spec).into_iter().map(|it| it.path).collect();
        for entry in all_resources(spec) {
            used.extend(entry.files(spec).into_keys().map(|path| path.to_string()));
            match entry.resource {
                _ if !entry.service.is_omitted => {}
                Resource::Samba(_) => used.push("/etc/bricklayer/samba".to_owned()),
                Resource::Proxy(_) => used.push(crate::features::proxy::FOLDER.to_owned()),
                Resource::Mariadb(_) => used.push(format!("/etc/bricklayer/mariadb/{}", entry.service_name)),
                _ => used.extend(self.recorded(entry.service_name)?),
            }
        }
        Some(used)
    }

    fn removal(&self, path: &AbsPath, kind: &str, first: &[Condition]) -> Step {
        let (path, node) = (path.as_str(), self.node);
        let summary = Sentence::new(format!("remove {kind}{path}")).on(node);
        let step =
            Step::run(&subjects::file(path, node), Verb::Remove, summary, Place::On(node.clone()), node::remove(path));
        let step = step.because(Difference::ended(path, "unused")).provides(conditions::file_written(path, node));
        first.iter().cloned().fold(step, Step::requires)
    }
}
