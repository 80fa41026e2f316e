//! The key `apiVersion` of a spec.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The version of the spec format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ApiVersion {
    /// The only version so far.
    #[serde(rename = "bricklayer/v1")]
    V1,
}
