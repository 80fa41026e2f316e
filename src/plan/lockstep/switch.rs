//! Switches the volume of an existing service to lockstep.
//!
//! The options, the daemon and the mount resource work only together. With the options alone, the service would hang
//! when either node fails. So the first of these steps runs only when nothing is known to block the last one.

use std::collections::BTreeSet;

use super::daemon;
use super::options::changes_options;
use crate::desired::{conditions, lockstep as desired};
use crate::model::{Blocked, Cause, Condition, Hazard, Risk, ServiceName, Step, SubjectKind, Verb, VolumeName, Work};
use crate::observed::PlanContext;
use crate::observed::lockstep::{MountAgent, awaits_switch};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner_trait::Assessment;

/// The services that the next change of the CIB restarts with the lockstep agent.
pub(in crate::plan) fn switching_services<'a>(cx: &PlanContext<'a>) -> BTreeSet<&'a ServiceName> {
    let seen = PacemakerState::observed(cx);
    let Some(pacemaker) = seen.known().filter(|_| cx.intent.request.is_none()) else { return BTreeSet::new() };
    let is_disabled = |service: &ServiceName| {
        pacemaker.cib.meta(service.as_str(), "target-role") == Some("Stopped")
            && pacemaker.state.is_group_stopped(service.as_str())
    };
    let plain =
        desired::volumes(cx.spec).filter(|(name, _)| MountAgent::in_cib(&pacemaker.cib, name) == MountAgent::Plain);
    plain.filter_map(|(name, _)| desired::service(cx.spec, name)).filter(|service| !is_disabled(service)).collect()
}

fn changes_cib(step: &Step) -> bool {
    step.subject.kind == SubjectKind::Cib && matches!(step.verb, Verb::Configure | Verb::FirstConfigure)
}

/// Gives the steps of all switches the same conditions and the same risk.
pub(super) fn hold_together(cx: &PlanContext<'_>, found: &mut Assessment) {
    let volumes = desired::volumes(cx.spec).filter(|(name, volume)| awaits_switch(cx, name, volume));
    let volumes: Vec<&VolumeName> = volumes.map(|(name, _)| name).collect();
    if volumes.is_empty() {
        return;
    }
    let (required, obstacle) = (shared_conditions(cx, &volumes, found), obstacle(cx, &volumes, found));
    let restarted = switching_services(cx);
    for step in found.steps.iter_mut().filter(|step| matches!(step.work, Work::Run(_))) {
        let is_own = |name: &&VolumeName| {
            let starts = |node| step.id == daemon::subject(name, node).step_id(Verb::Start);
            (changes_options(step, name) && step.verb == Verb::Set)
                || desired::nodes(&cx.spec.volumes[*name]).any(starts)
        };
        if volumes.iter().any(is_own) {
            // Entries to heal must not delay a daemon once the options are set, because nothing else heals them.
            let is_needed =
                |condition: &&Condition| step.verb == Verb::Set || condition.subject.kind != SubjectKind::Volume;
            let needed: Vec<Condition> = required.iter().filter(is_needed).cloned().collect();
            step.requires.extend(needed);
            step.hazards.push(Hazard::Cluster);
            if let Some(blocked) = &obstacle {
                step.work = Work::Blocked(blocked.clone());
            }
        } else if !changes_cib(step) {
            continue;
        }
        if let (Work::Run(run), false) = (&mut step.work, restarted.is_empty()) {
            run.risk = Risk::Disruptive;
            run.impact.extend(restarted.iter().map(|name| format!("service {name} restarts once to use lockstep")));
        }
    }
}

/// Everything that any step of the switch requires, apart from the other steps of the switch.
fn shared_conditions(cx: &PlanContext<'_>, volumes: &[&VolumeName], found: &Assessment) -> BTreeSet<Condition> {
    let is_part = |step: &&Step| changes_cib(step) || volumes.iter().any(|name| changes_options(step, name));
    let mut required: BTreeSet<Condition> =
        found.steps.iter().filter(is_part).flat_map(|step| step.requires.iter().cloned()).collect();
    required.insert(conditions::has_dc(cx.spec));
    for name in volumes {
        required.remove(&desired::options_set(name));
        for node in desired::nodes(&cx.spec.volumes[*name]) {
            required.remove(&daemon::running(name, node));
            required.extend(daemon::installed(cx, name, node));
            required.insert(conditions::member_joined(cx.spec, node));
        }
    }
    required
}

/// Why Pacemaker would not take over the new mount resource now.
fn obstacle(cx: &PlanContext<'_>, volumes: &[&VolumeName], found: &Assessment) -> Option<Blocked> {
    let seen = PacemakerState::observed(cx);
    let cib = &seen.known()?.cib;
    let mut services = volumes.iter().filter_map(|name| desired::service(cx.spec, name));
    if let Some(name) = services.find(|name| cib.is_frozen(name.as_str())) {
        let because = format!("service {name} is frozen, and must restart to use lockstep");
        let hint = Some(format!("run `bricklayer service unfreeze {name}` first"));
        return Some(Blocked { cause: Cause::Refused, because, hint });
    }
    found.steps.iter().filter(|step| changes_cib(step)).find_map(|step| match &step.work {
        Work::Blocked(blocked) => Some(blocked.clone()),
        Work::Run(_) | Work::Wait(_) => None,
    })
}
