//! Plans one-time requests, such as `service relocate` and `node drain`. Each has a line in `planner`.

pub(crate) mod confirm_off;
mod disable;
mod drain;
mod drill;
mod enable;
mod fence;
mod forget;
mod freeze;
mod heal;
pub(crate) mod needs;
mod rebalance;
pub(crate) mod recover;
mod recover_cluster;
mod relocate;
mod replace;
pub(crate) mod request;
mod restart;
mod resume;
pub(crate) mod service;
mod update;

use std::collections::BTreeSet;

use super::pacemaker::context::RunningCluster;
use super::planner::{Assessment, Planner};
use crate::desired::Spec;
use crate::model::{
    BackupRequest, Cause, Next, PutBackRequest, Request, Roles, Rotation, ServiceName, SnapshotRequest, Step, StepId,
    Verb, Work,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use request::RequestPlanner;

/// The planners of the requests that belong to a feature.
pub(crate) struct RequestRoles {
    pub(crate) backup: fn(&BackupRequest) -> Box<dyn RequestPlanner + '_>,
    pub(crate) snapshot: fn(&SnapshotRequest) -> Box<dyn RequestPlanner + '_>,
    pub(crate) put_back: fn(&PutBackRequest) -> Box<dyn RequestPlanner + '_>,
    pub(crate) restart_container: for<'a> fn(&'a ServiceName, &'a str) -> Box<dyn RequestPlanner + 'a>,
    pub(crate) rotate: fn(Rotation) -> Box<dyn RequestPlanner>,
    pub(crate) stop_cluster: fn(degraded: bool) -> Box<dyn RequestPlanner>,
    pub(crate) start_cluster: fn(degraded: bool) -> Box<dyn RequestPlanner>,
    pub(crate) readdress: fn() -> Box<dyn RequestPlanner>,
}

fn planner(request: &Request) -> Box<dyn RequestPlanner + '_> {
    let roles = RequestRoles::FILLED;
    match request {
        Request::Enable(service) => Box::new(enable::Enable(service)),
        Request::Disable(service) => Box::new(disable::Disable(service)),
        Request::Freeze(service) => Box::new(freeze::Freeze(service)),
        Request::Unfreeze(service) => Box::new(freeze::Unfreeze(service)),
        Request::Forget(service) => Box::new(forget::Forget(service)),
        Request::Relocate(service, to) => Box::new(relocate::Relocate(service, to)),
        Request::Restart(service) => Box::new(restart::Restart(service)),
        Request::RestartContainer(service, name) => (roles.restart_container)(service, name),
        Request::Recover(service, from) => Box::new(recover::Recover(service, from)),
        Request::RecoverCluster(off) => Box::new(recover_cluster::RecoverCluster(off)),
        Request::Backup(request) => (roles.backup)(request),
        Request::Snapshot(request) => (roles.snapshot)(request),
        Request::PutBack(request) => (roles.put_back)(request),
        Request::Rotate(keys) => (roles.rotate)(*keys),
        Request::Heal(volume) => Box::new(heal::HealVolume(volume)),
        Request::Rebalance(name) => Box::new(rebalance::RebalanceVolume { name, has_begun: false }),
        Request::AwaitRebalance(name) => Box::new(rebalance::RebalanceVolume { name, has_begun: true }),
        Request::Fence(node, since) => Box::new(fence::FenceTest(node, since.as_deref())),
        Request::Measured(node, ms) => Box::new(fence::SaveTime(node, *ms)),
        Request::Drilled(service, record) => Box::new(drill::SaveDrill(service, record)),
        Request::ConfirmOff(node) => Box::new(confirm_off::ConfirmOff(node)),
        Request::Drain(node) => Box::new(drain::DrainNode(node)),
        Request::Resume(node) => Box::new(resume::Resume(node)),
        Request::Update(turn) => Box::new(update::UpdateNode(turn)),
        Request::StopCluster { degraded } => (roles.stop_cluster)(*degraded),
        Request::StartCluster { degraded } => (roles.start_cluster)(*degraded),
        Request::Readdress => (roles.readdress)(),
        Request::Replace(node) => Box::new(replace::ReplaceNode(node)),
    }
}

