//! The result of the derivation. Its texts begin in lower case and have no final period, so a view can join them.

use std::collections::BTreeMap;

use serde::Serialize;

/// The state of a cluster in plain words: the effect, one cause, and one action.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Situation {
    /// How much users are affected.
    pub severity: Impact,
    /// What users notice: `db and files are down`.
    pub effect: String,
    /// The most important cause. Null if there is no problem.
    pub cause: Option<String>,
    /// What to do first. Null if there is nothing to do, or if the cause already says it.
    pub action: Option<Remedy>,
    /// The problems that do not follow from the cause, one sentence each.
    pub other_problems: Vec<String>,
    /// The effect for each workload, by its name.
    #[serde(skip)]
    pub experiences: BTreeMap<String, Experience>,
}

/// What a client of a workload notices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Experience {
    Down,
    ReadOnly,
    Unknown,
    Stopped,
    Running,
}

/// How much users are affected, from the least to the most.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum Impact {
    /// Everything works, with full redundancy.
    Healthy,
    /// The cluster or a service was stopped on purpose, or is not set up yet.
    Stopped,
    /// The services work, but a further fault can stop them or lose data.
    AtRisk,
    /// It is not known whether the services work, or whether they are at risk.
    #[default]
    Unknown,
    /// A service that should run does not work.
    Down,
}

impl Impact {
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Stopped => "stopped",
            Self::AtRisk => "at risk",
            Self::Unknown => "unknown",
            Self::Down => "down",
        }
    }
}

/// What to do first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Remedy {
    /// What to do, in words. If there is a command, the last words say what it does.
    pub advice: String,
    /// The command to type. Null if the action needs none.
    pub command: Option<RemedyCommand>,
}

/// A command that works when pasted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RemedyCommand {
    /// The command line.
    pub line: String,
    /// The node on which to type it, as root. Null for a command of bricklayer, which works wherever the spec is.
    pub node: Option<String>,
}
