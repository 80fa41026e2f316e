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
    /// How many hourly, daily and weekly snapshots are kept. Only btrfs has them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_counts: Option<[u8; 3]>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub snapshots: Vec<StoredSnapshot>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoredSnapshot {
    pub taken: i64,
    pub reason: String,
    pub is_held: bool,
}
