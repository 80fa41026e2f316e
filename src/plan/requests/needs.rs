//! The steps of the planners that a request needs in addition to its own.

use crate::desired::{Spec, conditions, subjects};
use crate::model::{Blocked, Cause, Next, NodeName, Step, Subject, SubjectKind, Verb, VolumeName, Work};
use crate::observed::PlanContext;
use crate::observed::corosync::{CorosyncState, waiting_for_all};
use crate::plan::planner::Assessment;

pub(crate) enum Need {
    /// The steps that do this to the subject.
    Step(Subject, Verb),
    /// All steps about the subject.
    Subject(Subject),
    /// All steps about objects of this type.
    Kind(SubjectKind),
    /// The steps that set up a node and start its daemons.
    Node(NodeName),
    /// The steps that mount volumes on a node.
    Mounts(NodeName),
}

impl Need {
    pub(super) fn covers(&self, step: &Step) -> bool {
        let Subject { kind, node: on, .. } = &step.subject;
        match self {
            Self::Step(subject, verb) => step.subject == *subject && step.verb == *verb,
            Self::Subject(subject) => step.subject == *subject,
            Self::Kind(needed) => kind == needed,
            Self::Node(node) => {
                [subjects::node(node), subjects::peer(node), subjects::guard(node)].contains(&step.subject)
                    || (on.as_ref() == Some(node) && *kind != SubjectKind::Mount)
            }
            Self::Mounts(node) => on.as_ref() == Some(node) && *kind == SubjectKind::Mount,
        }
    }
}

/// The waits until Pacemaker can act, or the reason why it cannot.
pub(crate) fn pacemaker(spec: &Spec) -> Vec<Need> {
    vec![Need::Subject(subjects::cib(spec)), Need::Subject(subjects::cluster(spec))]
}

/// The start of the volume's stopped bricks.
pub(crate) fn bricks(volume: &VolumeName) -> Need {
    Need::Step(subjects::volume(volume), Verb::Serve)
}

/// The wait for the heal of a volume, and the step that speeds it up.
pub(crate) fn heal(volume: &VolumeName) -> [Need; 2] {
    [Verb::Heal, Verb::HealNow].map(|verb| Need::Step(subjects::volume(volume), verb))
}

/// Everything that returns a node to service.
pub(super) fn whole_node(spec: &Spec, node: &NodeName) -> Vec<Need> {
    let volumes = spec.volumes.keys().flat_map(|volume| heal(volume).into_iter().chain([bricks(volume)]));
    // After an upgrade of GlusterFS, the other nodes would reject it.
    let peers = spec.nodes.keys().map(|peer| Need::Step(subjects::peer(peer), Verb::Reset));
    pacemaker(spec)
        .into_iter()
        .chain([Need::Node(node.clone()), Need::Mounts(node.clone()), Need::Kind(SubjectKind::QuorumDevice)])
        .chain(volumes)
        .chain(peers)
        .collect()
}

/// Blocks the wait for a DC while the cluster has no quorum, unless the request brings the missing node back.
pub(super) fn explain_missing_quorum(cx: &PlanContext<'_>, found: &mut Assessment) {
    let Some(index) = found.steps.iter().position(|step| step.verb == Verb::ElectDc) else { return };
    let Some(corosync) = CorosyncState::observed(cx) else { return };
    let is_awaited_in_vain = |node: &&NodeName| {
        let joined = conditions::member_joined(cx.spec, node);
        found.steps[index].requires.contains(&joined) && !found.met.contains(&joined) && !found.is_planned(&joined)
    };
    let Some(node) = cx.spec.nodes.keys().find(is_awaited_in_vain) else { return };
    let missing = corosync.missing_for_quorum(node);
    let Some(first) = missing.first() else { return };
    let names = missing.iter().map(|node| node.as_str()).collect::<Vec<_>>().join(" and ");
    let hint = format!("bring {first} back, and run {}", cx.suggest(Next::Apply));
    let hint = if waiting_for_all(cx).any(|waiting| waiting == node) {
        format!("{hint}; if it is off for good, run {}", cx.suggest(Next::ConfirmOff(first)))
    } else {
        hint
    };
    let because = format!("the cluster has no quorum without {names}");
    found.steps[index].work = Work::Blocked(Blocked::new(Cause::Unknown, because, hint));
}
