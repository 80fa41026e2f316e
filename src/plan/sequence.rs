//! Orders steps in phases: all nodes complete one phase before any node begins the next.

use crate::desired::{Spec, subjects};
use crate::model::{Command, Condition, NodeName, Place, Sentence, Step, Subject, SubjectState, Verb};
use crate::plan::planner::{Assessment, POLL};

pub(crate) struct Sequence {
    cluster: Subject,
    /// The conditions of the earlier phases that are not complete.
    required: Vec<Condition>,
    steps: Vec<Step>,
}

impl Sequence {
    pub(crate) fn new(spec: &Spec) -> Self {
        Self::about(subjects::cluster(spec))
    }

    pub(crate) fn about(cluster: Subject) -> Self {
        Self { cluster, required: Vec::new(), steps: Vec::new() }
    }

    pub(crate) fn run(&self, node: &NodeName, verb: Verb, summary: impl Into<String>, command: Command) -> Step {
        let subject = Subject { node: Some(node.clone()), ..self.cluster.clone() };
        Step::run(&subject, verb, Sentence::new(summary).on(node), Place::On(node.clone()), command)
    }

    pub(crate) fn wait(&self, verb: Verb, summary: &str) -> Step {
        Step::wait(&self.cluster, verb, summary, POLL)
    }

    /// Adds the phase that leads to `state`. Without steps, it was observed to be complete.
    pub(crate) fn then(&mut self, state: SubjectState, steps: Vec<Step>) {
        if steps.is_empty() {
            return;
        }
        let reached = self.cluster.is(state);
        for mut step in steps {
            self.delay(&mut step);
            self.steps.push(step.provides(reached.clone()));
        }
        self.required.push(reached);
    }

    /// Makes the later phases wait for a condition that another planner provides.
    pub(crate) fn then_require(&mut self, condition: Condition) {
        self.required.push(condition);
    }

    /// Makes a step wait for all phases so far.
    pub(crate) fn delay(&self, step: &mut Step) {
        step.requires.extend(self.required.iter().cloned());
    }

    /// Adds the steps to the plan. Returns whether all phases are complete.
    pub(crate) fn finish(self, found: &mut Assessment) -> bool {
        let is_complete = self.steps.is_empty();
        found.steps.extend(self.steps);
        is_complete
    }
}
