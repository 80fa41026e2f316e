//! What the parts of a removal share: its phases, and the form of its steps.

use super::state::Remains;
use crate::desired::subjects;
use crate::model::{
    Command, Condition, NodeName, Place, Risk, Sentence, Step, Subject, SubjectKind, SubjectState, Verb,
};
use crate::plan::planner::Assessment;

/// The steps of a removal, in phases. A phase starts when no step of an earlier phase is left, on any node.
pub(super) struct Phases<'f> {
    found: &'f mut Assessment,
    /// The condition that the latest phase with steps is complete.
    previous: Option<Condition>,
}

impl<'f> Phases<'f> {
    pub(super) fn new(found: &'f mut Assessment) -> Self {
        Self { found, previous: None }
    }

    pub(super) fn add(&mut self, name: &str, steps: impl IntoIterator<Item = Step>) {
        let complete = Subject::new(SubjectKind::Removal, format!("phase `{name}`")).is(SubjectState::Complete);
        let previous = self.previous.clone();
        for mut step in steps {
            step.requires.extend(previous.clone());
            self.found.add_step(step.provides(complete.clone()));
            self.previous = Some(complete.clone());
        }
    }
}

impl Remains<'_> {
    pub(super) fn subject(&self) -> Subject {
        Subject::new(SubjectKind::Removal, &self.cx.spec.cluster)
    }

    pub(super) fn member(&self, node: &NodeName) -> Subject {
        subjects::member(self.cx.spec, node)
    }

    pub(super) fn machine(&self, node: &NodeName) -> Subject {
        Subject::on(SubjectKind::Removal, &self.cx.spec.cluster, node)
    }
}

/// A step on the node of its `subject`. It is disruptive, so that no run without `--allow` removes anything.
pub(super) fn on_node(subject: &Subject, verb: Verb, summary: &str, command: Command, impact: &str) -> Step {
    let node = subject.node.as_ref().expect("the subject is on a node");
    Step::run(subject, verb, Sentence::new(summary).on(node), Place::On(node.clone()), command)
        .at_risk(Risk::Disruptive, impact)
}
