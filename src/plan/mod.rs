//! Makes a plan from the spec, the observed state and the request. This is a pure function.
//!
//! `phases` finds the steps, and `order` sorts them. A required condition counts as met only if it was observed to be
//! met. That no step provides it is no evidence.

pub(crate) mod agent_secrets;
mod brick_units;
mod bricks;
pub(crate) mod corosync;
pub(crate) mod files;
mod filesystems;
pub(crate) mod gate_agent;
pub(crate) mod holds;
pub(crate) mod installation;
mod log_files;
mod mounts;
pub(crate) mod new_default;
mod nodes;
mod order;
pub(crate) mod pacemaker;
pub(crate) mod pause;
mod phases;
pub(crate) mod planner;
mod pool;
pub(crate) mod preflight;
mod rejoin;
pub(crate) mod requests;
pub(crate) mod roles;
pub(crate) mod safety;
pub(crate) mod sequence;
mod split_brain;
pub(crate) mod volumes;

use std::borrow::Cow;

use crate::desired::Spec;
use crate::model::{
    Blocked, Cause, Facts, Intent, Next, PendingQueries, Plan, SpecArguments, Step, SubjectKind, Verb, Work,
};
use crate::observed::omitted::{OmissionConflict, OmittedObjects};
use crate::observed::{PlanContext, resource_ids};
use planner::Assessment;
use roles::PlanRoles;
use safety::Rule;

/// Makes a plan, and returns the queries to send next.
///
/// The same inputs give the same plan, byte for byte. Each step comes after those that provide what it requires.
///
/// While there are queries left, the plan has only what is known without their answers. None of it may run.
#[must_use]
pub fn draft(spec: &Spec, facts: &Facts, intent: &Intent) -> (Plan, PendingQueries) {
    let cx = PlanContext::new(spec, facts, intent);
    let mut found = Assessment::default();
    if let Some(refused) = intent.request.as_ref().and_then(|request| requests::refusal(spec, request)) {
        found.add_step(refused);
        return (build_plan(spec, found, intent), PendingQueries::new());
    }
    if let Some(found) = phases::of_removal(&cx).or_else(|| phases::of_request_alone(&cx)) {
        return (build_plan(spec, found, intent), cx.into_queries());
    }
    let OmittedObjects { findings, spec: complete, other_cluster, .. } = OmittedObjects::observed(&cx);
    if let Some(step) = other_cluster.and_then(|other| preflight::other_cluster(&cx, &other)) {
        found.add_step(step);
        return (build_plan(spec, found, intent), cx.into_queries());
    }
    found.findings = findings;
    let complete = match complete {
        Ok(complete) => complete,
        // A request changes only one thing, and it may be needed to rescue data. So a conflict does not block it.
        Err(_) if intent.request.is_some() => resource_ids::deployed(&cx),
        Err(conflict) => {
            let Some(step) = block_all(conflict) else { return run_phases(cx, found) };
            found.add_step(step);
            return (build_plan(spec, found, intent), cx.into_queries());
        }
    };
    let Cow::Owned(complete) = complete else { return run_phases(cx, found) };
    let (plan, mut questions) = run_phases(PlanContext::new(&complete, facts, intent), found);
    for (node, commands) in cx.into_queries() {
        questions.entry(node).or_default().extend(commands);
    }
    (plan, questions)
}

/// The step that blocks all changes while an omitted object conflicts with the spec. Applying the rest could remove a
/// service's address or fencing.
fn block_all(OmissionConflict { subject, because, hint }: OmissionConflict) -> Option<Step> {
    Some(Rule::OmissionConflict.block(because, hint)?.step(&subject, Verb::Keep, format!("keep {subject}")))
}

fn run_phases(cx: PlanContext<'_>, mut found: Assessment) -> (Plan, PendingQueries) {
    phases::run(&cx, &mut found);
    (build_plan(cx.spec, found, cx.intent), cx.into_queries())
}

fn build_plan(spec: &Spec, found: Assessment, intent: &Intent) -> Plan {
    let mut findings = found.findings.0.clone();
    findings.sort();
    findings.dedup();
    let mut steps = order::arrange(found, intent.approval.as_ref());
    for step in &mut steps {
        step.is_own_file = matches!(step.subject.kind, SubjectKind::File | SubjectKind::Secret)
            && matches!(step.verb, Verb::Write | Verb::Change)
            && (PlanRoles::get().is_own_file)(&step.subject.name);
        if let Work::Blocked(blocked @ Blocked { hint: None, .. }) = &mut step.work {
            blocked.hint = Some(default_hint(blocked.cause, &intent.arguments));
        }
    }
    Plan { cluster: spec.cluster.clone(), steps, findings }
}

/// The hint for a blocked step whose planner gives none.
fn default_hint(cause: Cause, arguments: &SpecArguments) -> String {
    match cause {
        Cause::Unknown => format!("run {} to see what does not answer", arguments.suggest(Next::Status)),
        Cause::NotApproved => format!("run {} and approve the plan that it shows", arguments.suggest(Next::Apply)),
        _ => "fix the cause, then run the same command again".to_owned(),
    }
}

/// Makes a plan from observed state that should already answer every query. Unlike [`draft`], discards pending queries.
#[must_use]
pub fn plan(spec: &Spec, facts: &Facts, intent: &Intent) -> Plan {
    draft(spec, facts, intent).0
}
