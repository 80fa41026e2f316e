//! Decides what `watch` logs about a cluster: only what has changed, so that periodic checks do not repeat messages.
//!
//! # Guarantees
//! - While any state is unknown, no step is logged as resolved just because the plan lacks it.
//! - A provisional step is logged only once it is certain.

use std::collections::{BTreeMap, BTreeSet};

use super::log_event::LogEvent;
use crate::model::{Blocked, Cause, Plan, PlannedStep, RunEvent, Sentence, Step, StepId, Work};

/// Remembers what `watch` has already logged about a cluster, so that it logs each event only once.
#[derive(Debug, Default)]
pub struct ChangeLog {
    /// The plan steps that `watch` has already logged as pending changes, with their summaries.
    needed: BTreeMap<StepId, Sentence>,
    /// The plan steps that `watch` has already logged as blocked, with the reasons.
    blocked: BTreeMap<StepId, (Step, Blocked)>,
    failing: BTreeMap<StepId, LastFailure>,
    /// The steps that `watch` ran successfully. They are not logged as resolved when they leave the plan.
    ran: BTreeSet<StepId>,
    waiting: BTreeSet<StepId>,
    findings: BTreeSet<String>,
    /// The last logged reason for waiting for a node's lease.
    lease: Option<String>,
    tick_error: Option<String>,
    is_up_to_date: bool,
}

#[derive(Debug, PartialEq, Eq)]
struct LastFailure {
    why: String,
    is_last_try: bool,
}

impl ChangeLog {
    /// Returns what to log about an event of the reconcile loop.
    pub fn happened(&mut self, event: &RunEvent) -> Vec<LogEvent> {
        match event {
            RunEvent::Planned(plan) => self.planned(plan),
            RunEvent::Ran { id, summary, node, took } => {
                self.lease = None;
                let is_new = self.ran.insert(id.clone());
                let ran =
                    || LogEvent::Ran { id: id.clone(), summary: summary.clone(), node: node.clone(), took: *took };
                is_new.then(ran).into_iter().collect()
            }
            RunEvent::Retrying { id, why, pause: _ } => self.failed(id, why, false),
            RunEvent::Failed { id, why } => self.failed(id, why, true),
            RunEvent::Waiting { on } => self.waits_for_lease(on),
            RunEvent::Observing | RunEvent::Started { .. } => Vec::new(),
        }
    }

    /// Returns log events for what has changed since the previous plan.
    pub fn planned(&mut self, plan: &Plan) -> Vec<LogEvent> {
        self.tick_error = None;
        let mut events = Vec::new();
        for step in &plan.steps {
            self.compare_step(step, &mut events);
        }
        let planned: BTreeSet<&StepId> = plan.steps.iter().map(|step| &step.id).collect();
        let any_unknown = plan.steps.iter().any(|step| is_unknown(step));
        if !any_unknown {
            self.resolve_missing_steps(&planned, &mut events);
        }
        self.compare_findings(plan, &mut events);
        // While any state is unknown, a step is certainly unblocked only if unknown state had blocked the step itself,
        // or if the plan still contains the step.
        let is_certain = |step: &Step| !any_unknown || is_unknown(step) || planned.contains(&step.id);
        self.unblock_steps(plan, is_certain, &mut events);
        if plan.is_empty() && !std::mem::replace(&mut self.is_up_to_date, plan.is_empty()) {
            self.lease = None;
            events.push(LogEvent::UpToDate);
        }
        self.is_up_to_date = plan.is_empty();
        events
    }

    fn compare_step(&mut self, step: &PlannedStep, events: &mut Vec<LogEvent>) {
        match &step.work {
            Work::Blocked(Blocked { cause: Cause::Failed, because, .. }) => {
                events.extend(self.failed(&step.id, because, true));
            }
            Work::Blocked(blocked) => {
                let former = self.blocked.insert(step.id.clone(), (Step::clone(step), blocked.clone()));
                if former.is_none_or(|(_, former)| is_other_reason(&former, blocked)) {
                    events.push(LogEvent::blocked(step, blocked));
                }
            }
            Work::Run(_) | Work::Wait(_) if step.is_stuck() || step.provisional => {}
            Work::Run(_) => {
                if self.needed.insert(step.id.clone(), step.summary.clone()).is_none() {
                    events.push(LogEvent::differs(step));
                }
            }
            Work::Wait(_) => {
                if self.waiting.insert(step.id.clone()) {
                    events.push(LogEvent::Waits { id: step.id.clone(), on: step.summary.to_string() });
                }
            }
        }
    }

    /// Forgets logged steps that have left the plan, and logs them as resolved unless `watch` ran them itself.
    fn resolve_missing_steps(&mut self, planned: &BTreeSet<&StepId>, events: &mut Vec<LogEvent>) {
        let missing: Vec<StepId> = self.needed.keys().filter(|id| !planned.contains(id)).cloned().collect();
        for id in missing {
            let summary = self.needed.remove(&id).unwrap_or_default();
            if !self.ran.contains(&id) {
                events.push(LogEvent::Resolved { id, summary });
            }
        }
        self.ran.retain(|id| planned.contains(id));
        self.failing.retain(|id, _| planned.contains(id));
        self.waiting.retain(|id| planned.contains(id));
    }

