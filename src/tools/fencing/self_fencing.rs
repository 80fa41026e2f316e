//! How Pacemaker relies on the watchdogs of the nodes.

use std::time::Duration;

use crate::tools::pacemaker::{Cib, pacemaker_duration};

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
