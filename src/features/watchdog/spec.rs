//! The section `watchdog` of a spec, and the times that follow from it.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::desired::Spec;
use crate::model::{AbsPath, Interval};

/// The default timeout of sbd.
const SHORTEST_TIMEOUT: Duration = Duration::from_secs(5);
/// While corosync-qdevice waits for its vote, a node does not learn that it has lost quorum. That takes up to 30 s
/// (`sync_timeout` in corosync-qdevice(8)).
const SHORTEST_TIMEOUT_WITH_QUORUM_DEVICE: Duration = Duration::from_secs(35);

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

impl Spec {
    /// Whether lost nodes are fenced, by a device or by their watchdog.
    #[must_use]
    pub fn has_fencing(&self) -> bool {
        !self.fence_devices.is_empty() || self.watchdog.is_some()
    }

    /// Whether the other nodes keep quorum if any one node is lost, while that node loses it.
    pub(crate) fn has_three_votes(&self) -> bool {
        self.nodes.len() + usize::from(self.quorum_device.is_some()) >= 3
    }

    pub(crate) fn shortest_watchdog_timeout(&self) -> Duration {
        if self.quorum_device.is_some() { SHORTEST_TIMEOUT_WITH_QUORUM_DEVICE } else { SHORTEST_TIMEOUT }
    }

    pub(crate) fn watchdog_timeout(&self) -> Option<Duration> {
        Some(self.watchdog.as_ref()?.timeout.map_or(self.shortest_watchdog_timeout(), Interval::duration))
    }

    /// How long Pacemaker waits for a lost node to reset itself.
    pub(crate) fn watchdog_wait(&self) -> Option<Duration> {
        self.watchdog_timeout().map(crate::features::watchdog::sbd::wait_for)
    }
}
