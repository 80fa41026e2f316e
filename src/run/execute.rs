//! Runs the steps that are ready, under the lease of each node, and logs them in the journal.
//!
//! The planner makes all decisions. A successful command does not prove that its step is complete: only the next
//! observation does.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;

use super::journal::{Journal, JournalEntry};
use super::observe::Clock;
use crate::model::{
    Command, Failure, Hazard, Lane, Lease, NodeName, Outcome, PlannedStep, Risk, Run, SecretError, Sentence, Step,
    StepId, SubjectKind, Verb, Work,
};
use crate::tools::rgmanager::clustat;
use crate::tools::{self, Judgement};
use crate::transport::Transport;

/// A step that is about to run on a node.
#[derive(Clone, Debug)]
pub struct Task {
    pub id: StepId,
    pub summary: Sentence,
    pub node: NodeName,
    pub command: Command,
    lane: Lane,
}

#[derive(Clone, Debug)]
pub struct FinishedTask {
    pub task: Task,
    pub result: TaskResult,
    pub took: Duration,
}

/// The result of running a step's command, classified by whether to retry it.
///
/// The journal contains the `Debug` text of this value, so the names of the variants are part of its format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TaskResult {
    Done,
    /// A temporary failure: the program was busy, the time limit was reached, or the connection was lost. Only the next
    /// observation shows whether the command had an effect.
    Later(String),
    /// The command did not run, because this run does not have the lease of the node.
    Unleased(String),
    /// The program refused the change. Another try can only succeed if something else has changed.
    Refused(String),
    /// A failure that must not be retried: the program has already retried by itself, or the command may have run and
    /// is not safe to repeat.
    RetriesExhausted(String),
}

/// Selects the ready steps to run next: one Gluster change, one Pacemaker change, and all others.
///
/// Gluster changes that set up different volumes count as one, and run in order. Otherwise the number of observations
/// would grow with the number of volumes, as the time of each observation does.
///
/// Steps that put quorum at risk run only when no other step is ready. While they run, services move, and Pacemaker
/// accepts no configuration.
pub fn select_tasks<'a>(ready: impl Iterator<Item = &'a PlannedStep>) -> Vec<Task> {
    let (quorum_steps, other_steps): (Vec<&PlannedStep>, Vec<&PlannedStep>) =
        ready.partition(|step| step.hazards.contains(&Hazard::Quorum));
    let steps = if other_steps.is_empty() { quorum_steps } else { other_steps };
    let mut selected: Vec<(Task, Option<&str>)> = Vec::new();
    for step in steps {
        let (Some(task), volume) = (task(step), volume_set_up_by(step)) else { continue };
        let can_follow = |(earlier, other): &(Task, Option<&str>)| {
            earlier.node == task.node && volume.zip(*other).is_some_and(|(own, other)| own != other)
        };
        if task.lane == Lane::Free || selected.iter().filter(|(it, _)| it.lane == task.lane).all(can_follow) {
            selected.push((task, volume));
        }
    }
    selected.into_iter().map(|(task, _)| task).collect()
}

/// The volume that `step` creates, configures or starts, if that cannot change the plan for any other volume.
fn volume_set_up_by(step: &Step) -> Option<&str> {
    let is_harmless = step.hazards.is_empty() && matches!(&step.work, Work::Run(run) if run.risk == Risk::Safe);
    let sets_up = matches!(step.subject.kind, SubjectKind::Volume | SubjectKind::Tls)
        && matches!(step.verb, Verb::Create | Verb::Set | Verb::Start);
    (step.changes_pool() && is_harmless && sets_up).then_some(step.subject.name.as_str())
}

fn task(step: &Step) -> Option<Task> {
    let Work::Run(Run { place, command, lane, .. }) = &step.work else { return None };
    let node = place.first()?.clone();
    Some(Task { id: step.id.clone(), summary: step.summary.clone(), node, command: command.clone(), lane: *lane })
}

