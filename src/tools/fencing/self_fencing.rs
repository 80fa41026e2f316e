//! How Pacemaker relies on the watchdogs of the nodes.

use std::time::Duration;

use crate::tools::pacemaker::{Cib, pacemaker_duration};

pub const PACKAGE: &str = "sbd";
/// The fence device that Pacemaker adds by itself while [`WAIT`] is set.
pub const FENCE_DEVICE: &str = "watchdog";
/// The cluster property with the time after which a lost node counts as reset. Pacemaker shuts down on each node on
/// which sbd does not run then, or has a longer timeout.
pub const WAIT: &str = "stonith-watchdog-timeout";

/// The wait that Pacemaker has. `None` if it does not rely on watchdogs.
#[must_use]
pub fn configured_wait(cib: &Cib) -> Option<Duration> {
    parse_wait(cib.property(WAIT)?)
}

/// With a negative value, Pacemaker derives the wait from the timeout of sbd, so it is always long enough.
#[must_use]
pub fn parse_wait(value: &str) -> Option<Duration> {
    if value.starts_with('-') { Some(Duration::MAX) } else { pacemaker_duration(value).filter(|wait| !wait.is_zero()) }
}

/// Pacemaker's wait for a timeout of sbd. A node needs a few seconds to notice that it is lost, and then the whole
/// timeout.
#[must_use]
pub fn wait_for(timeout: Duration) -> Duration {
    timeout.saturating_mul(2)
}

/// Pacemaker 2.1.5 fails a fencing if 1.2 times the timeout of the previous level ends during the wait.
#[must_use]
pub fn shortest_reboot_timeout(wait: Duration) -> Duration {
    wait.saturating_mul(6)
}