    fn unblock_steps(&mut self, plan: &Plan, is_certain: impl Fn(&Step) -> bool, events: &mut Vec<LogEvent>) {
        let still_blocked: BTreeSet<&StepId> = plan.blocked().map(|step| &step.id).collect();
        let is_unblocked =
            |(id, (step, _)): &(&StepId, &(Step, Blocked))| !still_blocked.contains(id) && is_certain(step);
        let unblocked: Vec<StepId> = self.blocked.iter().filter(is_unblocked).map(|(id, _)| id.clone()).collect();
        let unblocked = unblocked.iter().filter_map(|id| self.blocked.remove(id));
        events.extend(unblocked.map(|(step, _)| LogEvent::no_longer_blocked(&step)));
    }

    fn compare_findings(&mut self, plan: &Plan, events: &mut Vec<LogEvent>) {
        let findings: BTreeSet<String> = plan.findings.iter().map(|finding| finding.message.clone()).collect();
        events.extend(findings.difference(&self.findings).cloned().map(LogEvent::Finding));
        self.findings = findings;
    }

    fn failed(&mut self, id: &StepId, why: &str, is_last_try: bool) -> Vec<LogEvent> {
        let former = self.failing.get(id);
        if former.is_some_and(|former| former.why == why && (former.is_last_try || !is_last_try)) {
            return Vec::new();
        }
        self.failing.insert(id.clone(), LastFailure { why: why.to_owned(), is_last_try });
        let summary = self.needed.get(id).cloned().unwrap_or_else(|| Sentence::new(&id.0));
        vec![LogEvent::Fails { id: id.clone(), summary, why: why.to_owned(), is_last_try }]
    }

    /// The log event for waiting on a node that another bricklayer run has locked, unless it is already logged. In that
    /// case `on` has a step that could otherwise run. Other waits are logged when the plan first contains them.
    fn waits_for_lease(&mut self, on: &[(StepId, String)]) -> Vec<LogEvent> {
        let lease = on.iter().find(|(id, _)| self.needed.contains_key(id)).map(|(_, why)| why.clone());
        if lease.is_none() || self.lease == lease {
            return Vec::new();
        }
        self.lease.clone_from(&lease);
        lease.map(LogEvent::WaitsForLease).into_iter().collect()
    }

    /// The log event for a `watch` iteration that failed before it observed the nodes, unless the error is a repeat.
    pub fn tick_failed(&mut self, why: String) -> Option<LogEvent> {
        let is_new = self.tick_error.as_ref() != Some(&why);
        self.tick_error = Some(why.clone());
        is_new.then_some(LogEvent::TickFailed(why))
    }
}

/// Whether a step is blocked for a different reason than before. An unreachable node can cause various error messages,
/// so for unknown state only the hints are compared.
fn is_other_reason(former: &Blocked, now: &Blocked) -> bool {
    if (former.cause, now.cause) == (Cause::Unknown, Cause::Unknown) {
        former.hint != now.hint
    } else {
        former.because != now.because
    }
}