pub(super) fn refusal(spec: &Spec, request: &Request) -> Option<Step> {
    planner(request).refusal(spec)
}

/// The steps of a request that needs no planner. `None` if one is blocked, because a planner may have the cause.
pub(super) fn assess_alone(cx: &PlanContext<'_>) -> Option<Assessment> {
    let request = cx.intent.request.as_ref().filter(|request| planner(request).is_self_contained(cx))?;
    let mut found = Assessment::default();
    OnNodes.assess(cx, &mut found);
    if found.steps.iter().any(|step| matches!(step.work, Work::Blocked(_))) {
        return None;
    }
    keep_needed_steps(cx, request, &mut found);
    Some(found)
}

pub(super) struct InPacemaker;

impl Planner for InPacemaker {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let Some(request) = cx.intent.request.as_ref().filter(|_| cx.spec.has_manager()) else { return };
        if let Some(pacemaker) = PacemakerState::observed(cx).known() {
            add_own_steps(found, |found| {
                planner(request).in_pacemaker(&RunningCluster { cx, pacemaker }, found);
            });
        }
    }
}

pub(super) struct OnNodes;

impl Planner for OnNodes {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if let Some(request) = &cx.intent.request {
            add_own_steps(found, |found| planner(request).on_nodes(cx, found));
        }
    }
}

/// Runs `plan`, and marks the steps that it adds as those of the request.
fn add_own_steps(found: &mut Assessment, plan: impl FnOnce(&mut Assessment)) {
    let earlier: BTreeSet<StepId> = found.steps.iter().map(|step| step.id.clone()).collect();
    plan(found);
    let added = found.steps.iter().map(|step| &step.id).filter(|id| !earlier.contains(*id));
    found.requested.extend(added.cloned());
}

/// Removes the steps that the request does not need. If none is left and its goal is not met, the request is blocked.
pub(super) fn keep_needed_steps(cx: &PlanContext<'_>, request: &Request, found: &mut Assessment) {
    let request = planner(request);
    let own: Vec<&Step> = found.steps.iter().filter(|step| found.requested.contains(&step.id)).collect();
    let needs = request.needs(cx, &own);
    found.steps.retain(|step| found.requested.contains(&step.id) || needs.iter().any(|need| need.covers(step)));
    needs::explain_missing_quorum(cx, found);
    let goal = request.goal(cx.spec);
    if !found.steps.is_empty() || found.met.contains(&goal) {
        return;
    }
    let because = match found.unknown.get(&goal) {
        Some(why) => format!("it is not known whether {goal}: {why}"),
        None => format!("it is not known whether {goal}"),
    };
    let hint = format!("run {} to see what does not answer", cx.suggest(Next::Status));
    found.add_step(Step::blocked(&goal.subject, Verb::Verify, "complete the request", Cause::Unknown, because, hint));
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use crate::model::{Answer, Facts, Failure, Intent, Request, ServiceName, VolumeName};
    use crate::plan::draft;

    #[test]
    fn a_request_is_not_fulfilled_while_no_node_answers() {
        let text = include_bytes!("../../../tests/specs/quickstart.yaml").to_vec();
        let spec = crate::spec::from_bytes("quickstart.yaml", text).spec.unwrap();
        let enable = Request::Enable(ServiceName::new("db").unwrap());
        for request in [enable, Request::Heal(VolumeName::new("data").unwrap())] {
            let intent = Intent { request: Some(request.clone()), ..Intent::default() };
            let mut facts = Facts::default();
            let plan = loop {
                let (plan, questions) = draft(&spec, &facts, &intent);
                if questions.is_empty() {
                    break plan;
                }
                for (node, commands) in questions {
                    for command in commands {
                        let outcome = Err(Failure::Unreachable("no power".to_owned()));
                        facts.record(&node, command, Answer::new(outcome, Timestamp::UNIX_EPOCH));
                    }
                }
            };
            assert_eq!(plan.blocked().count(), 1, "{request:?}: {:#?}", plan.steps);
            assert!(!plan.can_proceed());
        }
    }
}
