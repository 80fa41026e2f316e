//! Plans the commands `backup run`, `verify`, `restore` and `clean`. Each starts a job on a node and waits for it.

use std::time::Duration;

use super::lookups::Job;
use super::report::{JobState, NodeReport};
use super::state::BackupState;
use super::{program, restore};
use crate::desired::Spec;
use crate::model::{
    BackupRequest, BackupTask, Blocked, Cause, Command, Condition, Next, NodeName, NodeQuery, Observed, Place,
    Sentence, Step, Subject, SubjectKind, SubjectState, Verb,
};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::plan::requests::needs::{self, Need};
use crate::plan::requests::request::RequestPlanner;

/// The query itself waits for a running job.
const POLL: Duration = Duration::ZERO;
const EXCHANGE_POLL: Duration = Duration::from_secs(1);

pub(crate) fn goal(request: &BackupRequest) -> Condition {
    Subject::new(SubjectKind::Backup, &request.backup).is(SubjectState::Finished)
}

/// A request with the state of its backup.
pub(super) struct Requested<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) request: &'a BackupRequest,
    pub(super) job: Job<'a>,
    pub(super) state: BackupState<'a>,
}

/// Whether the request needs no planner. A restore needs them while it waits for a mount or for a DC.
pub(crate) fn is_self_contained(cx: &PlanContext<'_>, request: &BackupRequest) -> bool {
    let Some(job) = Job::named(cx.spec, &request.backup) else { return false };
    let state = BackupState::observed(cx, &job, Some(&request.id));
    let may_be_mounted = state.is_incomplete() || state.mounted().is_some();
    match request.task {
        BackupTask::Run
        | BackupTask::Verify
        | BackupTask::Beside { .. }
        | BackupTask::PutBack { .. }
        | BackupTask::Clean => true,
        BackupTask::Stage(_) | BackupTask::StageOverwrite(_) => may_be_mounted,
        BackupTask::Swap | BackupTask::Cancel => {
            let only_holds = || restore::hold(cx, &job).is_some_and(|hold| hold.is_self_contained());
            state.is_removing() || (only_holds() && may_be_mounted)
        }
    }
}

pub(crate) fn assess(cx: &PlanContext<'_>, request: &BackupRequest, found: &mut Assessment) {
    let Some(job) = Job::named(cx.spec, &request.backup) else { return };
    let state = BackupState::observed(cx, &job, Some(&request.id));
    if state.is_incomplete() {
        return;
    }
    let requested = Requested { cx, request, job, state };
    if requested.state.reports().next().is_none() {
        return found.add_step(requested.without_report());
    }
    match &request.task {
        BackupTask::Run => requested.back_up(found),
        BackupTask::Verify => requested.anywhere(&["verify"], "test a restore", found),
        BackupTask::Beside { to, only } => {
            let words = ["beside", &to.to_string(), only.as_deref().unwrap_or_default()];
            requested.anywhere(&words, "restore a copy", found);
        }
        BackupTask::PutBack { label, path, note, is_share } => {
            let words = ["put-back", label, path, note, if *is_share { "share" } else { "path" }];
            let what = format!("put back `{}/{path}` from backup {label}", requested.job.mount.path);
            requested.on_volume(&words, &what, found);
        }
        BackupTask::Clean => requested.clean(found),
        BackupTask::Stage(to) => restore::stage(&requested, *to, &[], found),
        BackupTask::StageOverwrite(to) => restore::stage(&requested, *to, &["overwrite"], found),
        BackupTask::Swap | BackupTask::Cancel if requested.state.is_removing() => {
            restore::await_removal(&requested, found);
        }
        BackupTask::Swap => restore::swap(&requested, found),
        BackupTask::Cancel => restore::cancel(&requested, found),
    }
}

