//! The reconcile loop: observe the nodes, make a plan, run the steps that are ready, and start again, until no step can
//! run.
//!
//! There is no list of steps to work through. A step is complete when the next plan no longer contains it, whatever its
//! command returned. So a lost reply, a crash and a colleague's manual command need no special handling.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::backoff::Jitter;
use super::deadline::{Deadline, TimeLimit};
use super::execute::{self, Executor, FinishedTask, Task, TaskResult};
use super::journal::Journal;
use super::lease::{Leases, Tenure};
use super::observe::{Clock, observe, send_queries};
use crate::desired::Spec;
use crate::model::{
    Answer, Cause, Command, Done, Facts, Failed, Failure, Intent, NodeName, NodeQuery, PendingQueries, Plan,
    PlannedStep, Progress, Report, RunEvent, Sentence, StepId, SubjectKind, Verdict, Wait, Work,
};
use crate::transport::Transport;

/// The maximum number of attempts for a step whose program refuses the change.
const MAX_REFUSALS: u32 = 3;
/// The maximum number of attempts for a step that fails temporarily: busy, timed out, or connection lost.
const MAX_TEMPORARY_FAILURES: u32 = 12;
/// How many times a step's command may succeed without effect before the step counts as failed.
const MAX_RUNS_WITHOUT_EFFECT: u32 = 5;
/// The maximum number of consecutive re-observations while steps are blocked by unknown state.
const MAX_UNKNOWN_RETRIES: u32 = 3;
/// How long a node that could not be reached is not contacted again.
const UNREACHABLE_FOR: Duration = Duration::from_secs(15);
/// How long a wait may make no progress before it counts as stalled. Self-heal repairs tens of entries per second.
const STALLED_AFTER: Duration = Duration::from_secs(20);
/// A wait is checked at least this often, unless it asks for longer intervals.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long a wait may repeat only its own queries, which miss changes that the run does not wait for.
const MAX_POLLING_TIME: Duration = Duration::from_secs(6);
/// How long after the time limit a run still waits for commands. They then continue on their nodes, as after a crash.
const GRACE_PERIOD: Duration = Duration::from_secs(5);
/// The pause before the next try to take a lease that another run has.
const LEASE_RETRY_PAUSE: Duration = Duration::from_secs(2);

/// Runs the reconcile loop (observe, plan, execute) for one spec. The fields configure one run.
#[derive(Clone)]
pub struct Reconciler<'a> {
    pub spec: &'a Spec,
    pub transport: &'a dyn Transport,
    pub clock: &'a dyn Clock,
    pub journal: &'a Journal,
    /// The name of this run in leases and in the journal. No other run may have the same name.
    pub owner: String,
    /// Whether the bricklayer run with this name, which still owns a lease on a node, has certainly ended.
    pub is_gone: fn(&str) -> bool,
    /// The seed for the jitter of pauses.
    pub seed: u64,
    /// The time limit of the run. After it, no more steps start, and the run soon stops waiting for running ones.
    pub limit: TimeLimit,
    /// How long the run may wait in total while it has no step to run.
    pub max_wait: Duration,
    /// Becomes `true` when the user interrupts the run. Steps that are already running end normally.
    pub stop: watch::Receiver<bool>,
}

/// The failures of one step during this run, and when the step may run again.
struct StepAttempts {
    command: Command,
    refusals: u32,
    temporary_failures: u32,
    runs_without_effect: u32,
    not_before: Instant,
}

