//! The writes of a drill's clients.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::world::name::NodeName;

/// A client writes once in this time. The number of a write is its time in these units.
pub(crate) const INTERVAL_MS: u64 = 50;
pub(crate) const UNTIL_FILE: &str = "/var/lib/bricklayer/drill/until";
pub(crate) const UNIT_FILE: &str = "/etc/systemd/system/bricklayer-drill.service";

/// The table or file of a drill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DrillData {
    pub mount: String,
    /// The resource without which the client does not write.
    pub resource: Option<String>,
    pub writes: Vec<WriteRange>,
    /// How many of the last writes are only in the memory of the server.
    pub unflushed: u64,
}

/// Consecutive acknowledged writes of one client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WriteRange {
    pub by: NodeName,
    pub first: u64,
    pub last: u64,
    /// The nodes whose bricks have the writes. Empty if they are lost.
    pub on: BTreeSet<NodeName>,
}
