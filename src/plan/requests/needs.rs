//! The steps of the planners that a request needs in addition to its own.

use crate::desired::{Spec, subjects};
use crate::model::{NodeName, Step, Subject, SubjectKind, Verb, VolumeName};

pub(super) enum Need {
    /// The steps that do this to the subject.
    Step(Subject, Verb),
    /// All steps about the subject.
    Subject(Subject),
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
            Self::Node(node) => {
                [subjects::node(node), subjects::peer(node), subjects::guard(node)].contains(&step.subject)
                    || (on.as_ref() == Some(node) && *kind != SubjectKind::Mount)
            }
            Self::Mounts(node) => on.as_ref() == Some(node) && *kind == SubjectKind::Mount,
        }
    }
}

/// The waits until Pacemaker can act, or the reason why it cannot.
pub(super) fn pacemaker(spec: &Spec) -> Vec<Need> {
    vec![Need::Subject(subjects::cib(spec)), Need::Subject(subjects::cluster(spec))]
}

/// The start of the volume's stopped bricks.
pub(super) fn bricks(volume: &VolumeName) -> Need {
    Need::Step(subjects::volume(volume), Verb::Serve)
}

/// The wait for the heal of a volume, and the step that speeds it up.
pub(super) fn heal(volume: &VolumeName) -> [Need; 2] {
    [Verb::Heal, Verb::HealNow].map(|verb| Need::Step(subjects::volume(volume), verb))
}

/// Everything that returns a node to service.
pub(super) fn whole_node(spec: &Spec, node: &NodeName) -> Vec<Need> {
    let volumes = spec.volumes.keys().flat_map(|volume| heal(volume).into_iter().chain([bricks(volume)]));
    pacemaker(spec).into_iter().chain([Need::Node(node.clone()), Need::Mounts(node.clone())]).chain(volumes).collect()
}
