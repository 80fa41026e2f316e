//! Compares the parameters of `ocf` resources with the metadata of their agents on a node.
//!
//! Pacemaker accepts any parameters. Without a required one, the agent fails, and a failed stop fences the node. So
//! that change is refused. An unknown parameter gets only a warning: the agent ignores it, or reads it undocumented.

use crate::desired::{Exception, Ocf, Resource, Service, pacemaker_ids, subjects};
use crate::model::{Cause, Condition, Findings, ServiceName, SpecPath, Step, SubjectState, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::preflight::is_new_cluster;
use crate::plan::roles::{ClusterCheck, ServiceRequirements};
use crate::tools::pacemaker::{self, Metadata};

/// The parameters that the shell library of all agents reads (`ocf-shellfuncs`).
const OF_LIBRARY: [&str; 3] = ["trace_dir", "trace_file", "trace_ra"];

pub(super) struct OcfAgents;

impl ClusterCheck for OcfAgents {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        check_all(cx, &mut Findings::default())
    }
}

impl Planner for OcfAgents {
    /// A new node has its agents only after the first steps, when obstacles are no longer checked.
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        found.steps.extend(check_all(cx, &mut found.findings));
    }
}

impl ServiceRequirements for OcfAgents {
    fn requirements(&self, cx: &PlanContext<'_>, name: &ServiceName) -> Vec<Condition> {
        let refusals = check_service(cx, name, &cx.spec.services[name], &mut Findings::default());
        refusals.into_iter().flat_map(|step| step.provides).collect()
    }
}

fn check_all(cx: &PlanContext<'_>, findings: &mut Findings) -> Vec<Step> {
    cx.spec.present_services().filter_map(|(name, service)| check_service(cx, name, service, findings)).collect()
}

/// Adds the warnings about a service. Returns a blocked step if a resource would newly lack a required parameter.
fn check_service(cx: &PlanContext<'_>, name: &ServiceName, service: &Service, findings: &mut Findings) -> Option<Step> {
    // A request changes no parameters.
    if cx.intent.request.is_some() || !service.resources.iter().any(|it| matches!(it, Resource::Ocf(_))) {
        return None;
    }
    let node = cx.spec.eligible_nodes(service).into_iter().find(|node| cx.answers(node))?;
    let (mut reasons, mut hints) = (Vec::new(), Vec::new());
    for (index, (resource, id)) in service.resources.iter().zip(pacemaker_ids::members(name, service)).enumerate() {
        let Resource::Ocf(ocf) = resource else { continue };
        let metadata = cx.query(node, &pacemaker::ocf_metadata(ocf.agent.as_str()));
        let Some(metadata) = metadata.known() else { continue };
        let path = SpecPath::of(["services", name.as_str(), "resources"]).at(index).at("ocf");
        warn_of_unknown(ocf, metadata, &path, findings);
        let given = ocf.all_parameters();
        for (parameter, _) in metadata.parameters.iter().filter(|(it, required)| **required && !given.contains_key(*it))
        {
            let message = format!("{} requires the parameter `{parameter}`", ocf.agent);
            let hint = format!("add `{parameter}` below `{}`", path.at("parameters"));
            if let Some(reason) = cx.spec.exceptions.get(&Exception::MissingParameter) {
                findings.warn(
                    path.clone(),
                    "missing-parameter",
                    format!("{message}; accepted because: {reason}"),
                    hint,
                );
            } else if is_new_omission(cx, ocf, &id, parameter) {
                reasons.push(message);
                hints.push(hint);
            } else {
                findings.warn(path.clone(), "missing-parameter", message, hint);
            }
        }
    }
    (!reasons.is_empty()).then(|| {
        let hint = hints.join("; ") + "; if the agent works without it, add the exception `missing-parameter`";
        let (subject, summary) = (subjects::service(name), format!("configure service {name}"));
        Step::blocked(&subject, Verb::Check, summary, Cause::Refused, reasons.join("; "), hint)
            .part("parameters")
            .provides(subject.is(SubjectState::Complete))
    })
}

fn warn_of_unknown(ocf: &Ocf, metadata: &Metadata, path: &SpecPath, findings: &mut Findings) {
    let plain = ocf.parameters.keys().map(|name| ("parameters", name));
    for (section, name) in plain.chain(ocf.secrets.keys().map(|name| ("secrets", name))) {
        if !metadata.parameters.contains_key(name) && !OF_LIBRARY.contains(&name.as_str()) {
            let all = format!("`crm_resource --show-metadata ocf:{}` lists its parameters", ocf.agent);
            let hint = findings.did_you_mean(name, metadata.parameters.keys().map(String::as_str), all);
            let message = format!("{} has no parameter `{name}`", ocf.agent);
            findings.warn(path.at(section).at(name), "unknown-parameter", message, hint);
        }
    }
}

/// Whether it is certain that the cluster does not have the resource `id` without `parameter` already.
fn is_new_omission(cx: &PlanContext<'_>, ocf: &Ocf, id: &str, parameter: &str) -> bool {
    let pacemaker = PacemakerState::observed(cx);
    let Some(PacemakerState { cib, .. }) = pacemaker.known() else { return is_new_cluster(cx) };
    let agent = cib.resource(id).and_then(|resource| resource.get("provider").zip(resource.get("type")));
    agent != ocf.agent.as_str().split_once(':') || cib.parameter(id, parameter).is_some()
}
