//! The differences that a step resolves.

use schemars::JsonSchema;
use serde::Serialize;

use super::ServiceName;

/// A field whose observed value differs from the desired one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Difference {
    /// The name of the field, as in the spec or in the program that uses it.
    pub field: String,
    /// The observed value. Omitted if the field is not set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The desired value. Omitted if the field is removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    #[serde(skip)]
    pub kind: FieldKind,
}

/// What a field is. The short output of `plan` chooses by this what to show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FieldKind {
    /// It is shown if it has a value now.
    Setting,
    /// A setting that is also shown when it is new.
    KeySetting,
    /// The state of a file, a unit or a member. The summary of the step already says how it changes.
    State,
    /// bricklayer's own record of what it manages.
    Bookkeeping,
    Cib(Box<CibField>),
}

/// An object in Pacemaker's configuration, or a part of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CibField {
    pub object: String,
    /// The service that the object belongs to.
    pub service: Option<ServiceName>,
    pub part: CibPart,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CibPart {
    Whole,
    /// An attribute or a parameter, by name.
    Parameter(String),
    /// A setting of a nested element, such as the `timeout` of an operation.
    Nested(String),
}

impl Difference {
    /// A setting with these values. `None` means that it is not set.
    pub fn between(field: impl Into<String>, from: Option<String>, to: Option<String>) -> Self {
        Self { field: field.into(), from, to, kind: FieldKind::Setting }
    }

    /// A setting that has no value yet and gets the value `to`.
    pub fn new(field: impl Into<String>, to: impl Into<String>) -> Self {
        Self::between(field, None, Some(to.into()))
    }

    /// A setting with a different value.
    pub fn changed(field: impl Into<String>, from: impl Into<String>, to: impl Into<String>) -> Self {
        Self::between(field, Some(from.into()), Some(to.into()))
    }

    pub fn removed(field: impl Into<String>, from: impl Into<String>) -> Self {
        Self::between(field, Some(from.into()), None)
    }

    /// A file, unit or member in a different state.
    pub fn state(field: impl Into<String>, from: impl Into<String>, to: impl Into<String>) -> Self {
        Self::changed(field, from, to).of_kind(FieldKind::State)
    }

    /// A state that ends.
    pub fn ended(field: impl Into<String>, from: impl Into<String>) -> Self {
        Self::removed(field, from).of_kind(FieldKind::State)
    }

    /// A file that is outdated or missing. The new value is the same in both cases, so that an approval stays valid if
    /// a package creates the file meanwhile.
    pub fn file(path: impl Into<String>, exists: bool) -> Self {
        let (from, to) = (exists.then(|| "outdated".to_owned()), "current version".to_owned());
        Self::between(path, from, Some(to)).of_kind(FieldKind::State)
    }

    #[must_use]
    pub fn of_kind(self, kind: FieldKind) -> Self {
        Self { kind, ..self }
    }
}
