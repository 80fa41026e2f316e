//! What a run of `apply` or of a single request returns: events while it runs, and a report at its end.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;

use crate::model::{NodeName, Plan, Sentence, StepId};

/// Something that happened during a run, for progress output.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase", tag = "event")]
pub enum RunEvent {
    /// The nodes are being queried.
    Observing,
    Planned(Plan),
    Started {
        id: StepId,
        summary: Sentence,
        node: NodeName,
    },
    /// The command of a step has succeeded. Only the next observation shows whether the step is complete.
    Ran {
        id: StepId,
        summary: Sentence,
        node: NodeName,
        took: Duration,
    },
    /// The command of a step has failed. It runs again after `pause`, unless the next plan no longer has the step.
    Retrying {
        id: StepId,
        why: String,
        pause: Duration,
    },
    /// A step has failed and is not tried again in this run.
    Failed {
        id: StepId,
        why: String,
    },
    /// No step can run now.
    Waiting {
        /// The steps that the run waits for, each with its progress or the reason. The text can be empty.
        on: Vec<(StepId, String)>,
    },
}

/// A step that is complete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Done {
    /// The id of the step, as shown in the plan.
    pub id: StepId,
    /// What the step did.
    pub summary: Sentence,
    /// The node on which the command of the step ran.
    pub node: NodeName,
    /// How long the command took.
    pub took: Duration,
    /// How many objects the step adopted. `None` if it changed something.
    #[serde(skip)]
    pub adopted: Option<usize>,
}

/// A step that failed and was not tried again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Failed {
    /// The id of the step, as shown in the plan.
    pub id: StepId,
    /// What the step should have done.
    pub summary: Sentence,
    /// The reason, usually the error message of the program that failed.
    pub why: String,
}

/// How a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Verdict {
    /// The cluster is up to date: it matches the spec.
    UpToDate,
    /// At least one step failed and was not tried again.
    Failed,
    /// The run ended early: it reached its time limit, it was interrupted, or more steps need approval. The next run
    /// continues from the current state.
    Unfinished,
    /// Only blocked changes remain.
    Blocked,
}

/// What a run did, and what remains to do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[must_use = "the verdict says whether the run succeeded"]
pub struct Report {
    /// How the run ended.
    pub verdict: Verdict,
    /// The steps that are complete, in the order in which they ran.
    pub done: Vec<Done>,
    /// The steps that failed and were not tried again.
    pub failed: Vec<Failed>,
    /// The plan for the differences that remain.
    pub left: Plan,
    /// How long the whole run took.
    pub took: Duration,
}

impl Report {
    /// One report for this run and the `next` one.
    pub fn followed_by(self, next: Self) -> Self {
        Self { done: [self.done, next.done].concat(), took: self.took + next.took, ..next }
    }

    /// Why the run did not finish: its first failed or blocked step, or else the time limit.
    #[must_use]
    pub fn obstacle(&self) -> &str {
        let failed = self.failed.first().map(|failed| failed.why.as_str());
        failed.or_else(|| self.left.first_obstacle()).unwrap_or("the time limit was reached")
    }
}
