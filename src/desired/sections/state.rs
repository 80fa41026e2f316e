//! The key `state` at the top of a spec.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Whether the cluster exists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ClusterState {
    /// The cluster is set up as the spec describes it.
    #[default]
    Present,
    /// All services, volumes and daemons stop, and bricklayer's keys, scripts and units are deleted from the nodes.
    /// Volumes and backups keep their data.
    Absent,
}