impl Requested<'_> {
    fn back_up(&self, found: &mut Assessment) {
        if self.state.is_of_other_data() {
            let (because, hint) = super::planner::other_data(self.cx, &self.job);
            return found.add_step(self.blocked(Blocked::new(Cause::Refused, because, hint)));
        }
        let Some(on) = self.state.running_or_done().or_else(|| self.state.active()) else {
            let because = format!("{} is not available on any node", self.job.source());
            let hint = format!("run {} to see why", self.cx.suggest(Next::Status));
            return found.add_step(self.blocked(Blocked::new(Cause::Refused, because, hint)));
        };
        self.run_to_end(on, &["backup", "full"], &format!("back up {}", self.job.source()), found);
    }

    /// Prefers the node of the data, which can archive the last changes first.
    fn anywhere(&self, words: &[&str], summary: &str, found: &mut Assessment) {
        let started = self.state.reports().find(|(_, report)| report.job.is_some());
        if let Some(on) = started.or_else(|| self.state.active()).or_else(|| self.state.reports().next()) {
            self.run_to_end(on, words, summary, found);
        }
    }

    /// Leaves the service as it is, so a node must have the volume already.
    fn on_volume(&self, words: &[&str], summary: &str, found: &mut Assessment) {
        let started = self.state.reports().find(|(_, report)| report.job.is_some());
        match started.or_else(|| self.state.mounted()) {
            Some(on) => self.run_to_end(on, words, summary, found),
            None if self.state.reports().count() < self.job.nodes.len() => found.add_step(self.without_report()),
            None => {
                let because = format!("no node has mounted volume {}", self.job.mount.volume);
                let hint = format!("run {} to see why, or restore with `--beside`", self.cx.suggest(Next::Status));
                found.add_step(self.blocked(Blocked::new(Cause::Refused, because, hint)));
            }
        }
    }

    fn clean(&self, found: &mut Assessment) {
        let with_copy = self.state.reports().filter(|(_, report)| report.beside.is_some());
        found.steps.extend(with_copy.filter_map(|on| self.job_step(on, &["clean"], "remove the restored copy")));
        found.met(goal(self.request));
    }

    pub(super) fn run_to_end(&self, on: (&NodeName, &NodeReport), words: &[&str], what: &str, found: &mut Assessment) {
        match self.job_step(on, words, what) {
            Some(step) => found.add_step(step),
            None => found.met(goal(self.request)),
        }
    }

    /// The next step of an exchange that takes too long for a command. The id of the request is for its last job.
    pub(super) fn exchange_job(&self, node: &NodeName, command: &str, run: impl FnOnce(Command) -> Step) -> Step {
        let Self { cx, job, .. } = self;
        let id = format!("{}-swap", self.request.id);
        let wait = || Step::wait(&job.subject(), Verb::Answer, format!("{node} to report the restore"), EXCHANGE_POLL);
        match cx.query(node, &program::query(job.name, Some(&id))).known() {
            Some(report) if report.job.is_none() => run(program::run(job.name, &["start", &id, command])),
            Some(report) => self.step_of(&id, (node, report), &[], "").unwrap_or_else(wait),
            None => wait(),
        }
    }

    fn job_step(&self, on: (&NodeName, &NodeReport), words: &[&str], what: &str) -> Option<Step> {
        self.step_of(&self.request.id, on, words, what)
    }

    /// The step that starts the job on a node, waits for it or reports its failure. `None` once it is done.
    fn step_of(&self, id: &str, (node, report): (&NodeName, &NodeReport), words: &[&str], what: &str) -> Option<Step> {
        let job = &self.job;
        let subject = Subject::on(SubjectKind::Backup, job.name, node);
        Some(match &report.job {
            Some(JobState::Done(_)) => return None,
            Some(JobState::Failed(message)) => {
                let hint = "fix the cause, then run the same command again";
                self.blocked(Blocked::new(Cause::Failed, message, hint))
            }
            Some(JobState::Running) => {
                let (step, percent) = report.busy.clone().unwrap_or_else(|| ("starting".to_owned(), None));
                let query = NodeQuery { node: node.clone(), command: program::query(job.name, Some(id)).command };
                let wait = Step::wait(&subject, Verb::End, format!("{node}, which is {step}"), POLL).polling(query);
                percent.into_iter().fold(wait, |wait, done| wait.remaining(100_u64.saturating_sub(done), "percent"))
            }
            // After a reboot of its node, the job is started again.
            None if report.is_configured => {
                let command = program::run(job.name, &[&["start", id], words].concat());
                let summary = Sentence::new(format!("begin to {what}")).on(node);
                Step::run(&subject, Verb::Begin, summary, Place::On(node.clone()), command)
            }
            None => self.not_set_up(node),
        })
    }

    pub(super) fn not_set_up(&self, node: &NodeName) -> Step {
        let because = format!("backup {} is not set up on {node}", self.job.name);
        self.blocked(Blocked::new(Cause::Refused, because, format!("run {} first", self.cx.suggest(Next::Apply))))
    }

    fn without_report(&self) -> Step {
        let pending = self.state.by_node.iter().find(|(_, report)| matches!(report, Observed::Pending(_)));
        pending.map_or_else(|| self.unknown(), |(node, _)| self.not_set_up(node))
    }

    pub(super) fn unknown(&self) -> Step {
        let reasons = self.state.by_node.iter().filter_map(|(_, report)| match report {
            Observed::Unknown(why) => Some(why.to_string()),
            Observed::Known(_) | Observed::Pending(_) => None,
        });
        let because = format!("the state of the backup is unknown: {}", reasons.collect::<Vec<_>>().join("; "));
        self.blocked(Blocked::new(Cause::Unknown, because, ""))
    }

    pub(super) fn blocked(&self, blocked: Blocked) -> Step {
        blocked.step(&self.job.subject(), Verb::Begin, format!("use backup {}", self.job.name))
    }
}

pub(crate) struct UseBackup<'a>(pub(crate) &'a BackupRequest);

impl RequestPlanner for UseBackup<'_> {
    fn is_self_contained(&self, cx: &PlanContext<'_>) -> bool {
        is_self_contained(cx, self.0)
    }

    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        assess(cx, self.0, found);
    }

    fn needs(&self, cx: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        let is_restore = matches!(
            self.0.task,
            BackupTask::Stage(_) | BackupTask::StageOverwrite(_) | BackupTask::Swap | BackupTask::Cancel
        );
        if is_restore && !own.is_empty() { needs::pacemaker(cx.spec) } else { Vec::new() }
    }

    fn goal(&self, _: &Spec) -> Condition {
        goal(self.0)
    }
}
