//! Approval: which steps may run after a user approved a plan.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::{Difference, Plan, Risk, Run, Sentence, Step, StepId, SubjectKind, Verb, Work};

/// The steps of a plan that a user has reviewed and approved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Approval {
    steps: BTreeMap<StepId, ApprovedStep>,
    waits: BTreeSet<StepId>,
}

/// A step as the user approved it, kept to detect whether re-planning changes it or raises its risk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct ApprovedStep {
    provisional: bool,
    /// The fields that the step changes, and their new values.
    changes: BTreeSet<(String, Option<String>)>,
    risk: Risk,
    impact: Vec<Sentence>,
}

impl Approval {
    /// Approves the steps and waits of `plan` that are not blocked.
    #[must_use]
    pub fn of(plan: &Plan) -> Self {
        let mut approval = Self::default();
        for step in plan.steps.iter().filter(|step| !step.is_stuck()) {
            let Step { id, work, .. } = &**step;
            match work {
                Work::Run(run) => _ = approval.steps.insert(id.clone(), ApprovedStep::of(step, run)),
                Work::Wait(_) => _ = approval.waits.insert(id.clone()),
                Work::Blocked(_) => {}
            }
        }
        approval
    }

    /// Returns why a step needs a new approval, or `None` if the user has approved it.
    ///
    /// A provisional step was shown before its details were known. They may change, but the risk may not increase.
    /// A step can be part of another step or of a wait. A service that a run has stopped never waits for a user.
    #[must_use]
    pub fn objection(&self, step: &Step, run: &Run) -> Option<&'static str> {
        let ends_pause = step.subject.kind == SubjectKind::Service && step.verb == Verb::Resume;
        if ends_pause || step.part_of.as_ref().is_some_and(|id| self.waits.contains(id) || self.steps.contains_key(id))
        {
            return None;
        }
        let Some(approved) = self.steps.get(&step.id) else {
            return Some("it was not in the approved plan");
        };
        let is_known = |impact| approved.impact.contains(impact);
        if run.risk > approved.risk || (run.risk > Risk::Safe && !run.impact.iter().all(is_known)) {
            return Some("it is more dangerous than in the approved plan");
        }
        // Only the new values are compared: another step may have made a part of the change or altered the old values.
        let is_shown = |change: &Difference| approved.changes.contains(&(change.field.clone(), change.to.clone()));
        let is_same = approved.provisional || step.why.iter().all(is_shown);
        (!is_same).then_some("it changes more than in the approved plan")
    }
}

impl ApprovedStep {
    fn of(step: &Step, run: &Run) -> Self {
        let changes = step.why.iter().map(|change| (change.field.clone(), change.to.clone())).collect();
        Self { provisional: step.provisional, changes, risk: run.risk, impact: run.impact.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{ClusterName, Command, NodeName, Place, PlannedStep, Program, StepState, Subject};

    fn step(verb: Verb, value: &str) -> Step {
        let place = Place::On(NodeName::new("node01").unwrap());
        let command = Command::changes(Program::Tool("gluster"), ["volume", value]);
        let step = Step::run(&Subject::new(SubjectKind::Volume, "data"), verb, "change volume data", place, command);
        step.because(Difference::new("value", value))
    }

    fn objection(approved: Step, planned: &Step) -> Option<&'static str> {
        let steps = vec![PlannedStep { step: approved, state: StepState::Ready }];
        let plan = Plan { cluster: ClusterName::new("c1").unwrap(), steps, findings: vec![] };
        let Work::Run(run) = &planned.work else { panic!("it is a step to run") };
        Approval::of(&plan).objection(planned, run)
    }

    #[test]
    fn a_step_needs_a_new_approval_if_it_is_new_or_changes_more_or_is_more_dangerous() {
        let set = || step(Verb::Set, "a");
        let provisional = || set().provisional_if(true);
        let other = step(Verb::Set, "b");
        let stops = || set().at_risk(Risk::Disruptive, "db stops");
        assert_eq!(objection(set(), &set()), None);
        assert_eq!(objection(set(), &step(Verb::Start, "a")), Some("it was not in the approved plan"));
        assert_eq!(objection(set(), &other), Some("it changes more than in the approved plan"));
        assert_eq!(objection(provisional(), &other), None);
        assert_eq!(objection(provisional(), &stops()), Some("it is more dangerous than in the approved plan"));
        assert_eq!(objection(stops(), &set()), None);
        let stops_more = stops().at_risk(Risk::Disruptive, "web stops");
        assert_eq!(objection(stops(), &stops_more), Some("it is more dangerous than in the approved plan"));
    }

    #[test]
    fn a_step_that_speeds_up_an_approved_wait_needs_no_approval() {
        let heal =
            || Step::wait(&Subject::new(SubjectKind::Volume, "data"), Verb::Heal, "heal", std::time::Duration::ZERO);
        let now = Step { part_of: Some(heal().id), ..step(Verb::HealNow, "data") };
        assert_eq!(objection(heal(), &now), None);
        assert!(objection(heal(), &step(Verb::Set, "a")).is_some());
    }
}