impl Reconciler<'_> {
    #[cfg(test)]
    pub async fn run(self, intent: Intent, events: &mut dyn FnMut(RunEvent)) -> Report {
        self.run_after(&mut Facts::default(), intent, events).await
    }

    /// Runs the loop until the cluster is up to date, no step can run, or the run is ended early. Reports the progress
    /// to `events`.
    ///
    /// `observed` has the observations of a plan that the user has just reviewed, and at the end those of the last plan
    /// of the run. They only show whether leases are needed, which saves one observation. No step runs because of them.
    ///
    /// # Guarantees
    /// Every step comes from a plan that is based on observations made after the last change. If the cluster is up to
    /// date, the run only reads and takes no lease.
    pub async fn run_after(self, observed: &mut Facts, intent: Intent, events: &mut dyn FnMut(RunEvent)) -> Report {
        let start = self.transport.now();
        let mut session = Session {
            deadline: Deadline::new(self.limit, start),
            leases: Leases::new(self.owner.clone(), self.is_gone),
            jitter: Jitter::new(self.seed),
            stop: self.stop.clone(),
            reconciler: &self,
            intent,
            facts: std::mem::take(observed),
            observed_at: start,
            tries: BTreeMap::new(),
            unconfirmed: BTreeMap::new(),
            done: Vec::new(),
            failed: Vec::new(),
            failures_kept_since: BTreeMap::new(),
            wait_progress: BTreeMap::new(),
            unknown_retries: 0,
            waiting_time_left: self.max_wait,
            idle_since: None,
        };
        session.take_leases_early(events).await;
        let (left, end) = session.run_to_end(events).await;
        let patience = session.time_left() + GRACE_PERIOD;
        // A lease that is not released expires.
        let _ = timeout(patience, session.leases.release(self.transport)).await;
        let Session { done, failed, facts, .. } = session;
        *observed = facts;
        let verdict = match (end, left.is_empty(), failed.is_empty()) {
            (RunEnd::NothingToRun | RunEnd::Early, true, _) => Verdict::UpToDate,
            (_, _, false) => Verdict::Failed,
            (RunEnd::Early | RunEnd::DuringObservation, _, true) => Verdict::Unfinished,
            (RunEnd::NothingToRun, false, true) if left.needs_approval() => Verdict::Unfinished,
            (RunEnd::NothingToRun, false, true) => Verdict::Blocked,
        };
        Report { verdict, done, failed, left, took: self.transport.now() - start }
    }
}

/// Why a run has ended.
#[derive(Clone, Copy)]
enum RunEnd {
    NothingToRun,
    /// The time limit was reached, the run has waited too long, or the user interrupted it.
    Early,
    /// The user or the time limit interrupted an observation, so the current state is unknown.
    DuringObservation,
}

/// The mutable state of one run of the reconcile loop: leases, observations, retries and results.
struct Session<'a> {
    reconciler: &'a Reconciler<'a>,
    intent: Intent,
    deadline: Deadline,
    stop: watch::Receiver<bool>,
    leases: Leases,
    jitter: Jitter,
    facts: Facts,
    /// When the last complete observation ended.
    observed_at: Instant,
    /// For the timestamp of each failed answer, the time of the transport at which it was first kept.
    failures_kept_since: BTreeMap<Timestamp, Instant>,
    tries: BTreeMap<StepId, StepAttempts>,
    /// Steps whose command has succeeded, until the next observation shows whether they are complete.
    unconfirmed: BTreeMap<StepId, Done>,
    done: Vec<Done>,
    failed: Vec<Failed>,
    /// The remaining work of each wait with measurable progress, and when it last changed.
    wait_progress: BTreeMap<StepId, (u64, Instant)>,
    /// How often in a row the nodes were observed again because state was unknown.
    unknown_retries: u32,
    /// The time that the run may still spend waiting.
    waiting_time_left: Duration,
    /// When the run became idle, with no step to execute. `None` while steps run.
    idle_since: Option<Instant>,
}

type EventHandler<'e> = dyn FnMut(RunEvent) + 'e;

