//! Findings: errors and warnings about a spec or about the observed state, with a code and a hint.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::Serialize;

/// How severe a finding is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Severity {
    /// bricklayer makes no changes until the error is fixed.
    Error,
    /// An error that spares what is deployed already: `validate` fails, and a plan does not set the thing up, but a
    /// cluster that has it can still be observed and operated.
    #[serde(rename = "error")]
    #[schemars(skip)]
    ErrorIfNew,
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
    /// The file, unless it is the spec itself.
    pub file: Option<OtherFile>,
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
        Self { file: None, start: 0, end: 0, line: 1, column: 1 }
    }
}

/// A file that a spec names, such as a Compose file. Its text is empty if it must not be shown. The name identifies it.
#[derive(Clone)]
pub struct OtherFile(pub Arc<Source>);

impl PartialEq for OtherFile {
    fn eq(&self, other: &Self) -> bool {
        self.0.name == other.0.name
    }
}

impl Eq for OtherFile {}

impl PartialOrd for OtherFile {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for OtherFile {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.name.cmp(&other.0.name)
    }
}

impl fmt::Debug for OtherFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.name)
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

impl Located {
    /// The file with this finding of `spec`.
    #[must_use]
    pub fn source<'a>(&'a self, spec: &'a Source) -> &'a Source {
        self.at.file.as_ref().map_or(spec, |file| &file.0)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings(pub Vec<Finding>);

impl Findings {
    /// Adds an error. While there is an error, bricklayer changes nothing.
    pub fn error(&mut self, path: SpecPath, code: &'static str, message: impl Into<String>, hint: impl Into<String>) {
        self.push(Severity::Error, path, code, message.into(), hint.into());
    }

    /// Adds an error about something that earlier releases have deployed. See [`Severity::ErrorIfNew`].
    pub fn error_if_new(
        &mut self,
        path: SpecPath,
        code: &'static str,
        message: impl Into<String>,
        hint: impl Into<String>,
    ) {
        self.push(Severity::ErrorIfNew, path, code, message.into(), hint.into());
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
