//! Narrows a plan to the steps of one request, such as `node drain`, and checks whether the request is fulfilled.

use std::collections::BTreeSet;

use super::planner::Assessment;
use crate::desired::{Spec, conditions};
use crate::model::{Cause, Condition, NodeName, Request, ServiceName, Step, Subject, SubjectKind, Verb};
use crate::observed::PlanContext;
use crate::plan::rejoin;
use crate::tools::guard;

/// The condition that shows that a user's request, such as `node drain`, is fulfilled.
fn goal(spec: &Spec, request: &Request) -> Condition {
    match request {
        Request::Heal(volume) => conditions::volume_healed(volume),
        Request::Drain(node) => conditions::node_drained(node),
        Request::Resume(node) | Request::Replace(node) => conditions::node_resumed(node),
        _ => conditions::pacemaker_answers(spec),
    }
}

/// Removes the plan steps that a user's request, such as `node drain`, does not need. An empty plan is no proof of
/// success: the request is fulfilled only if its goal was observed to be met.
pub(super) fn remove_unrelated_steps(cx: &PlanContext<'_>, request: &Request, found: &mut Assessment) {
    // A heal gate opens after the heal, so the heal belongs to a relocation that waits for the gate.
    let waits = found.steps.iter().filter(|step| step.subject.kind == SubjectKind::Gate);
    let volumes: BTreeSet<String> = waits.map(|wait| wait.subject.name.clone()).collect();
    let opens_gate = |step: &Step| volumes.contains(&step.subject.name) && heals_volume(step);
    found.steps.retain(|step| belongs_to(cx, request, step) || opens_gate(step));
    let goal = goal(cx.spec, request);
    if !found.steps.is_empty() || found.met.contains(&goal) {
        return;
    }
    let because = match found.unknown.get(&goal) {
        Some(why) => format!("it is not known whether {goal}: {why}"),
        None => format!("it is not known whether {goal}"),
    };
    let hint = "run `bricklayer status` to see what does not answer";
    found.add_step(Step::blocked(&goal.subject, Verb::Verify, "complete the request", Cause::Unknown, because, hint));
}

/// Whether a plan step belongs to a user's request, such as `node drain`. Other steps are left for `apply`.
fn belongs_to(cx: &PlanContext<'_>, request: &Request, step: &Step) -> bool {
    let Subject { kind, ref name, .. } = step.subject;
    match request {
        Request::Heal(volume) => {
            kind == SubjectKind::Volume && name == volume.as_str() && matches!(step.verb, Verb::Heal | Verb::HealNow)
        }
        Request::Drain(_) => {
            matches!(kind, SubjectKind::Drain | SubjectKind::Service)
                || step.verb == Verb::HealNow
                || configures_pacemaker(step)
        }
        Request::Resume(node) => kind == SubjectKind::Resume || restores_node(node, step),
        Request::Replace(node) => {
            matches!(kind, SubjectKind::Resume | SubjectKind::Replace)
                || restores_node(node, step)
                || updates_split_brain_guard(step)
                || adds_replicas(cx, node, step)
        }
        Request::Fence(node, _) => fences(node, step) || configures_pacemaker(step),
        Request::ConfirmOff(node) => fences(node, step) || continues_alone(step) || configures_pacemaker(step),
        Request::Recover(service, _) => {
            matches!(kind, SubjectKind::Recovery | SubjectKind::Fencing | SubjectKind::Resume)
                || rejoin::drained_survivor(cx).is_some_and(|node| starts_daemons(node, step))
                || continues_alone(step)
                || controls(service, step)
        }
        // A service moves only once the heal gate of the new node is open.
        Request::Relocate(service, _) => kind == SubjectKind::Gate || controls(service, step),
        Request::Enable(service)
        | Request::Disable(service)
        | Request::Freeze(service)
        | Request::Unfreeze(service)
        | Request::Forget(service)
        | Request::Restart(service) => controls(service, step),
        Request::Measured(..) => configures_pacemaker(step),
    }
}

/// Whether a step changes Pacemaker's configuration, or waits until Pacemaker can act on it.
fn configures_pacemaker(step: &Step) -> bool {
    matches!(step.subject.kind, SubjectKind::Cib | SubjectKind::Cluster)
}

fn controls(service: &ServiceName, step: &Step) -> bool {
    let is_its_own = step.subject.kind == SubjectKind::Service && step.subject.name == service.as_str();
    is_its_own || configures_pacemaker(step)
}

fn fences(node: &NodeName, step: &Step) -> bool {
    step.subject.kind == SubjectKind::Fencing && step.subject.name == node.as_str()
}

/// Whether a step overrides the split-brain guard, to start glusterd without a replica that is off for good.
fn continues_alone(step: &Step) -> bool {
    step.subject.kind == SubjectKind::Guard && step.verb == Verb::ServeAlone
}

/// Whether a step updates the paths of bricks in the split-brain guard of a node. They can differ after a replacement.
fn updates_split_brain_guard(step: &Step) -> bool {
    let Subject { kind, name, .. } = &step.subject;
    *kind == SubjectKind::Guard || (*kind == SubjectKind::File && name == guard::UNIT_FILE)
}

/// Whether a step starts the bricks of a volume or heals it.
fn heals_volume(step: &Step) -> bool {
    step.subject.kind == SubjectKind::Volume && matches!(step.verb, Verb::Serve | Verb::Heal | Verb::HealNow)
}

/// Whether a step adds the bricks of `node` to a volume that has continued without them.
fn adds_replicas(cx: &PlanContext<'_>, node: &NodeName, step: &Step) -> bool {
    step.verb == Verb::Grow && rejoin::volumes_without(cx, node).iter().any(|name| name.as_str() == step.subject.name)
}

/// Whether a plan step returns `node` to service, except for mounts and heals, which depend on other replicas.
fn starts_daemons(node: &NodeName, step: &Step) -> bool {
    restores_node(node, step)
        && step.subject.kind != SubjectKind::Mount
        && !matches!(step.verb, Verb::Heal | Verb::HealNow)
}

/// Whether a plan step returns `node` to service after maintenance, including brick starts and heals.
fn restores_node(node: &NodeName, step: &Step) -> bool {
    let Subject { kind, name, node: on } = &step.subject;
    match kind {
        SubjectKind::Cib | SubjectKind::Cluster => on.as_ref().is_none_or(|on| on == node),
        SubjectKind::Node | SubjectKind::Peer | SubjectKind::Guard => name == node.as_str(),
        SubjectKind::Volume => heals_volume(step),
        _ => on.as_ref() == Some(node),
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use crate::model::{Answer, Facts, Failure, Intent, Request, ServiceName, VolumeName};
    use crate::plan::draft;

    #[test]
    fn a_request_is_not_fulfilled_while_no_node_answers() {
        let text = include_bytes!("../../specs/quickstart.yaml").to_vec();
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
