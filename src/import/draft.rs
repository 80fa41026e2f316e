//! What every import gives to the command line, whatever it has read.

use super::secrets::SecretFiles;
use crate::desired::Spec;
use crate::model::{ImportedElement, Suggestion};
use crate::spec::Comments;

/// The result of an import, before it is written.
#[derive(Clone, Debug)]
pub struct Draft {
    pub spec: Spec,
    /// Whether the spec describes the cluster as it runs. Otherwise, it was converted from another cluster manager.
    pub is_adoption: bool,
    /// Explains what differs from the imported configuration.
    pub comments: Comments,
    pub secrets: SecretFiles,
    /// The result for each element of the imported configuration.
    pub elements: Vec<ImportedElement>,
    pub suggestions: Vec<Suggestion>,
}