impl Session<'_> {
    /// Takes the nodes' leases at once if state observed before the run shows a step to run, which saves one
    /// observation. Then discards that state, because another run may have changed it.
    async fn take_leases_early(&mut self, events: &mut EventHandler<'_>) {
        if self.facts.iter().next().is_none() {
            return;
        }
        let plan = crate::plan::plan(self.reconciler.spec, &self.facts, &self.intent);
        if plan.ready().next().is_some() {
            self.ensure_leases(&plan, events).await;
        }
        self.facts.expire(|_| false);
    }

    /// Runs the loop. Returns the last plan and why the loop has ended.
    async fn run_to_end(&mut self, events: &mut EventHandler<'_>) -> (Plan, RunEnd) {
        let mut last = None;
        loop {
            events(RunEvent::Observing);
            let began = self.now();
            let Some(plan) = self.next_plan(last.as_ref()).await else {
                let partial = || crate::plan::plan(self.reconciler.spec, &self.facts, &self.intent);
                return (last.unwrap_or_else(partial), RunEnd::DuringObservation);
            };
            self.confirm_steps(&plan);
            self.follow_waits(&plan);
            events(RunEvent::Planned(plan.clone()));
            if self.must_end() {
                return (plan, RunEnd::Early);
            }
            let now = self.now();
            let is_due = |step: &&PlannedStep| self.tries.get(&step.id).is_none_or(|tries| tries.not_before <= now);
            let tasks = execute::select_tasks(plan.ready().filter(is_due));
            if !tasks.is_empty() {
                self.unknown_retries = 0;
                self.idle_since = None;
                let patience = self.time_left() + GRACE_PERIOD;
                if timeout(patience, self.run_tasks(&plan, tasks, events)).await.is_err() {
                    return (plan, RunEnd::Early);
                }
            } else if let Some(next) = self.next_observation(&plan, now, now - began) {
                let on = plan.waiting().map(|step| (step.id.clone(), remaining(step))).collect();
                events(RunEvent::Waiting { on });
                // The pause before another try of a step does not count as waiting.
                if plan.ready().next().is_none() && !self.spend_waiting_time(next - now) {
                    return (plan, RunEnd::Early);
                }
                self.wait_until(next).await;
            } else if self.unknown_retries < most_unknown_retries(&plan)
                && plan.blocked().any(is_blocked_by_unknown_state)
            {
                // The state may be unknown only for a moment, for example while glusterd adds a peer.
                self.unknown_retries += 1;
                let pause = self.jitter.pause_after(self.unknown_retries);
                self.wait_until(now + pause).await;
            } else {
                return (plan, RunEnd::NothingToRun);
            }
            last = Some(plan);
        }
    }

    /// Discards the observations, which a change or the time may have outdated. Failures to reach a node are kept for a
    /// while, because each new try takes as long as all other queries together.
    fn discard_observations(&mut self) {
        let now = self.reconciler.clock.now();
        // A simulated cluster skips its waits, which only the time of the transport shows.
        let (instant, earlier) = (self.now(), std::mem::take(&mut self.failures_kept_since));
        for (.., answer) in self.facts.iter().filter(|(.., answer)| answer.outcome.is_err()) {
            self.failures_kept_since.insert(answer.at, earlier.get(&answer.at).copied().unwrap_or(instant));
        }
        let kept_for = |at| earlier.get(&at).map_or(Duration::ZERO, |since| instant - *since);
        let is_recent = |at: Timestamp| now.duration_since(at).unsigned_abs().max(kept_for(at)) < UNREACHABLE_FOR;
        let is_valid = |answer: &Answer| matches!(answer.outcome, Err(Failure::Unreachable(_))) && is_recent(answer.at);
        self.facts.expire(is_valid);
    }

    fn now(&self) -> Instant {
        self.reconciler.transport.now()
    }

    fn time_left(&self) -> Duration {
        self.deadline.time_left(self.now())
    }

    fn must_end(&self) -> bool {
        *self.stop.borrow() || self.now() >= self.deadline.at
    }

    /// Queries the nodes and makes the plan that follows `last`. Returns `None` if the user or the time
    /// limit interrupts that.
    async fn next_plan(&mut self, last: Option<&Plan>) -> Option<Plan> {
        let (mut stop, patience) = (self.stop.clone(), self.time_left() + GRACE_PERIOD);
        let next = async {
            if let Some(last) = last {
                if let Some(still_waiting) = self.poll(last).await {
                    return still_waiting;
                }
                self.discard_observations();
            }
            self.observe().await
        };
        tokio::select! {
            biased;
            plan = timeout(patience, next) => plan.ok(),
            () = stopped(&mut stop) => None,
        }
    }

    /// Repeats only the queries that the waits of `last` depend on. Returns the new plan if it still only waits, and
    /// for nothing else.
    ///
    /// All other answers are older. So no step runs because of such a plan, and only an interrupt ends the run with it.
    async fn poll(&mut self, last: &Plan) -> Option<Plan> {
        let Reconciler { spec, transport, clock, .. } = *self.reconciler;
        let polled = last.polled_queries().filter(|_| self.may_poll())?;
        let mut queries = PendingQueries::new();
        for NodeQuery { node, command } in &polled {
            debug_assert!(self.facts.get(node, command).is_some(), "no planner reads `{command}` on {node}");
            queries.entry(node.clone()).or_default().insert(command.clone());
        }
        let mut answers = Facts::default();
        send_queries(transport, clock, &mut answers, queries).await;
        // The next observation would keep a failure to reach a node, although all other queries may succeed there.
        if answers.iter().any(|(.., answer)| answer.outcome.is_err()) {
            return None;
        }
        for (node, command, answer) in answers.iter() {
            self.facts.record(node, command.clone(), answer.clone());
        }
        let (plan, unanswered) = crate::plan::draft(spec, &self.facts, &self.intent);
        let still_waits = plan.polled_queries().is_some_and(|next| next.is_subset(&polled));
        (still_waits && unanswered.is_empty() && self.may_poll()).then_some(plan)
    }

    /// Whether the last complete observation is recent, and there is time left for another one before the run ends.
    fn may_poll(&self) -> bool {
        let now = self.now();
        let time_left = self.deadline.time_left(now).min(self.waiting_time_left);
        now - self.observed_at < MAX_POLLING_TIME && time_left > MAX_POLLING_TIME
    }

    /// Observes the nodes completely and makes a plan.
    ///
    /// The queries of the last plan run first, all in one round trip. Most likely this plan needs the same ones.
    async fn observe(&mut self) -> Plan {
        let Reconciler { spec, transport, clock, .. } = *self.reconciler;
        let queries = self.facts.outdated_queries();
        send_queries(transport, clock, &mut self.facts, queries).await;
        let plan = observe(spec, &self.intent, transport, clock, &mut self.facts).await;
        self.observed_at = self.now();
        plan
    }

    /// Passes the progress of the waits on to the deadline, and records which have made none for [`STALLED_AFTER`].
    fn follow_waits(&mut self, plan: &Plan) {
        let now = self.now();
        for advanced in self.deadline.follow(plan, now) {
            self.wait_progress.remove(advanced);
        }
        let before = std::mem::take(&mut self.wait_progress);
        for step in plan.waiting() {
            let (id, Some(Progress { left, .. })) = (&step.id, progress(step)) else { continue };
            let since = before.get(id).filter(|(left_before, _)| left_before == left).map_or(now, |(_, since)| *since);
            self.wait_progress.insert(id.clone(), (*left, since));
        }
        let stalled =
            |(id, (_, since)): (&StepId, &(u64, Instant))| (now - *since >= STALLED_AFTER).then(|| id.clone());
        self.intent.stalled = self.wait_progress.iter().filter_map(stalled).collect();
    }

    /// Compares the new plan with the steps that have run. A step that the plan no longer contains is complete. A step
    /// that it still contains had no effect.
    fn confirm_steps(&mut self, plan: &Plan) {
        let planned: BTreeSet<&StepId> = plan.steps.iter().map(|step| &step.id).collect();
        let now = self.now();
        for (id, done) in std::mem::take(&mut self.unconfirmed) {
            if planned.contains(&id) {
                if let Some(tries) = self.tries.get_mut(&id) {
                    tries.runs_without_effect += 1;
                    tries.not_before = now + self.jitter.pause_after(tries.runs_without_effect);
                    if tries.runs_without_effect >= MAX_RUNS_WITHOUT_EFFECT {
                        let why = format!(
                            "its command succeeded {MAX_RUNS_WITHOUT_EFFECT} times, but the change is still missing"
                        );
                        self.stop_retrying(&done.id, &done.summary, why);
                    }
                }
            } else {
                self.deadline.complete(&id, now);
                self.done.push(done);
            }
        }
        self.tries.retain(|id, _| planned.contains(id));
    }

    fn stop_retrying(&mut self, id: &StepId, summary: &Sentence, why: String) {
        self.intent.retries_exhausted.insert(id.clone(), why.clone());
        self.failed.push(Failed { id: id.clone(), summary: summary.clone(), why });
    }

    /// Takes or renews the lease of every node that answers. Returns whether this run had them all while it observed.
    async fn ensure_leases(&mut self, plan: &Plan, events: &mut EventHandler<'_>) -> bool {
        let mut answering: BTreeSet<NodeName> =
            self.facts.iter().filter(|(_, _, answer)| answer.outcome.is_ok()).map(|(node, ..)| node.clone()).collect();
        // The address of a retired node may belong to another machine by now, and a witness serves other clusters too.
        let is_changed = |node: &NodeName| {
            plan.steps.iter().any(|step| matches!(&step.work, Work::Run(run) if run.place.first() == Some(node)))
        };
        answering.retain(|node| self.reconciler.spec.nodes.contains_key(node) || is_changed(node));
        let now = self.now();
        if answering.iter().all(|node| self.leases.is_fresh(node, self.reconciler.transport)) {
            return true;
        }
        let error = match self.leases.take(self.reconciler.transport, &answering).await {
            Ok(tenure) => return tenure == Tenure::Kept,
            Err(error) => error,
        };
        let on = plan.ready().map(|step| (step.id.clone(), error.to_string())).collect();
        events(RunEvent::Waiting { on });
        let pause = self.jitter.randomize(LEASE_RETRY_PAUSE);
        if self.spend_waiting_time(pause) {
            // The other run needs real time, even if the cluster is simulated.
            self.unless_stopped(sleep(pause)).await;
        } else {
            self.deadline = Deadline::new(TimeLimit::Fixed(Duration::ZERO), now);
        }
        false
    }

    /// Runs a batch of steps if this run already has the nodes' leases. Otherwise, only tries to take the leases.
    async fn run_tasks(&mut self, plan: &Plan, tasks: Vec<Task>, events: &mut EventHandler<'_>) {
        if !self.ensure_leases(plan, events).await {
            // Until now, another run may have been changing the nodes. The plan must be made again.
            return;
        }
        for Task { id, summary, node, .. } in &tasks {
            events(RunEvent::Started { id: id.clone(), summary: summary.clone(), node: node.clone() });
        }
        for finished in self.run_under_lease(tasks).await {
            self.record_result(plan, finished, events);
        }
    }

    /// Runs a batch of steps, and meanwhile renews the leases that keep other runs from changing the nodes.
    async fn run_under_lease(&mut self, tasks: Vec<Task>) -> Vec<FinishedTask> {
        let Reconciler { transport, clock, journal, .. } = *self.reconciler;
        let executor = Executor { transport, clock, journal };
        let lease = self.leases.lease().clone();
        self.leases.renew_during(transport, executor.run(tasks, &lease)).await
    }

    /// Records the result of a task. After a failure, decides whether and when the step runs again.
    fn record_result(
        &mut self,
        plan: &Plan,
        FinishedTask { task, result, took }: FinishedTask,
        events: &mut EventHandler<'_>,
    ) {
        let Task { id, summary, node, command, .. } = task;
        let now = self.now();
        let no_tries = || StepAttempts {
            command: command.clone(),
            refusals: 0,
            temporary_failures: 0,
            runs_without_effect: 0,
            not_before: now,
        };
        let tries = self.tries.entry(id.clone()).or_insert_with(no_tries);
        if tries.command != command {
            *tries = no_tries();
        }
        let (why, is_last_try) = match result {
            TaskResult::Done => {
                self.intent.ran.insert(id.clone());
                let adopted = plan.adopted_by(&id);
                let done = Done { id: id.clone(), summary: summary.clone(), node: node.clone(), took, adopted };
                self.unconfirmed.insert(id.clone(), done);
                return events(RunEvent::Ran { id, summary, node, took });
            }
            TaskResult::Later(why) => {
                tries.temporary_failures += 1;
                (why, tries.temporary_failures >= MAX_TEMPORARY_FAILURES)
            }
            TaskResult::Unleased(why) => {
                self.leases.lose(&node);
                (why, false)
            }
            TaskResult::Refused(why) => {
                tries.refusals += 1;
                (why, tries.refusals >= MAX_REFUSALS)
            }
            TaskResult::RetriesExhausted(why) => (why, true),
        };
        let pause = self.jitter.pause_after(tries.temporary_failures + tries.refusals);
        tries.not_before = now + pause;
        if is_last_try {
            self.stop_retrying(&id, &summary, why.clone());
            events(RunEvent::Failed { id, why });
        } else {
            events(RunEvent::Retrying { id, why, pause });
        }
    }

    /// When to query the nodes again if no step can run now: after the first pause, or when a wait may be over. The
    /// last queries `took` this long.
    fn next_observation(&mut self, plan: &Plan, now: Instant, took: Duration) -> Option<Instant> {
        let idle_since = *self.idle_since.get_or_insert(now);
        let pauses = plan.ready().filter_map(|step| Some(self.tries.get(&step.id)?.not_before));
        let slower = poll_interval(now - idle_since, took);
        let polls = plan.waiting().filter_map(|step| match &step.work {
            // Its query waits on the node, and returns as soon as the wait is over.
            Work::Wait(wait) if wait.poll.is_zero() => Some(now),
            Work::Wait(wait) => Some(now + wait.poll.max(slower)),
            Work::Run(_) | Work::Blocked(_) => None,
        });
        pauses.chain(polls).min()
    }

    /// Subtracts `pause` from the time that the run may still wait. Returns whether there was enough time left.
    fn spend_waiting_time(&mut self, pause: Duration) -> bool {
        let left = self.waiting_time_left.checked_sub(pause);
        self.waiting_time_left = left.unwrap_or_default();
        left.is_some()
    }

    async fn wait_until(&mut self, then: Instant) {
        let pause = then.min(self.deadline.at).saturating_duration_since(self.now());
        self.unless_stopped(self.reconciler.transport.wait(pause)).await;
    }

    async fn unless_stopped(&mut self, pause: impl Future<Output = ()>) {
        tokio::select! {
            () = pause => {}
            () = stopped(&mut self.stop) => {}
        }
    }
}

