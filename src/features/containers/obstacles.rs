//! Keeps new or changed settings with a fault from the nodes. A resource that the nodes already have stays as it is.

use super::compose::{settings, update};
use super::{Containers, mappings, mariadb, old_unit, sources};
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, conditions};
use crate::features::neighbours;
use crate::model::{Blocked, Cause, Findings, NodeName, Step, Subject, SubjectKind, Verb, Work};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::plan::roles::ClusterCheck;

impl ClusterCheck for Containers {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        let of_resource = |entry: ServiceResource<'_>| {
            let (subject, summary) = (Subject::new(SubjectKind::Resource, entry.id()), format!("check {}", entry.id()));
            let refusals = refusals(cx, &entry).into_iter().enumerate();
            refusals.map(|(index, it)| it.step(&subject, Verb::Check, summary.clone()).part(index)).collect::<Vec<_>>()
        };
        mappings::with_containers(cx.spec).flat_map(of_resource).collect()
    }
}

/// A request is not checked for obstacles, and can write files too.
pub(super) fn block_settings(cx: &PlanContext<'_>, found: &mut Assessment) {
    for entry in mappings::with_containers(cx.spec) {
        let Some(refusal) = refusals(cx, &entry).into_iter().next() else { continue };
        let (path, nodes) = (settings::path(&entry), cx.spec.eligible_nodes(entry.service));
        let written: Vec<_> = nodes.into_iter().map(|node| conditions::file_written(&path, node)).collect();
        for step in found.steps.iter_mut().filter(|step| step.provides.iter().any(|it| written.contains(it))) {
            step.work = Work::Blocked(refusal.clone());
        }
    }
}

/// A node that lacks a path of a deployed resource is a problem in `status`.
pub(super) fn warn_of_missing_paths(cx: &PlanContext<'_>, findings: &mut Findings) {
    for entry in mappings::with_containers(cx.spec) {
        for (message, hint) in missing_paths(cx, &entry).into_iter().filter(|_| is_unchanged(cx, &entry)) {
            findings.warn(entry.path.clone(), "container-volume", message, hint);
        }
    }
}

fn missing_paths(cx: &PlanContext<'_>, entry: &ServiceResource<'_>) -> Vec<(String, String)> {
    let nodes = cx.spec.eligible_nodes(entry.service);
    let first_fault = |it: &sources::HostPath<'_>| nodes.iter().filter_map(|node| it.fault_on(cx, node)).min();
    sources::provided(cx.spec, entry).iter().filter_map(first_fault).collect()
}

fn refusals<'a>(cx: &PlanContext<'a>, entry: &ServiceResource<'a>) -> Vec<Blocked> {
    if entry.service.is_omitted {
        return Vec::new();
    }
    // `validate` does not know the storage of a service that the spec omits.
    let mut errors = Findings::default();
    sources::check(cx.spec, entry, &mut errors);
    errors.0.retain(|it| !cx.spec.errors_if_new.iter().any(|known| known.path == it.path));
    // The preflight refuses all errors of a new resource, and those that an edit of the spec itself causes.
    let is_configured = PacemakerState::observed(cx).known().is_some_and(|it| it.cib.resource(&entry.id()).is_some());
    if is_configured && entry.resource.short_form().is_none() {
        let own = &entry.path.0[..entry.path.0.len() - 1];
        errors.0.extend(cx.spec.errors_if_new.iter().filter(|it| it.path.0.starts_with(own)).cloned());
    }
    let errors = errors.0.into_iter().map(|it| (it.message, it.hint.unwrap_or_default()));
    let all = errors.chain(missing_paths(cx, entry));
    let all = all.chain(neighbours::applications::obstacles(cx, entry));
    let all: Vec<Blocked> = all.map(|(message, hint)| Blocked::new(Cause::Refused, message, hint)).collect();
    if all.is_empty() || is_unchanged(cx, entry) { Vec::new() } else { all }
}

/// Whether a node has all settings of an application. The others may then get them too.
fn is_unchanged(cx: &PlanContext<'_>, entry: &ServiceResource<'_>) -> bool {
    let has_settings = |node: &NodeName| match entry.resource {
        Resource::Compose(compose) => update::changes_of_file(cx, entry, compose, node)
            .is_some_and(|changed| changed.values().flatten().all(|key| mariadb::is_own_key(key))),
        _ => false,
    };
    old_unit::is_kept(entry.resource) || cx.spec.nodes.keys().filter(|node| has_settings(node)).count() > 0
}
