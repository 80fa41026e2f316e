//! The key `check` of a resource. The supervisor repeats it, and `apply` and `status` run it too.

mod rules;
mod settings;
mod state;

use std::time::Duration;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::model::{Cause, Findings, Next, NodeName, Observed, Step, Subject, SubjectKind, UnknownReason, Verb};
use crate::observed::PlanContext;
use crate::plan::files;
use crate::plan::planner::{Assessment, Planner};
use crate::report::roles::Problems;
use crate::tools::node;
use state::{CheckedResource, ProbeResult};

pub(crate) struct HealthChecks;

pub(super) fn nodes(spec: &Spec) -> impl Iterator<Item = &NodeName> {
    settings::all(spec).flat_map(|(_, entry)| spec.eligible_nodes(entry.service))
}

impl SpecRules for HealthChecks {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for (check, entry) in settings::all(spec) {
            rules::check(&check, &entry.path.at("check"), findings);
        }
    }
}

impl Planner for HealthChecks {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for name in cx.spec.nodes.keys().filter(|_| cx.spec.has_manager()) {
            match settings::text(cx.spec, name) {
                Some(text) => files::ensure_text(cx, (settings::FILE, name), &text, node::write, found),
                None => files::ensure_absent(cx, (settings::FILE, name), found),
            }
        }
        let step = |it: CheckedResource<'_>| Some(Step { service: Some(it.service.clone()), ..await_answer(&it)? });
        found.steps.extend(CheckedResource::all(cx).filter_map(step));
    }
}

fn await_answer(resource @ CheckedResource { id, node, result, .. }: &CheckedResource<'_>) -> Option<Step> {
    let subject = Subject::new(SubjectKind::Resource, id);
    let blocked = |cause, because: String, hint| {
        Some(Step::blocked(&subject, Verb::Check, format!("check {id} on {node}"), cause, because, hint))
    };
    match result.as_ref()? {
        Observed::Known(result) => match &**result {
            ProbeResult::Passed => None,
            ProbeResult::Failed(reason) => {
                let summary = format!("{id} to pass its check: {reason}");
                Some(Step::wait(&subject, Verb::Check, summary, Duration::from_secs(1)).polling(resource.query()))
            }
            ProbeResult::Overdue(reason) => blocked(
                Cause::Failed,
                reason.clone(),
                "correct the program or its `check`, then run the same command again",
            ),
        },
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => None,
        Observed::Unknown(why) => blocked(Cause::Unknown, why.to_string(), ""),
    }
}

impl Problems for HealthChecks {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let problem = |CheckedResource { service, id, node, result }| match &result {
            Some(Observed::Known(result)) => match &**result {
                ProbeResult::Passed => None,
                ProbeResult::Failed(reason) | ProbeResult::Overdue(reason) => {
                    Some(format!("service {service} does not answer: the check of {id} fails on {node}: {reason}"))
                }
            },
            Some(Observed::Unknown(why)) => Some(format!("the check of {id} has no result: {why}")),
            Some(Observed::Pending(_)) | None => {
                Some(format!("{node} lacks the current check of {id}: run {}", cx.suggest(Next::Apply)))
            }
        };
        CheckedResource::all(cx).filter_map(problem).collect()
    }
}
