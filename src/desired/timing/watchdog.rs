//! The times that follow from the section `watchdog`.

use std::time::Duration;

use crate::desired::Spec;
use crate::model::Interval;
use crate::tools::fencing::self_fencing;

/// The default timeout of sbd.
const SHORTEST_TIMEOUT: Duration = Duration::from_secs(5);

/// While corosync-qdevice waits for its vote, a node does not learn that it has lost quorum. That takes up to 30 s
/// (`sync_timeout` in corosync-qdevice(8)).
const SHORTEST_TIMEOUT_WITH_QUORUM_DEVICE: Duration = Duration::from_secs(35);

impl Spec {
    pub(crate) fn shortest_watchdog_timeout(&self) -> Duration {
        if self.quorum_device.is_some() { SHORTEST_TIMEOUT_WITH_QUORUM_DEVICE } else { SHORTEST_TIMEOUT }
    }

    pub(crate) fn watchdog_timeout(&self) -> Option<Duration> {
        Some(self.watchdog.as_ref()?.timeout.map_or(self.shortest_watchdog_timeout(), Interval::duration))
    }

    /// How long Pacemaker waits for a lost node to reset itself.
    pub(crate) fn watchdog_wait(&self) -> Option<Duration> {
        self.watchdog_timeout().map(self_fencing::wait_for)
    }
}