/// Runs the commands of plan steps on the nodes and logs them in the journal.
pub struct Executor<'a> {
    pub transport: &'a dyn Transport,
    pub clock: &'a dyn Clock,
    pub journal: &'a Journal,
}

impl Executor<'_> {
    /// Runs a batch of steps. Those with the same node and queue ([`Lane`]) run in order, in one round trip. All others
    /// run in parallel.
    pub async fn run(&self, tasks: Vec<Task>, lease: &Lease) -> Vec<FinishedTask> {
        let mut queues: BTreeMap<(NodeName, Lane), Vec<Task>> = BTreeMap::new();
        for task in tasks {
            queues.entry((task.node.clone(), task.lane)).or_default().push(task);
        }
        let runs = queues.into_iter().map(|((node, _), tasks)| self.run_queue(node, tasks, lease));
        join_all(runs).await.into_iter().flatten().collect()
    }

    async fn run_queue(&self, node: NodeName, tasks: Vec<Task>, lease: &Lease) -> Vec<FinishedTask> {
        let log = |task: &Task, outcome: Option<String>| {
            let entry = JournalEntry::new(self.clock.now(), &lease.owner, &task.id, &task.node, &task.command);
            self.journal.write(&JournalEntry { outcome, ..entry })
        };
        if let Some(error) = tasks.iter().find_map(|task| log(task, None).err()) {
            let why = format!("the journal cannot be written, so the command did not run: {error}");
            let result = TaskResult::Refused(why);
            let refused = |task| FinishedTask { task, result: result.clone(), took: Duration::ZERO };
            return tasks.into_iter().map(refused).collect();
        }
        let commands: Vec<Command> = tasks.iter().map(|task| task.command.clone()).collect();
        let start = self.transport.now();
        let outcomes = self.transport.run(&node, &commands, Some(lease)).await;
        let took = self.transport.now() - start;
        let finished = |(task, outcome): (Task, Outcome)| {
            let result = task_result(&task.command, outcome);
            if let Err(error) = log(&task, Some(format!("{result:?}"))) {
                tracing::error!(%error, step = %task.id, "the result of a step could not be written to the journal");
            }
            FinishedTask { task, result, took }
        };
        tasks.into_iter().zip(outcomes).map(finished).collect()
    }
}

fn task_result(command: &Command, outcome: Outcome) -> TaskResult {
    match outcome {
        Ok(output) => match tools::judge(command, &output) {
            Judgement::Done => TaskResult::Done,
            Judgement::Busy(why) => TaskResult::Later(why),
            Judgement::Refused(why) => TaskResult::Refused(why),
            Judgement::RetriesExhausted(why) => TaskResult::RetriesExhausted(why),
        },
        Err(failure @ Failure::Leased(_)) => TaskResult::Unleased(failure.to_string()),
        // Another step may still create the file on the other node. A missing secret has to come from the user.
        Err(failure @ Failure::Secret(SecretError::NoFile(..))) => TaskResult::Later(failure.to_string()),
        Err(failure @ (Failure::Untrusted(_) | Failure::Secret(_))) => TaskResult::Refused(failure.to_string()),
        Err(failure @ (Failure::Lost(_) | Failure::TimedOut(_))) if clustat::is_restart(command) => {
            TaskResult::RetriesExhausted(format!("it may have run already: {failure}"))
        }
        Err(failure) => TaskResult::Later(failure.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::rgmanager::clustat::{ServiceAction, control};

    #[test]
    fn a_service_is_not_restarted_again_if_it_may_have_been_restarted() {
        let result = |action, failure| task_result(&control("site", action), Err(failure));
        for failure in [Failure::Lost("reset".to_owned()), Failure::TimedOut(Duration::from_secs(600))] {
            assert!(matches!(result(ServiceAction::Restart, failure.clone()), TaskResult::RetriesExhausted(_)));
            assert!(matches!(result(ServiceAction::Enable, failure), TaskResult::Later(_)));
        }
        let did_not_run = Failure::Unreachable("timeout".to_owned());
        assert!(matches!(result(ServiceAction::Restart, did_not_run), TaskResult::Later(_)));
    }
}