/// Whether the step is blocked because state is unknown.
fn is_unknown(step: &Step) -> bool {
    matches!(&step.work, Work::Blocked(blocked) if blocked.cause == Cause::Unknown)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::{ClusterName, NodeName, Place, StepState, Subject, SubjectKind, Verb};
    use crate::tools::gluster;

    fn volume() -> Subject {
        Subject::new(SubjectKind::Volume, "v")
    }

    fn step() -> Step {
        let place = Place::On(NodeName::new("n1").unwrap());
        Step::run(&volume(), Verb::Start, "start volume v", place, gluster::start("v", false))
    }

    fn blocked(cause: Cause, because: &str) -> Step {
        Step::blocked(&volume(), Verb::Shape, "change volume v", cause, because, "")
    }

    fn unreachable(because: &str) -> Step {
        Step::blocked(&Subject::new(SubjectKind::Node, "n2"), Verb::Observe, "query n2", Cause::Unknown, because, "")
    }

    fn plan(steps: impl IntoIterator<Item = Step>) -> Plan {
        let state =
            |step: &Step| if matches!(step.work, Work::Blocked(_)) { StepState::Blocked } else { StepState::Ready };
        let steps = steps.into_iter().map(|step| PlannedStep { state: state(&step), step }).collect();
        Plan { cluster: ClusterName::new("c").unwrap(), steps, findings: vec![] }
    }

    fn ran() -> RunEvent {
        let Step { id, summary, .. } = step();
        RunEvent::Ran { id, summary, node: NodeName::new("n1").unwrap(), took: Duration::from_secs(1) }
    }

    fn names(events: &[LogEvent]) -> Vec<&'static str> {
        let name = |event: &LogEvent| match event {
            LogEvent::Differs { .. } => "differs",
            LogEvent::Waits { .. } => "waits",
            LogEvent::Ran { .. } => "ran",
            LogEvent::Fails { is_last_try: false, .. } => "retries",
            LogEvent::Fails { .. } => "fails",
            LogEvent::Resolved { .. } => "resolved",
            LogEvent::Blocked { .. } => "blocked",
            LogEvent::NoLongerBlocked { .. } => "no longer blocked",
            LogEvent::Unreachable { .. } => "unreachable",
            LogEvent::Reachable { .. } => "reachable",
            LogEvent::Finding(_) => "finding",
            LogEvent::WaitsForLease(_) => "waits for lease",
            LogEvent::TickFailed(_) => "tick failed",
            LogEvent::UpToDate => "up to date",
        };
        events.iter().map(name).collect()
    }

    #[test]
    fn drift_is_logged_when_it_is_found_when_it_is_repaired_and_when_the_cluster_is_up_to_date_again() {
        let mut log = ChangeLog::default();
        assert_eq!(names(&log.planned(&plan([]))), ["up to date"]);
        assert_eq!(names(&log.planned(&plan([step()]))), ["differs"]);
        assert!(log.planned(&plan([step()])).is_empty());
        assert_eq!(names(&log.happened(&ran())), ["ran"]);
        assert_eq!(names(&log.planned(&plan([]))), ["up to date"]);
        assert!(log.planned(&plan([])).is_empty());
    }

    #[test]
    fn a_step_that_disappears_without_having_run_is_logged_as_resolved() {
        let mut log = ChangeLog::default();
        log.planned(&plan([step()]));
        assert_eq!(names(&log.planned(&plan([]))), ["resolved", "up to date"]);
    }

    #[test]
    fn no_step_is_logged_as_resolved_while_a_node_does_not_answer() {
        let mut log = ChangeLog::default();
        log.planned(&plan([step()]));
        assert_eq!(names(&log.planned(&plan([unreachable("no route")]))), ["unreachable"]);
        log.planned(&plan([unreachable("cannot be reached: timed out")]));
        assert!(log.planned(&plan([unreachable("cannot be reached: no route")])).is_empty());
        assert_eq!(names(&log.planned(&plan([step()]))), ["reachable"]);
        log.planned(&plan([step(), blocked(Cause::Refused, "too small")]));
        assert_eq!(names(&log.planned(&plan([unreachable("no route")]))), ["unreachable"]);
        let still_blocked = log.planned(&plan([blocked(Cause::Refused, "too small")]));
        assert_eq!(names(&still_blocked), ["resolved", "reachable"]);
    }

    #[test]
    fn a_blocked_step_is_logged_again_only_if_the_reason_changes() {
        let mut log = ChangeLog::default();
        assert_eq!(names(&log.planned(&plan([blocked(Cause::Refused, "too small")]))), ["blocked"]);
        assert!(log.planned(&plan([blocked(Cause::Refused, "too small")])).is_empty());
        assert_eq!(names(&log.planned(&plan([blocked(Cause::Unsafe, "a heal is pending")]))), ["blocked"]);
        assert_eq!(names(&log.planned(&plan([]))), ["no longer blocked", "up to date"]);
    }

    #[test]
    fn a_step_that_fails_in_every_tick_for_the_same_reason_is_logged_once_as_retried_and_once_as_failed() {
        let mut log = ChangeLog::default();
        log.planned(&plan([step()]));
        let id = step().id;
        let mut events = Vec::new();
        for _tick in 0..3 {
            for _try in 0..2 {
                let pause = Duration::from_secs(1);
                events.extend(log.happened(&RunEvent::Retrying { id: id.clone(), why: "no".into(), pause }));
            }
            events.extend(log.happened(&RunEvent::Failed { id: id.clone(), why: "no".into() }));
            let mut failed = blocked(Cause::Failed, "no");
            failed.id = id.clone();
            events.extend(log.planned(&plan([failed])));
            events.extend(log.planned(&plan([step()])));
        }
        assert_eq!(names(&events), ["retries", "fails"]);
        let why = "for another reason".to_owned();
        assert_eq!(names(&log.happened(&RunEvent::Failed { id, why })), ["fails"]);
    }

    #[test]
    fn waiting_for_the_lease_of_another_run_is_logged_once() {
        let mut log = ChangeLog::default();
        log.planned(&plan([step()]));
        let waiting = RunEvent::Waiting { on: vec![(step().id, "another run is changing n1".into())] };
        assert_eq!(names(&log.happened(&waiting)), ["waits for lease"]);
        assert!(log.happened(&waiting).is_empty());
        log.happened(&ran());
        assert_eq!(names(&log.happened(&waiting)), ["waits for lease"]);
    }

    #[test]
    fn a_provisional_step_is_logged_once_it_is_certain() {
        let mut log = ChangeLog::default();
        assert!(log.planned(&plan([step().provisional_if(true)])).is_empty());
        assert_eq!(names(&log.planned(&plan([step()]))), ["differs"]);
    }
}
