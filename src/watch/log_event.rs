//! The messages that `watch` logs about a cluster.
//!
//! Programs can read the fields of a log event, of which `what` is its type. The message is for people.

use std::time::Duration;

use crate::model::{Blocked, Cause, Difference, NodeName, Sentence, Step, StepId, SubjectKind, Work};
use crate::view::format_elapsed;

/// A change in the state of a cluster that is worth a log message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogEvent {
    /// The cluster differs from the spec, and this step would correct that.
    Differs {
        id: StepId,
        summary: Sentence,
        /// The fields in which the cluster differs from the spec, separated by commas.
        why: String,
    },
    /// The plan waits for something to finish, such as a self-heal.
    Waits {
        id: StepId,
        on: String,
    },
    /// The command of a step has succeeded.
    Ran {
        id: StepId,
        summary: Sentence,
        node: NodeName,
        took: Duration,
    },
    /// The command of a step has failed.
    Fails {
        id: StepId,
        summary: Sentence,
        why: String,
        /// Whether the failed step is not retried before the next reconcile pass.
        is_last_try: bool,
    },
    /// A step is no longer needed, although `watch` has not run it.
    Resolved {
        id: StepId,
        summary: Sentence,
    },
    Blocked {
        id: StepId,
        summary: Sentence,
        because: String,
        hint: Option<String>,
    },
    NoLongerBlocked {
        id: StepId,
        summary: Sentence,
    },
    Unreachable {
        node: String,
        because: String,
    },
    Reachable {
        node: String,
    },
    /// A problem with the spec or the nodes that a user has to resolve.
    Finding(String),
    /// Another run of bricklayer has a lease that `watch` needs.
    WaitsForLease(String),
    /// A reconcile pass failed before it could observe the nodes.
    TickFailed(String),
    UpToDate,
}

impl LogEvent {
    #[must_use]
    pub fn differs(step: &Step) -> Self {
        let why: Vec<String> = step.why.iter().map(difference).collect();
        Self::Differs { id: step.id.clone(), summary: step.summary.clone(), why: why.join(", ") }
    }

    /// The log event for a blocked step: `Unreachable` if it stands for a node that does not answer, else `Blocked`.
    #[must_use]
    pub fn blocked(step: &Step, blocked: &Blocked) -> Self {
        let Blocked { cause, because, hint } = blocked;
        if step.subject.kind == SubjectKind::Node && *cause == Cause::Unknown {
            return Self::Unreachable { node: step.subject.name.clone(), because: because.clone() };
        }
        let (id, summary) = (step.id.clone(), step.summary.clone());
        Self::Blocked { id, summary, because: because.clone(), hint: hint.clone() }
    }

    /// The event for a step that is no longer blocked. `step` is the step while it was blocked.
    #[must_use]
    pub fn no_longer_blocked(step: &Step) -> Self {
        let was_unknown = matches!(&step.work, Work::Blocked(blocked) if blocked.cause == Cause::Unknown);
        if step.subject.kind == SubjectKind::Node && was_unknown {
            return Self::Reachable { node: step.subject.name.clone() };
        }
        Self::NoLongerBlocked { id: step.id.clone(), summary: step.summary.clone() }
    }

    pub fn log(&self, cluster: &str) {
        macro_rules! log {
            ($level:ident, $what:literal, $($rest:tt)*) => {
                tracing::$level!(target: "bricklayer::watch", cluster, what = $what, $($rest)*)
            };
        }
        match self {
            Self::Differs { id, summary, why } => log!(info, "differs", step = %id, why, "change needed: {summary}"),
            Self::Waits { id, on } => log!(info, "waits", step = %id, "waiting for {on}"),
            Self::Ran { id, summary, node, took } => {
                let seconds = took.as_secs_f64();
                log!(info, "ran", step = %id, %node, seconds, "done in {}: {summary}", format_elapsed(*took));
            }
            Self::Fails { id, summary, why, is_last_try: false } => {
                log!(warn, "retries", step = %id, why, "failed, retrying: {summary}");
            }
            Self::Fails { id, summary, why, is_last_try: true } => {
                log!(error, "fails", step = %id, why, "failed, retrying later: {summary}");
            }
            Self::Resolved { id, summary } => log!(info, "no-longer-needed", step = %id, "no longer needed: {summary}"),
            Self::Blocked { id, summary, because, hint } => {
                log!(warn, "blocked", step = %id, because, hint, "blocked: {summary}");
            }
            Self::NoLongerBlocked { id, summary } => {
                log!(info, "no-longer-blocked", step = %id, "no longer blocked: {summary}");
            }
            Self::Unreachable { node, because } => log!(warn, "unreachable", node, because, "{node} does not answer"),
            Self::Reachable { node } => log!(info, "reachable", node, "{node} answers again"),
            Self::Finding(message) => log!(warn, "warning", "{message}"),
            Self::WaitsForLease(why) => log!(warn, "waits-for-lease", "waiting: {why}"),
            Self::TickFailed(why) => log!(error, "run-failed", "{why}"),
            Self::UpToDate => log!(info, "up-to-date", "the cluster is up to date"),
        }
    }
}

fn difference(Difference { field, from, to, .. }: &Difference) -> String {
    match (from, to) {
        (Some(from), Some(to)) => format!("{field}: {from} → {to}"),
        (None, Some(to)) => format!("{field}: {to}"),
        (Some(from), None) => format!("{field}: {from} → (removed)"),
        (None, None) => field.clone(),
    }
}
