//! The result of an import from any source, before it is written: the spec, its secret files and the report.

use super::password_files::SecretFiles;
use crate::desired::Spec;
use crate::model::{ImportedElement, Suggestion};
use crate::spec::Comments;

/// The result of an import, before it is written.
#[derive(Clone, Debug)]
pub struct Draft {
    pub spec: Spec,
    /// Whether the spec describes the cluster as it runs. Otherwise, it was converted from another cluster manager.
    pub is_adoption: bool,
    /// Comments for the written spec that explain how it differs from the imported configuration.
    pub comments: Comments,
    pub secrets: SecretFiles,
    /// For each element of the imported configuration, whether it was imported, changed, dropped or left unmanaged.
    pub elements: Vec<ImportedElement>,
    pub suggestions: Vec<Suggestion>,
}
