//! Makes a plan from the spec, the observed state and the request. This is a pure function.
//!
//! Each planner compares one topic with the spec and adds steps. `safety` adds what must hold before a dangerous step
//! may run, and `order` sorts the steps. A required condition counts as met only if it was observed to be met. That no
//! step provides it is no evidence.

pub(crate) mod agent_secrets;
mod brick_units;
mod bricks;
pub(crate) mod corosync;
pub(crate) mod files;
mod filesystems;
pub(crate) mod gate_agent;
mod lockstep;
mod log_files;
mod mounts;
mod nodes;
mod order;
mod pacemaker;
pub(crate) mod planner;
mod pool;
pub(crate) mod preflight;
mod rejoin;
pub(crate) mod requests;
mod retire;
pub(crate) mod safety;
pub(crate) mod sequence;
mod split_brain;
pub(crate) mod volumes;

use std::borrow::Cow;

use crate::desired::{ClusterState, Spec};
use crate::features;
use crate::features::rgmanager::{self, state::Rgmanager};
use crate::features::{migration, tls, verify};
use crate::model::{Blocked, Cause, Facts, Intent, Next, PendingQueries, Plan, Risk, SpecArguments, Step, Verb, Work};
use crate::observed::omitted::{OmissionConflict, OmittedObjects};
use crate::observed::{PlanContext, resource_ids};
use planner::{Assessment, Planner};
use safety::Rule;
use volumes::FollowsShapes;

/// All planners, in the order in which a plan lists their steps.
static PLANNERS: &[&dyn Planner] = &[
    &nodes::NodeBasics,
    &tls::certificates::Certificates,
    &pool::Peers,
    &bricks::Bricks,
    &brick_units::BrickUnits,
    &filesystems::FilesystemWarnings,
    &volumes::Volumes,
    &FollowsShapes(split_brain::SplitBrainGuard),
    &mounts::Mounts,
    &agent_secrets::Secrets,
    &Features,
    &FollowsShapes(log_files::ServiceLogs),
    &corosync::ClusterMembership,
    &FollowsShapes(gate_agent::HealGates),
    &pacemaker::PacemakerPlanner,
    &requests::InPacemaker,
    &FollowsShapes(lockstep::Lockstep),
    &verify::planner::VerifyTimers,
    &requests::OnNodes,
];

struct Features;

impl Planner for Features {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for feature in features::all() {
            feature.assess(cx, found);
        }
    }
}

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
    if spec.state == ClusterState::Absent && intent.request.is_none() {
        features::removal::assess(&cx, &mut found);
        requests::power::leave_stopped(&cx, &mut found);
        found.steps.iter_mut().for_each(|step| block_if_not_allowed(step, intent));
        return (build_plan(spec, found, intent), cx.into_queries());
    }
    if let Some(mut found) = requests::assess_alone(&cx) {
        safety::guard(&cx, &mut found);
        found.steps.iter_mut().for_each(|step| block_if_not_allowed(step, intent));
        return (build_plan(spec, found, intent), cx.into_queries());
    }
    let OmittedObjects { findings, spec: complete, .. } = OmittedObjects::observed(&cx);
    found.findings = findings;
    let complete = match complete {
        Ok(complete) => complete,
        // A request changes only one thing, and it may be needed to rescue data. So a conflict does not block it.
        Err(_) if intent.request.is_some() => resource_ids::deployed(&cx),
        Err(conflict) => {
            let Some(step) = block_all(conflict) else { return run_planners(cx, found) };
            found.add_step(step);
            return (build_plan(spec, found, intent), cx.into_queries());
        }
    };
    let Cow::Owned(complete) = complete else { return run_planners(cx, found) };
    let (plan, mut questions) = run_planners(PlanContext::new(&complete, facts, intent), found);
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

/// Runs all planners, keeps the steps that the request needs, and applies the safety rules. Returns the ordered plan and
/// the pending queries.
fn run_planners(cx: PlanContext<'_>, mut found: Assessment) -> (Plan, PendingQueries) {
    let PlanContext { spec, intent, .. } = cx;
    for planner in PLANNERS {
        planner.assess(&cx, &mut found);
    }
    let legacy = Rgmanager::observed(&cx);
    if let Some(seen) = &legacy {
        rgmanager::requests::assess(&cx, seen, &mut found);
    } else {
        if let Some(request) = &intent.request {
            requests::keep_needed_steps(&cx, request, &mut found);
        } else {
            migration::planner::assess(&cx, &mut found);
            retire::assess(&cx, &mut found);
            tls::switch::assess(&cx, &mut found);
        }
        preflight::assess(&cx, &mut found);
        requests::power::leave_stopped(&cx, &mut found);
    }
    safety::guard(&cx, &mut found);
    if legacy.is_none() {
        migration::pause::assess(&cx, &mut found);
    }
    for step in &mut found.steps {
        block_if_not_allowed(step, intent);
    }
    volumes::hold_back_for_blocked_growth(&cx, &mut found);
    (build_plan(spec, found, intent), cx.into_queries())
}

fn build_plan(spec: &Spec, found: Assessment, intent: &Intent) -> Plan {
    let mut findings = found.findings.0.clone();
    findings.sort();
    findings.dedup();
    let mut steps = order::arrange(found, intent.approval.as_ref());
    for step in &mut steps {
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

/// Blocks a step if `--allow` does not cover its risk, or if it has used up its retries in this run.
fn block_if_not_allowed(step: &mut Step, intent: &Intent) {
    let Work::Run(run) = &step.work else { return };
    let blocked = if let Some(why) = intent.retries_exhausted.get(&step.id) {
        Blocked { cause: Cause::Failed, because: why.clone(), hint: None }
    } else if intent.allow.permits(run.risk) {
        return;
    } else {
        let impact = run.impact.iter().map(|impact| &**impact).collect::<Vec<_>>().join("; ");
        let allowed = intent.allow.0.iter().chain([&run.risk]).filter(|risk| **risk != Risk::Safe);
        let allowed: Vec<Risk> = allowed.copied().collect();
        Blocked {
            cause: Cause::NotAllowed,
            because: format!("it is {}: {impact}", run.risk),
            hint: Some(format!("to allow it, run {}", intent.arguments.suggest(Next::ApplyAllowing(&allowed)))),
        }
    };
    step.work = Work::Blocked(blocked);
}