/// The shortest pause between two checks of a wait, after the run has `waited` and the last check `took` this long.
///
/// Observations cost the nodes processor time. Busy nodes answer slowly, and observing them all the time would delay
/// the start or the heal that the run waits for.
fn poll_interval(waited: Duration, took: Duration) -> Duration {
    (waited / 8).max(took * 3).min(MAX_POLL_INTERVAL)
}

/// Returns when the user interrupts the run. Never returns if the sender is gone.
async fn stopped(stop: &mut watch::Receiver<bool>) {
    if stop.wait_for(|stop| *stop).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// After a refusal, the user has to repeat the run anyway, and should learn that at once.
fn most_unknown_retries(plan: &Plan) -> u32 {
    let is_refused = |step: &PlannedStep| matches!(&step.work, Work::Blocked(it) if it.cause == Cause::Refused);
    if plan.blocked().any(is_refused) { 1 } else { MAX_UNKNOWN_RETRIES }
}

/// Whether the step is blocked by unknown state that another observation may resolve. Steps about a node itself do not
/// count: they are blocked because it does not answer.
fn is_blocked_by_unknown_state(step: &PlannedStep) -> bool {
    step.subject.kind != SubjectKind::Node
        && matches!(&step.work, Work::Blocked(blocked) if blocked.cause == Cause::Unknown)
}

/// The progress of a wait, if it can be measured.
fn progress(step: &PlannedStep) -> Option<&Progress> {
    match &step.work {
        Work::Wait(Wait { progress, .. }) => progress.as_ref(),
        Work::Run(_) | Work::Blocked(_) => None,
    }
}

/// Describes what is left of a wait: `12 entries left`. Empty if its progress cannot be measured.
fn remaining(step: &PlannedStep) -> String {
    progress(step).map(|Progress { left, unit }| format!("{left} {unit} left")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_waits_and_slow_nodes_are_observed_less_often_but_at_least_every_two_seconds() {
        let pause = |waited, took| poll_interval(Duration::from_secs(waited), Duration::from_millis(took)).as_millis();
        assert_eq!([pause(0, 50), pause(8, 50), pause(60, 50)], [150, 1000, 2000]);
        assert_eq!([pause(0, 500), pause(0, 10_000)], [1500, 2000]);
    }
}
