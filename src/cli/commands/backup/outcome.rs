//! Runs the requests of a command below `backup`, and reports how they ended.

use crate::cli::change::ChangeArgs;
use crate::cli::cluster::outcome::{print_dry_run, print_if_json};
use crate::cli::cluster::request::run_request;
use crate::cli::cluster::session::{OpenCluster, random};
use crate::cli::commands::apply::exit_for;
use crate::cli::{CliError, Exit, Interrupt, OutputFormat};
use crate::features::backups::Job;
use crate::features::backups::report::{NodeReport, RestoreState};
use crate::features::backups::state::BackupState;
use crate::model::{
    BackupName, BackupOutcome, BackupRequest, BackupTask, Cause, ChangeOutcome, Next, NodeName, Observed, Plan, Query,
    Report, Request, UnknownReason, Verdict, Work,
};
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::{Ui, apply_report};

pub(super) struct BackupCommand<'a> {
    pub(super) ui: &'a mut Ui,
    pub(super) cluster: &'a mut OpenCluster,
    pub(super) name: BackupName,
    pub(super) options: &'a ChangeArgs,
    pub(super) interrupt: Interrupt,
}

/// How a command has ended.
#[derive(Default)]
pub(super) struct Ending {
    pub(super) exit: Exit,
    pub(super) message: String,
    pub(super) hint: Option<String>,
    pub(super) node: Option<NodeName>,
    pub(super) folder: Option<String>,
    /// The plan of a dry run, and what the command would do after it.
    pub(super) plan: Option<Box<Plan>>,
    pub(super) then: Option<&'static str>,
}

impl Ending {
    pub(super) fn new(exit: Exit, message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { exit, message: message.into(), hint: Some(hint.into()), ..Self::default() }
    }

    pub(super) fn declined() -> Self {
        Self { exit: Exit::Differs, message: "nothing was run".to_owned(), ..Self::default() }
    }

    pub(super) fn into_error(self) -> CliError {
        self.hint.into_iter().fold(CliError::new(self.message), CliError::hint)
    }

    /// One ending for the backups of a group, because the output is one document.
    pub(super) fn of_group(endings: Vec<(BackupName, Self)>) -> Self {
        let messages: Vec<_> = endings.iter().map(|(name, it)| format!("{name}: {}", it.message)).collect();
        let mut all = Self { message: messages.join("; "), ..Self::default() };
        for (_, Self { exit, hint, plan, .. }) in endings {
            if exit > all.exit || (exit == all.exit && all.hint.is_none()) {
                (all.exit, all.hint) = (exit, hint);
            }
            match (&mut all.plan, plan) {
                (Some(first), Some(plan)) => first.steps.extend(plan.steps),
                (first @ None, plan) => *first = plan,
                (Some(_), None) => {}
            }
        }
        all
    }

    /// Replaces the message of a success.
    pub(super) fn saying(self, message: impl Into<String>) -> Self {
        if self.exit == Exit::Success { Self { message: message.into(), ..self } } else { self }
    }

    fn of_incomplete(report: &Report) -> Self {
        let blocked = report.left.blocked().find_map(|step| match &step.work {
            Work::Blocked(blocked) => Some(blocked),
            Work::Run(_) | Work::Wait(_) => None,
        });
        let Some(blocked) = blocked else {
            let message = "the command is not finished; a job that has begun goes on";
            return Self::new(exit_for(report.verdict), message, "run the same command again");
        };
        let exit = if blocked.cause == Cause::Failed { Exit::Error } else { exit_for(report.verdict) };
        Self { exit, message: blocked.because.clone(), hint: blocked.hint.clone(), ..Self::default() }
    }
}

