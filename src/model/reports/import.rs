//! The report of `import`: the result for each element of the imported configuration.

use schemars::JsonSchema;
use serde::Serialize;

/// The result of an import.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImportReport {
    /// The path of the new spec.
    pub spec: String,
    /// The files with passwords that were written next to the spec.
    pub secrets: Vec<String>,
    /// Every element of the imported configuration, in its order.
    pub elements: Vec<ImportedElement>,
    /// Improvements that need a decision, so that import does not make them.
    pub suggestions: Vec<Suggestion>,
}

/// An element of the imported configuration, such as an XML element, a resource or a volume option.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImportedElement {
    /// The file with the element. Null if it was observed on a node.
    pub file: Option<String>,
    /// The line of the element, from 1. Null if it was observed on a node.
    pub line: Option<usize>,
    /// The type and the name of the element: `script pgsql`.
    pub element: String,
    /// What import did with the element.
    pub result: ImportResult,
    /// Why the result is not `imported`. Null otherwise.
    pub reason: Option<String>,
}

/// What import did with an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ImportResult {
    /// The spec has the element with an equivalent setting.
    Imported,
    /// The spec has the element, but with a different value or behavior.
    Changed,
    /// The spec does not have the element.
    Dropped,
    /// The spec cannot express the element. It keeps running as it is.
    Unmanaged,
}

/// An improvement that import does not make itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Suggestion {
    /// The file with the element that the suggestion is about. Null if it was observed on a node.
    pub file: Option<String>,
    /// The line of the element that the suggestion is about, from 1. Null if it was observed on a node.
    pub line: Option<usize>,
    /// The suggestion, as an instruction: `replace these init scripts with mount and postgresql`.
    pub text: String,
}

impl ImportReport {
    /// How many elements of the imported configuration have this result, such as `Dropped`.
    #[must_use]
    pub fn count(&self, result: ImportResult) -> usize {
        self.elements.iter().filter(|element| element.result == result).count()
    }

    /// Whether every element of the original configuration was imported into the spec unchanged.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.count(ImportResult::Imported) == self.elements.len()
    }
}
