//! The section `watchdog` of a spec.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{AbsPath, Interval};

/// Fencing without a power switch: a node that loses quorum or hangs is reset by its own watchdog (SBD). The other
/// nodes wait until that must have happened, so a pulled plug ends in a failover too.
///
/// ```yaml
/// watchdog: {}
/// ```
///
/// It needs three nodes, or two and a `quorumDevice`. With `fenceDevices`, it is the last fence level of each node.
/// Adding, changing or removing it restarts Corosync on one node after the other, and needs `--allow disruptive`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Watchdog {
    /// The watchdog on each node: `/dev/watchdog1`. The default is `/dev/watchdog`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<AbsPath>,
    /// How long a node may hang before it is reset. A failover waits twice as long. The default and the minimum are
    /// `5s`, or `35s` with a `quorumDevice`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Interval>,
}
