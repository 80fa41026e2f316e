//! Reads a saved plan, and migrates it from the forms that earlier releases wrote.

use serde::Deserialize;
use serde_json::Value;

use crate::model::secret_masking::masked;
use crate::view::json::{API_VERSION, PLAN_VERSION};

/// The parts of a saved plan that `apply --plan` compares with the current plan.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SavedPlan {
    /// The version of bricklayer. The first two releases did not record it.
    pub saved_by: Option<String>,
    pub cluster: String,
    pub steps: Vec<SavedStep>,
}

#[derive(Clone, Debug, Deserialize)]
pub struct SavedStep {
    pub id: String,
    pub summary: String,
    pub work: SavedWork,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SavedWork {
    Run(Box<SavedRun>),
    // The progress of a wait and the reason for a blocked change may differ although the plan is the same.
    Wait {},
    Blocked {},
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct SavedRun {
    pub place: Value,
    pub command: SavedCommand,
    pub risk: String,
    pub impact: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct SavedCommand {
    program: Value,
    args: Vec<String>,
    stdin: Value,
    deadline: Value,
    effect: Value,
}

/// Why a saved plan cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SavedPlanError {
    #[error("it is not a plan from `bricklayer plan --out`: {0}")]
    NotAPlan(#[from] serde_json::Error),
    #[error("it has format version {found}, and this bricklayer reads up to version {supported}")]
    Newer { found: String, supported: String },
}

/// The fields that are read first, because the rest of a newer plan can have any structure.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Header {
    api_version: String,
    format_version: Option<u64>,
}

impl SavedPlan {
    /// Parses the output of `plan --out` or `plan -o json`.
    pub fn read(text: &str) -> Result<Self, SavedPlanError> {
        let Header { api_version, format_version } = serde_json::from_str(text)?;
        if api_version != API_VERSION {
            return Err(SavedPlanError::Newer { found: api_version, supported: API_VERSION.to_owned() });
        }
        if let Some(newer) = format_version.filter(|version| *version > PLAN_VERSION) {
            return Err(SavedPlanError::Newer { found: newer.to_string(), supported: PLAN_VERSION.to_string() });
        }
        let mut json: Value = serde_json::from_str(text)?;
        // Form 2 has renamed `assumed`. A plan without steps is the same in both forms.
        let form = format_version.unwrap_or(if json.pointer("/steps/0/provisional").is_some() { 2 } else { 1 });
        if form == 1 {
            json.get_mut("steps").and_then(Value::as_array_mut).into_iter().flatten().for_each(migrate_form_1);
        }
        Ok(serde_json::from_value(json)?)
    }
}

fn migrate_form_1(step: &mut Value) {
    if let Some(work) = step.get_mut("work").and_then(Value::as_object_mut)
        && let Some(reason) = work.remove("held")
    {
        work.insert("blocked".to_owned(), reason);
    }
    if let Some(Value::String(text)) = step.pointer_mut("/work/run/command/stdin/text") {
        *text = masked(text).into_owned();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_not_a_plan_is_rejected() {
        for text in ["", "{}", "[]", r#"{"apiVersion": "bricklayer/v1", "cluster": "c", "steps": [1]}"#] {
            assert!(matches!(SavedPlan::read(text), Err(SavedPlanError::NotAPlan(_))), "{text}");
        }
    }

    #[test]
    fn a_newer_plan_is_recognised_whatever_its_structure() {
        for text in [r#"{"apiVersion": "bricklayer/v2"}"#, r#"{"apiVersion": "bricklayer/v1", "formatVersion": 3}"#] {
            assert!(matches!(SavedPlan::read(text), Err(SavedPlanError::Newer { .. })), "{text}");
        }
    }
}
