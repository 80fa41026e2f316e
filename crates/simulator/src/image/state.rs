//! The header of an image, as a brick stores it.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoredImage {
    pub serial: u64,
    pub is_live: bool,
    pub size: u64,
    pub has_copy: bool,
    pub equal_at: String,
    #[serde(default)]
    pub needs_check: bool,
    pub outline: Vec<String>,
}
