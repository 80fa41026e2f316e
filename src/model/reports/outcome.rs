//! The result of a command that has no report of its own, and of a dry run.

use schemars::JsonSchema;
use serde::Serialize;

use super::run::{Done, Failed, Report, Verdict};
use crate::model::{ClusterName, Plan};

/// What a command has done, or what it would do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangeOutcome {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// Whether the command ran with `--dry-run`, and so has changed nothing.
    pub dry_run: bool,
    /// How the command ended. `upToDate` means that it has nothing left to do, even if the cluster differs from its
    /// spec. A dry run that finds work is `unfinished`.
    pub verdict: Verdict,
    /// The result, or why the command is not complete.
    pub message: String,
    /// What the command would do, in order. Empty without `--dry-run`.
    pub actions: Vec<String>,
    /// The steps that are complete, in the order in which they ran.
    pub done: Vec<Done>,
    /// The steps that failed and were not tried again.
    pub failed: Vec<Failed>,
    /// The plan for the steps that remain. Null if the command has no such plan.
    pub left: Option<Plan>,
}

impl ChangeOutcome {
    #[must_use]
    pub fn new(cluster: &ClusterName, verdict: Verdict, message: impl Into<String>) -> Self {
        let (cluster, message) = (cluster.clone(), message.into());
        Self { cluster, dry_run: false, verdict, message, actions: vec![], done: vec![], failed: vec![], left: None }
    }

    /// `success` is the message if the run is complete.
    #[must_use]
    pub fn of_run(report: &Report, success: &str) -> Self {
        let message = match report.verdict {
            Verdict::UpToDate => success,
            Verdict::Unfinished => "not finished yet; run the same command again",
            Verdict::Failed | Verdict::Blocked => report.obstacle(),
        };
        let Report { verdict, done, failed, left, took: _ } = report.clone();
        Self { done, failed, left: Some(left), ..Self::new(&report.left.cluster, verdict, message) }
    }

    /// The outcome of a dry run that is not blocked.
    #[must_use]
    pub fn of_actions(cluster: &ClusterName, actions: Vec<String>) -> Self {
        let (verdict, message) = if actions.is_empty() {
            (Verdict::UpToDate, "dry run: there is nothing to do")
        } else {
            (Verdict::Unfinished, "dry run: nothing was changed")
        };
        Self { dry_run: true, actions, ..Self::new(cluster, verdict, message) }
    }

    /// The outcome of a dry run that has made `plan`.
    #[must_use]
    pub fn of_plan(plan: &Plan) -> Self {
        let actions = plan.steps.iter().filter(|step| !step.is_stuck()).map(|step| step.summary.to_string());
        let outcome = if plan.is_empty() || plan.can_proceed() {
            Self::of_actions(&plan.cluster, actions.collect())
        } else {
            Self::new(&plan.cluster, Verdict::Blocked, plan.first_obstacle().unwrap_or("all changes are blocked"))
        };
        Self { dry_run: true, left: Some(plan.clone()), ..outcome }
    }
}