impl BackupCommand<'_> {
    pub(super) fn job(&self) -> Job<'_> {
        Job::named(self.cluster.spec(), &self.name).expect("a valid spec has the source of each backup")
    }

    pub(super) fn confirm(&mut self, question: &str) -> Result<bool, CliError> {
        self.options.confirm_on_terminal(self.ui, question)
    }

    /// Only a query with the id of a job reads the restore from the volume. No job has the id 0.
    pub(super) async fn unfinished_restore(&self) -> Option<RestoreState> {
        let job = self.job();
        let restore = |(_, report): (&NodeName, &NodeReport)| report.restore.clone();
        self.cluster.query(|cx| BackupState::observed(cx, &job, Some("0")).reports().find_map(restore)).await
    }

    async fn has_working_job(&self, id: &str) -> bool {
        let job = self.job();
        self.cluster.query(|cx| BackupState::observed(cx, &job, Some(id)).running_or_done().is_some()).await
    }

    /// Runs a request. After a success, the message is that of its job.
    pub(super) async fn request(&mut self, task: BackupTask) -> Result<Ending, CliError> {
        let id = format!("{:016x}", random());
        let is_swap = task == BackupTask::Swap;
        let request = Request::Backup(BackupRequest { backup: self.name.clone(), task, id: id.clone() });
        let report = run_request(request, self.options, self.ui, self.cluster, &self.interrupt).await?;
        if self.options.dry_run {
            return Ok(Ending {
                exit: exit_for(report.verdict),
                plan: Some(Box::new(report.left)),
                ..Ending::default()
            });
        }
        if report.verdict != Verdict::UpToDate {
            // The only job of a swap removes the old data. To continue then would restore again, and lose new writes.
            if is_swap && self.has_working_job(&id).await {
                return Ok(Ending::new(Exit::Success, "", "the old data is being removed in the background"));
            }
            return Ok(Ending::of_incomplete(&report));
        }
        let job = self.job();
        let done = self.cluster.last_observed(|cx| BackupState::observed(cx, &job, Some(&id)).job_result());
        let (node, message) = done.unzip();
        Ok(Ending { message: message.unwrap_or_else(|| "done".to_owned()), node, ..Ending::default() })
    }

    pub(super) fn print(&mut self, ending: Ending) -> Result<Exit, CliError> {
        let Ending { exit, message, hint, node, folder, plan, then } = ending;
        if let Some(plan) = plan {
            return print_dry_run(self.options, self.ui, self.cluster, &plan, then);
        }
        if self.options.dry_run {
            self.ui.error(&message, hint.as_slice());
            let verdict = if exit == Exit::Blocked { Verdict::Blocked } else { Verdict::Failed };
            let refusal = ChangeOutcome::new(self.cluster.name(), verdict, message);
            return print_if_json(self.options, self.ui, self.cluster, &refusal);
        }
        let completed = exit == Exit::Success;
        if self.options.output == OutputFormat::Json {
            let (cluster, backup) = (self.cluster.name().clone(), self.name.clone());
            let outcome = BackupOutcome { cluster, backup, completed, message, hint, node, folder };
            self.ui.data(&Document::new(&outcome, self.cluster.label()).text())?;
        } else if completed {
            self.ui.data(&apply_report::result(&format!("{}: {message}", self.name), self.ui.data_style()))?;
            hint.inspect(|hint| self.ui.hint(hint));
        } else {
            self.ui.error(&message, hint.as_slice());
        }
        Ok(exit)
    }
}

/// Reads the repository on the first node that can. The error is the reason of the last one.
pub(crate) async fn first_answer<T: Clone + Send + Sync + 'static>(
    cluster: &OpenCluster,
    job: &Job<'_>,
    query: &Query<T>,
) -> Result<T, String> {
    let apply = cluster.arguments().suggest(Next::Apply);
    let not_set_up = || format!("backup {} is not set up yet: run {apply}", job.name);
    answer_of(cluster, &job.nodes, query).await.map_err(|reason| reason.unwrap_or_else(not_set_up))
}

/// The error has no reason if no node has the program yet.
pub(crate) async fn answer_of<T: Clone + Send + Sync + 'static>(
    cluster: &OpenCluster,
    nodes: &[&NodeName],
    query: &Query<T>,
) -> Result<T, Option<String>> {
    let mut reason = None;
    for node in nodes {
        match cluster.query(|cx| cx.query(node, query)).await {
            Observed::Known(answer) => return Ok(T::clone(&answer)),
            Observed::Unknown(UnknownReason::Unreadable(_, text)) => {
                let message = text.strip_prefix(&format!("`{}`: ", query.command)).unwrap_or(&text);
                reason = Some(format!("{node}: {message}"));
            }
            Observed::Unknown(why) => reason = reason.or_else(|| Some(why.to_string())),
            Observed::Pending(_) => {}
        }
    }
    Err(reason)
}
