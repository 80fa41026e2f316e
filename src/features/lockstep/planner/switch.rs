//! Switches the volume of an existing service to lockstep.
//!
//! The options, the daemon and the mount resource work only together. With the options alone, the service would fail
//! when either node does. So the first of these steps runs only when nothing is known to block the last one.
//! The service is stopped for all of them, because the daemons can control only a client that their agent has started.

use std::collections::BTreeSet;

use super::daemon;
use super::options::changes_options;
use crate::desired::{Volume, conditions, lockstep as desired, subjects};
use crate::features::lockstep::choice::unsupported_node;
use crate::features::lockstep::state::{MountAgent, ReplicaRecord, awaits_switch, has_options};
use crate::model::{
    Blocked, Cause, Condition, Hazard, Risk, Sentence, Step, SubjectKind, SubjectState, Verb, VolumeName, Work,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::{Assessment, POLL};

fn changes_cib(step: &Step) -> bool {
    step.subject.kind == SubjectKind::Cib && matches!(step.verb, Verb::Configure | Verb::FirstConfigure)
}

/// Gives the step that begins a switch, by setting the options, the conditions and the risk of all later ones.
pub(super) fn hold_together(cx: &PlanContext<'_>, found: &mut Assessment) {
    let gluster = GlusterState::observed(cx);
    let beginning = desired::volumes(cx.spec).filter(|(name, _)| !has_options(&gluster, name.as_str()));
    let (switching, new): (Vec<_>, Vec<_>) = beginning.partition(|(name, volume)| awaits_switch(cx, name, volume));
    for (name, volume) in switching.iter().chain(&new) {
        if let Some(because) = unsupported_node(cx, volume) {
            let hint = Some(format!("write `lockstep: false` in volume {name}, or use a newer kernel"));
            let blocked = Blocked { cause: Cause::Refused, because, hint };
            first_steps(found, &[name]).for_each(|step| step.work = Work::Blocked(blocked.clone()));
        }
    }
    let volumes: Vec<&VolumeName> = switching.into_iter().map(|(name, _)| name).collect();
    if volumes.is_empty() {
        return;
    }
    let (required, obstacle) = (shared_conditions(cx, &volumes, found), obstacle(found));
    let transactions = found.steps.iter().filter(|step| changes_cib(step));
    let risks: Vec<(Risk, Vec<Sentence>)> = transactions
        .filter_map(|step| match &step.work {
            Work::Run(run) if run.risk != Risk::Safe => Some((run.risk, run.impact.clone())),
            _ => None,
        })
        .collect();
    for step in first_steps(found, &volumes) {
        step.requires.extend(required.iter().cloned());
        step.hazards.push(Hazard::Cluster);
        if let Some(blocked) = &obstacle {
            step.work = Work::Blocked(blocked.clone());
        }
        if let (Work::Run(run), Some((risk, impact))) = (&mut step.work, risks.first()) {
            run.risk = run.risk.max(*risk);
            run.impact.extend(impact.iter().cloned());
        }
    }
}

fn first_steps<'a>(found: &'a mut Assessment, volumes: &'a [&VolumeName]) -> impl Iterator<Item = &'a mut Step> {
    let is_first = |step: &&mut Step| step.verb == Verb::Set && volumes.iter().any(|name| changes_options(step, name));
    found.steps.iter_mut().filter(is_first)
}

/// Everything that any step of the switch requires, apart from the other steps of the switch.
fn shared_conditions(cx: &PlanContext<'_>, volumes: &[&VolumeName], found: &Assessment) -> BTreeSet<Condition> {
    let is_part = |step: &&Step| changes_cib(step) || volumes.iter().any(|name| changes_options(step, name));
    let mut required: BTreeSet<Condition> =
        found.steps.iter().filter(is_part).flat_map(|step| step.requires.iter().cloned()).collect();
    required.insert(conditions::has_dc(cx.spec));
    for (name, volume) in desired::volumes(cx.spec) {
        required.remove(&desired::options_set(name));
        for node in desired::nodes(volume) {
            required.remove(&daemon::running(name, node));
            required.extend(daemon::installed(cx, name, node));
            required.insert(conditions::member_joined(cx.spec, node));
        }
    }
    required
}

/// Why Pacemaker would not take over the new mount resource now.
fn obstacle(found: &Assessment) -> Option<Blocked> {
    found.steps.iter().filter(|step| changes_cib(step)).find_map(|step| match &step.work {
        Work::Blocked(blocked) => Some(blocked.clone()),
        Work::Run(_) | Work::Wait(_) => None,
    })
}

/// Keeps the service stopped from the first step of a switch until the transaction has replaced the agent of its mount.
pub(super) fn stop_service(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume, found: &mut Assessment) {
    let seen = PacemakerState::observed(cx);
    let Some(pacemaker) = seen.known().filter(|it| MountAgent::in_cib(&it.cib, name) == MountAgent::Plain) else {
        return;
    };
    let (subject, configured) = (subjects::volume(name), conditions::pacemaker_configured(cx.spec));
    let recorded = subject.is(SubjectState::Begun);
    let running: Vec<Condition> = desired::nodes(volume).map(|node| daemon::running(name, node)).collect();
    if ReplicaRecord::of(pacemaker, name, volume).has_begun() {
        found.met(recorded.clone());
    } else {
        let summary = format!("the lockstep daemons to take over volume {name}");
        let wait = Step::wait(&subject, Verb::Begin, summary, POLL).polling(pacemaker.cib_query());
        found.add_step(running.iter().cloned().fold(wait.provides(recorded.clone()), Step::requires));
    }
    let results = [&running[..], &[desired::options_set(name), recorded.clone(), configured.clone()]].concat();
    for step in found.steps.iter_mut().filter(|step| step.provides.iter().any(|it| results.contains(it))) {
        step.hazards.push(Hazard::Clients(name.clone()));
        // The transaction removes the agent of the heal gate. The daemons must have taken its place.
        step.requires.extend(step.provides.contains(&configured).then(|| recorded.clone()));
    }
}
