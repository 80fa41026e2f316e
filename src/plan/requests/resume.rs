//! Plans `node resume`: first the bricks of the node, then their heal, then the cluster, and only then services.
//!
//! The regular planners provide most steps. This module adds two: ending standby and removing the drain marker.

use super::needs;
use super::needs::Need;
use super::request::RequestPlanner;
use crate::desired::{Brick, Spec, VolumeState, conditions};
use crate::model::{
    Condition, Difference, Hazard, Lane, Next, NodeName, Observed, Place, Risk, Sentence, Step, Subject, SubjectKind,
    SubjectState, Verb, VolumeName, Work,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::gate_rules;
use crate::plan::planner::Assessment;
use crate::plan::rejoin::{drained_survivor, explain_stale_replicas, healed_before_return, unprotected_service};
use crate::plan::safety::Rule;
use crate::tools::{node as files, pacemaker};

pub(super) struct Resume<'a>(pub(super) &'a NodeName);

impl RequestPlanner for Resume<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        gate_rules::wait_for_opening(cluster, Some(self.0), found);
    }

    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        explain_stale_replicas(cx, self.0, found);
        assess(cx, self.0, found);
    }

    fn needs(&self, cx: &PlanContext<'_>, _: &[&Step]) -> Vec<Need> {
        needs::whole_node(cx.spec, self.0)
    }

    fn goal(&self, _: &Spec) -> Condition {
        conditions::node_resumed(self.0)
    }
}

fn subject(node: &NodeName) -> Subject {
    Subject::new(SubjectKind::Resume, node)
}

/// The bricks that `node` is to serve, each with the name of its volume.
pub(super) fn bricks<'a>(
    cx: &'a PlanContext<'_>,
    node: &'a NodeName,
) -> impl Iterator<Item = (&'a VolumeName, &'a Brick)> {
    let started = cx.spec.volumes.iter().filter(|(_, volume)| volume.state == VolumeState::Started);
    let all = started.flat_map(|(name, volume)| volume.bricks.iter().map(move |brick| (name, brick)));
    all.filter(move |(_, brick)| brick.node == *node)
}

/// Resumes a drained node once `service recover` has removed the other replicas and has configured Pacemaker for that.
/// Until then, the node stays in standby, so that no service starts on its stale replica.
pub(super) fn after_recovery(cx: &PlanContext<'_>, found: &mut Assessment) {
    if let Some(node) = drained_survivor(cx)
        && found.met.contains(&conditions::pacemaker_configured(cx.spec))
    {
        let blocked = unprotected_service(cx, node).and_then(|service| {
            let because = format!("service {service} has no strict heal gate, and would also start on a stale replica");
            let hint = format!("to accept that, run {}", cx.suggest(Next::Recover(service.as_str(), node.as_str())));
            Rule::RecoverUngatedService.block(because, hint)
        });
        let Some(blocked) = blocked else { return assess(cx, node, found) };
        // No service starts in standby, so there is nothing to wait for.
        found.steps.retain(|step| !matches!(step.work, Work::Wait(_)));
        found.add_step(blocked.step(&subject(node), Verb::Admit, format!("take {node} out of standby")));
    }
}

pub(super) fn assess(cx: &PlanContext<'_>, node: &NodeName, found: &mut Assessment) {
    let mut ready = healed_before_return(cx, node);
    if cx.spec.has_manager() {
        ready.push(conditions::member_joined(cx.spec, node));
    }
    ready.extend(Some(conditions::bans_placed(node)).filter(|placed| found.is_planned(placed)));
    end_standby(cx, node, &ready, found);
    let unmarked = subject(node).is(SubjectState::Unmarked);
    match cx.is_drained(node) {
        Some(true) => {
            let summary = Sentence::new("remove the drain marker").on(node);
            let step =
                Step::run(&subject(node), Verb::Unmark, summary, Place::On(node.clone()), files::unmark_drained())
                    .because(Difference::ended(files::DRAINED, "marker file"))
                    .requires(subject(node).is(SubjectState::OutOfStandby))
                    .provides(unmarked);
            found.add_step(ready.into_iter().fold(step, Step::requires));
        }
        Some(false) => {
            let is_met = |condition: &Condition| found.met.contains(condition);
            if ready.iter().all(is_met) && is_met(&subject(node).is(SubjectState::OutOfStandby)) {
                found.met(conditions::node_resumed(node));
            }
        }
        None => {}
    }
}

fn end_standby(cx: &PlanContext<'_>, node: &NodeName, ready: &[Condition], found: &mut Assessment) {
    let out_of_standby = subject(node).is(SubjectState::OutOfStandby);
    let seen = if cx.spec.has_manager() { PacemakerState::observed(cx) } else { return found.met(out_of_standby) };
    let (place, provisional) = match &seen {
        Observed::Known(pacemaker) if !pacemaker.cib.is_standby(node.as_str()) => return found.met(out_of_standby),
        Observed::Known(pacemaker) => (pacemaker.node.clone(), false),
        Observed::Pending(_) => (node.clone(), true),
        Observed::Unknown(why) => return found.unknown(out_of_standby, why),
    };
    let summary = Sentence::new("take").node(node).words("out of standby");
    let command = pacemaker::standby(node.as_str(), false);
    let step = Step::run(&subject(node), Verb::Admit, summary, Place::On(place), command)
        .because(Difference::state("standby", "on", "off"))
        .in_lane(Lane::Cib)
        .endangers(Hazard::Cluster)
        .at_risk(Risk::Safe, format!("services with `failback` move back to {node}"))
        .provides(out_of_standby)
        .provisional_if(provisional);
    found.add_step(ready.iter().cloned().fold(step, Step::requires));
}
