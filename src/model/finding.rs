//! Findings: errors and warnings about a spec or about the observed state, with a code and a hint.

use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;

/// How severe a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Severity {
    /// bricklayer makes no changes until the error is fixed.
    Error,
    /// A possible problem that does not block changes.
    Warning,
}

/// The position of a value in the spec, as a list of keys from the top level down: `volumes`, `data00`, `bricks`, `1`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct SpecPath(pub Vec<String>);

impl SpecPath {
    pub fn of(keys: impl IntoIterator<Item = impl ToString>) -> Self {
        Self(keys.into_iter().map(|key| key.to_string()).collect())
    }

    /// The path of `key` below this path.
    #[must_use]
    #[expect(clippy::needless_pass_by_value, reason = "callers pass names, numbers and strings")]
    pub fn at(&self, key: impl ToString) -> Self {
        let mut keys = self.0.clone();
        keys.push(key.to_string());
        Self(keys)
    }
}

impl fmt::Display for SpecPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("."))
    }
}

/// An error or a warning.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// The position in the spec. It is empty if the finding is about the whole spec.
    pub path: SpecPath,
    /// How severe the finding is.
    pub severity: Severity,
    /// A short name for this kind of finding, stable for use by programs: `unknown-node`.
    pub code: &'static str,
    /// What is wrong. One sentence in lower case, without a full stop.
    pub message: String,
    /// How to fix the problem.
    pub hint: Option<String>,
}

/// A range in the text of a spec. It never extends past its first line, so that it can be underlined.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    /// The offset of the first byte.
    pub start: usize,
    /// The offset after the last byte.
    pub end: usize,
    /// The line number, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
}

impl Position {
    /// An empty range at line 1, column 1 of a spec.
    #[must_use]
    pub fn first() -> Self {
        Self { start: 0, end: 0, line: 1, column: 1 }
    }
}

/// A spec as text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Source {
    /// The path of the file, as the user typed it.
    pub name: String,
    pub text: String,
}

/// A finding with its position in the text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Located {
    pub at: Position,
    pub finding: Finding,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings(pub Vec<Finding>);

impl Findings {
    /// Adds an error. While there is an error, bricklayer changes nothing.
    pub fn error(&mut self, path: SpecPath, code: &'static str, message: impl Into<String>, hint: impl Into<String>) {
        self.push(Severity::Error, path, code, message.into(), hint.into());
    }

    pub fn warn(&mut self, path: SpecPath, code: &'static str, message: impl Into<String>, hint: impl Into<String>) {
        self.push(Severity::Warning, path, code, message.into(), hint.into());
    }

    fn push(&mut self, severity: Severity, path: SpecPath, code: &'static str, message: String, hint: String) {
        let hint = (!hint.is_empty()).then_some(hint);
        self.0.push(Finding { path, severity, code, message, hint });
    }

    #[must_use]
    pub fn has_errors(&self) -> bool {
        self.0.iter().any(|finding| finding.severity == Severity::Error)
    }
}
