//! The key `check` of a resource. The supervisor repeats it, and `apply` and `status` run it too.

mod addresses;
mod rules;
mod settings;
mod state;

use std::time::Duration;

use crate::desired::resources::Compose;
use crate::desired::roles::SpecRules;
use crate::desired::{Spec, conditions};
use crate::features::snapshots;
use crate::model::Risk;
use crate::model::{
    Cause, Fault, Findings, Next, NodeName, Observed, Problem, Step, Subject, SubjectKind, UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::files;
use crate::plan::planner::{Assessment, Planner};
use crate::report::roles::{Notices, Problems};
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
            // Otherwise, an upgrade would begin with a failed check.
            let list = conditions::file_written(settings::FILE, name);
            for path in settings::all(cx.spec).filter_map(|(check, _)| check.command.into_iter().next()) {
                let program = conditions::file_written(&path, name);
                if found.is_planned(&program) {
                    found.delay(&program, |step| step.provides.contains(&list) && !step.requires.contains(&program));
                }
            }
        }
        let step = |it: CheckedResource<'_>| Some(Step { service: Some(it.service.clone()), ..await_answer(cx, &it)? });
        // The result of a version that this run replaces does not matter.
        let is_replaced = |it: &CheckedResource<'_>| {
            let update = Subject::new(SubjectKind::Resource, &it.id).step_id(Verb::Replace);
            found.steps.iter().any(|step| step.id == update)
        };
        let steps: Vec<Step> = CheckedResource::all(cx).filter(|it| !is_replaced(it)).filter_map(step).collect();
        found.steps.extend(steps);
        // `status` has only the answers of a plan.
        addresses::observe(cx);
    }
}

fn await_answer(cx: &PlanContext<'_>, resource: &CheckedResource<'_>) -> Option<Step> {
    let CheckedResource { id, node, result, .. } = resource;
    let subject = Subject::new(SubjectKind::Resource, id);
    let blocked = |cause, because: String, hint: String| {
        Some(Step::blocked(&subject, Verb::Check, format!("check {id} on {node}"), cause, because, hint))
    };
    match result.as_ref()? {
        Observed::Known(result) => match &**result {
            ProbeResult::Passed => None,
            ProbeResult::Failed(reason) => {
                let summary = format!("{id} to pass its check: {reason}; {}", resource.log_hint(cx));
                Some(Step::wait(&subject, Verb::Check, summary, Duration::from_secs(1)).polling(resource.query()))
            }
            ProbeResult::Overdue(reason) => {
                let log = resource.log_hint(cx);
                let hint = match resource.compose {
                    Some(Compose { file, short_form, .. }) => {
                        let apply = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
                        let keys = match short_form {
                            Some(it) => format!("the keys of container {}", it.name),
                            None => format!("{file} or its .env"),
                        };
                        match snapshots::undo_hint(cx, resource.service) {
                            Some(undo) => format!(
                                "to undo the update with its data, run {undo}; or correct {keys}, and run {apply}; {log}"
                            ),
                            None => {
                                format!("correct {keys}, or undo their last edit to go back, then run {apply}; {log}")
                            }
                        }
                    }
                    None if resource.is_proxy => format!("correct that, then run the same command again; {log}"),
                    None => format!("correct the program or its `check`, then run the same command again; {log}"),
                };
                blocked(Cause::Failed, reason.clone(), hint)
            }
        },
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => None,
        Observed::Unknown(why) => blocked(Cause::Unknown, why.to_string(), String::new()),
    }
}

impl Problems for HealthChecks {
    fn outages(&self, cx: &PlanContext<'_>) -> Vec<Problem> {
        let failure = |resource: CheckedResource<'_>| {
            let CheckedResource { service, id, node, .. } = &resource;
            let reason = format!("the check of {id} fails on {node}: {}", resource.failure()?);
            let effect = if resource.is_proxy { "has a fault" } else { "does not answer" };
            let text = format!("service {service} {effect}: {reason}; {}", resource.log_hint(cx));
            let fault = Fault::Unresponsive { service: service.to_string(), reason };
            Some(if resource.is_proxy { text.into() } else { fault.because(text) })
        };
        let is_new =
            |(id, _): &(String, Problem)| !CheckedResource::all(cx).any(|it| it.id == *id && it.failure().is_some());
        let unanswered = addresses::observe(cx).problems.into_iter().filter(is_new).map(|(_, problem)| problem);
        CheckedResource::all(cx).filter_map(failure).chain(unanswered).collect()
    }

    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let problem = |CheckedResource { id, node, result, .. }: CheckedResource<'_>| match result {
            Some(Observed::Known(_)) => None,
            Some(Observed::Unknown(why)) => Some(format!("the check of {id} has no result: {why}")),
            Some(Observed::Pending(_)) | None => {
                Some(format!("{node} lacks the current check of {id}: run {}", cx.suggest(Next::Apply)))
            }
        };
        CheckedResource::all(cx).filter_map(problem).collect()
    }
}

impl Notices for HealthChecks {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        addresses::observe(cx).notices
    }
}

impl TakeoverCheck for HealthChecks {
    fn check_takeover(&self, &Takeover { cx, name, from, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
        let failing =
            CheckedResource::all(cx).filter(|it| it.service == name && !it.is_proxy && it.failure().is_some());
        let doubt = |it: CheckedResource<'_>| {
            format!("{} fails its check on {from}, and would have the same files and data on {to}", it.id)
        };
        gaps.unknown.extend(failing.map(doubt));
    }
}
