//! The groups of steps that several requests need.

use crate::model::{NodeName, ServiceName, Step, Subject, SubjectKind, Verb};

/// Whether a step changes Pacemaker's configuration, or waits until Pacemaker can act on it.
pub(super) fn configures_pacemaker(step: &Step) -> bool {
    matches!(step.subject.kind, SubjectKind::Cib | SubjectKind::Cluster)
}

pub(super) fn controls(service: &ServiceName, step: &Step) -> bool {
    let is_its_own = step.subject.kind == SubjectKind::Service && step.subject.name == service.as_str();
    is_its_own || configures_pacemaker(step)
}

pub(super) fn fences(node: &NodeName, step: &Step) -> bool {
    step.subject.kind == SubjectKind::Fencing && step.subject.name == node.as_str()
}

/// Whether a step overrides the split-brain guard, to start glusterd without a replica that is off for good.
pub(super) fn continues_alone(step: &Step) -> bool {
    step.subject.kind == SubjectKind::Guard && step.verb == Verb::ServeAlone
}

/// Whether a step starts the bricks of a volume or heals it.
pub(super) fn heals_volume(step: &Step) -> bool {
    step.subject.kind == SubjectKind::Volume && matches!(step.verb, Verb::Serve | Verb::Heal | Verb::HealNow)
}

/// Whether a plan step returns `node` to service after maintenance, including brick starts and heals.
pub(super) fn restores_node(node: &NodeName, step: &Step) -> bool {
    let Subject { kind, name, node: on } = &step.subject;
    match kind {
        SubjectKind::Cib | SubjectKind::Cluster => on.as_ref().is_none_or(|on| on == node),
        SubjectKind::Node | SubjectKind::Peer | SubjectKind::Guard => name == node.as_str(),
        SubjectKind::Volume => heals_volume(step),
        _ => on.as_ref() == Some(node),
    }
}
