//! The part of `status` about the next failure: where each service can fail over to, and what would prevent that.

use crate::model::{FailoverStatus, Fault, NodeFailure, UnknownReason};
use crate::observed::failover::{self, Gaps, Readiness};
use crate::observed::fence_checks::{FenceChecks, PathState};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, next_boot};
use crate::report::problems::ProblemList;

/// The problems and reminders that `status` lists.
pub(super) struct Reasons<'a> {
    pub(super) degraded: &'a mut ProblemList,
    pub(super) unknown: &'a mut ProblemList,
    pub(super) reminders: &'a mut Vec<String>,
}

/// Call this after the other checks of the present state: a gap is left out if another reason already explains it.
pub(super) fn status(cx: &PlanContext<'_>, reasons: Reasons<'_>) -> Vec<FailoverStatus> {
    let Reasons { degraded, unknown, reminders } = reasons;
    let seen = PacemakerState::observed(cx);
    let Some(pacemaker) = seen.known() else { return Vec::new() };
    for (path, state) in &FenceChecks::observed(cx, pacemaker).0 {
        match state {
            PathState::Broken(why) if !degraded.texts().any(|it| it == why) => {
                let fault = if cx.answers(&path.target) { Fault::Other } else { Fault::symptom_of(&path.target) };
                degraded.push(fault.because(why.clone()));
            }
            PathState::Unknown(why) if *why != UnknownReason::NotAsked => {
                unknown.push(format!("fence device {} could not be checked: {why}", path.device));
            }
            _ => {}
        }
    }
    degraded.extend(next_boot::problems(cx, pacemaker));
    degraded.extend(units_at_boot(cx));
    degraded.extend(failover::missing_on_owners(cx, pacemaker));
    let (is_degraded, is_unknown) = (!degraded.is_empty(), !unknown.is_empty());
    let mut all = Vec::new();
    for readiness in failover::of_all_services(cx, pacemaker) {
        let specific = readiness.gaps.on_node.clone();
        let status = summarize(readiness);
        let sentence = status.sentence();
        let fault = if cx.answers(&status.node) { Fault::Other } else { Fault::symptom_of(&status.node) };
        match status.ready {
            Some(false) if !is_degraded => degraded.push(fault.because(sentence)),
            Some(false) if !specific.is_empty() => {
                degraded.push(FailoverStatus { missing: specific, ..status.clone() }.sentence());
            }
            None if !is_unknown => unknown.push(sentence),
            Some(true) if !status.covers.contains(&NodeFailure::PulledPlug) => reminders.push(sentence),
            _ => {}
        }
        all.push(status);
    }
    all
}

fn summarize(Readiness { service, node, covers, gaps, awaits_upgrade }: Readiness<'_>) -> FailoverStatus {
    let Gaps { in_cluster, on_node, unknown } = gaps;
    let (ready, covers, missing) = match ([in_cluster, on_node].concat(), unknown) {
        (missing, _) if !missing.is_empty() => (Some(false), Vec::new(), missing),
        (_, unknown) if !unknown.is_empty() => (None, Vec::new(), unknown),
        _ => (Some(true), covers, Vec::new()),
    };
    FailoverStatus { service: service.clone(), node: node.clone(), ready, covers, missing, awaits_upgrade }
}

fn units_at_boot(cx: &PlanContext<'_>) -> Vec<String> {
    let mut reasons = Vec::new();
    for (name, service) in cx.spec.present_services() {
        for unit in failover::managed_units(name, service) {
            for node in cx.spec.nodes.keys().filter(|node| failover::started_at_boot(cx, node, &unit)) {
                reasons.push(format!(
                    "{node} starts {unit} at boot, so Pacemaker then restarts service {name}: run `systemctl disable \
                     {unit}` there"
                ));
            }
        }
    }
    reasons
}
