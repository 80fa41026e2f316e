//! Calculates the timeouts of a failover, which depend on each other.
//!
//! They are part of the configuration of three programs that do not know about each other: the token of Corosync, the
//! fencing delay and the operation timeouts of Pacemaker, and the ping-timeout of every volume. Only this module adds
//! them up, so that derived values, checks and messages agree.

pub(crate) mod corosync;
mod fencing;
mod operations;
mod watchdog;

use std::fmt;
use std::time::Duration;

use super::{Spec, Volume};
use crate::tools::gluster_options;

pub(crate) use fencing::device_delay;
pub use fencing::{FenceTimes, fence_delay, priority_fencing_delay, reboot_timeout};
pub(super) use fencing::{has_own_head_start, parse_longest_delay, shortens_head_start};
pub(crate) use operations::longest_operation;
pub(super) use operations::longest_ping_timeout;
pub use operations::{min_io_timeout, operations, restart_window};

/// The monitor interval of fence devices.
pub(crate) const FENCE_MONITOR_INTERVAL: Duration = Duration::from_secs(60);

/// The volume option that sets how long clients wait for an unresponsive brick before they continue without it.
pub const PING_TIMEOUT: &str = "network.ping-timeout";

/// The volume option that sets how long TCP waits for an acknowledgement before it closes the connection of a client.
/// With 0, the kernel decides. A change applies only to new mounts (`TCP_USER_TIMEOUT`, tcp(7)).
pub const TCP_TIMEOUT: &str = "client.tcp-user-timeout";

/// A safety margin that is added to the time to fence a node, for delays that are not measured.
const MARGIN: Duration = Duration::from_secs(2);
/// How much longer than measured fencing may take without an outage. Fence devices often respond late, and a service
/// whose node is fenced too late stays down until that node is back.
///
/// In return, clients wait longer by this time before they continue without an unresponsive brick.
const FENCING_RESERVE: Duration = Duration::from_secs(12);
/// The default ping-timeout of GlusterFS (`gluster volume set help`).
const DEFAULT_PING_TIMEOUT: Duration = Duration::from_secs(42);
/// The ping-timeout that GlusterFS recommends for virtual machines (`extras/group-virt.example`). With client quorum,
/// it only determines how long files hang.
const QUORUM_PING_TIMEOUT: Duration = Duration::from_secs(20);
/// How long sessions outlast slow fencing with lockstep: five minutes, and some time for the daemon to react.
const LOCKSTEP_FENCING_TIME: Duration = Duration::from_secs(308);
/// The ping-timeout with lockstep, unless the token needs a longer one. The daemon ends all other stalls.
const LOCKSTEP_PING_TIMEOUT: Duration = Duration::from_secs(330);
/// With less, a write could fail before the daemon has noticed a silent brick.
const SHORTEST_LOCKSTEP_PING_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest ping-timeout that glusterd accepts.
pub const MAX_PING_TIMEOUT: Duration = Duration::from_secs(1013);

/// The time from when a node falls silent until it is certainly fenced and no longer writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeToFence {
    /// Corosync's token timeout.
    pub token: Duration,
    /// Corosync's consensus timeout.
    pub consensus: Duration,
    /// The delay before fencing starts.
    pub delay: Duration,
    /// The duration of fencing itself.
    pub fencing: Duration,
}

impl TimeToFence {
    /// The whole time to fence a node, including the safety margin. A ping-timeout must be longer.
    #[must_use]
    pub fn total(&self) -> Duration {
        [self.token, self.consensus, self.delay, self.fencing, MARGIN].into_iter().fold(Duration::ZERO, |sum, part| {
            // With a token of a day and a thousand nodes, the sum would overflow. Such a token is reported as an error.
            sum.saturating_add(part)
        })
    }
}

impl fmt::Display for TimeToFence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { token, consensus, delay, fencing } = *self;
        write!(
            f,
            "{} token + {} consensus + {} fence delay + {} fencing + {} margin = {}",
            Seconds(token),
            Seconds(consensus),
            Seconds(delay),
            Seconds(fencing),
            Seconds(MARGIN),
            Seconds(self.total())
        )
    }
}

/// Displays a duration in seconds, so that readers can add it up: `3.6 s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seconds(pub Duration);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (whole, ms) = (self.0.as_secs(), self.0.subsec_millis());
        match ms {
            0 => write!(f, "{whole} s"),
            ms => write!(f, "{whole}.{} s", format!("{ms:03}").trim_end_matches('0')),
        }
    }
}

/// The time that the ping-timeout of `volume` must exceed. `None` if clients have a quorum, or if nodes are not fenced.
///
/// After the ping-timeout, a node that is cut off writes to its own replica alone and acknowledges these writes. If it
/// is fenced only later, they are lost. With a ping-timeout of 3 s and fencing after 8 s, a test lost 162 of 812 rows
/// and ended in split-brain.
#[must_use]
pub fn time_to_fence(spec: &Spec, volume: &Volume, times: &FenceTimes) -> Option<TimeToFence> {
    let needed = spec.has_fencing() && volume.may_diverge();
    needed.then(|| {
        let token = spec.effective_token();
        TimeToFence {
            token,
            consensus: spec.loss_detection_time().saturating_sub(token),
            delay: fence_delay(spec, times),
            fencing: fencing::fencing_time(spec, times),
        }
    })
}

/// The ping-timeout that bricklayer sets for `volume` if the spec configures Pacemaker, but no ping-timeout.
#[must_use]
pub fn derived_ping_timeout(spec: &Spec, volume: &Volume, times: &FenceTimes) -> Option<Duration> {
    if !spec.has_manager() || !volume.is_redundant() {
        return None;
    }
    if volume.uses_lockstep() {
        let needed = Duration::from_secs(spec.loss_detection_time().saturating_add(LOCKSTEP_FENCING_TIME).as_secs());
        let wanted = needed.clamp(LOCKSTEP_PING_TIMEOUT, MAX_PING_TIMEOUT);
        let tolerated = operations::longest_tolerated_stall(spec, volume).unwrap_or(wanted);
        return Some(tolerated.clamp(SHORTEST_LOCKSTEP_PING_TIMEOUT, wanted));
    }
    if !volume.may_diverge() {
        return Some(QUORUM_PING_TIMEOUT);
    }
    let next_second = |duration: Duration| Duration::from_secs(duration.as_secs().saturating_add(1));
    let time_to_fence = time_to_fence(spec, volume, times)?.total();
    Some(next_second(time_to_fence.saturating_add(FENCING_RESERVE)).min(MAX_PING_TIMEOUT))
}

/// How long fencing may take before a lost node can have written to its replica alone.
///
/// Fencing starts when the other nodes have detected the loss. Until then, and for this time after it, the clients of
/// the lost node wait for the bricks of the other nodes. `mounted` is the timeout of clients that are already mounted,
/// which can be shorter than the configured one.
#[must_use]
pub fn fencing_deadline(
    spec: &Spec,
    volume: &Volume,
    times: &FenceTimes,
    mounted: Option<Duration>,
) -> Option<Duration> {
    time_to_fence(spec, volume, times)?;
    let desired = brick_timeout(spec, volume, times).1;
    let timeout = mounted.map_or(desired, |mounted| mounted.min(desired));
    Some(timeout.saturating_sub(spec.loss_detection_time()).saturating_sub(MARGIN))
}

/// Whether a volume should be mounted again to make failover more reliable. Mounted clients keep their timeout,
/// `mounted`. It should leave at least half of the reserve for slow fencing.
#[must_use]
pub fn needs_remount(spec: &Spec, volume: &Volume, times: &FenceTimes, mounted: Duration) -> bool {
    let needed = time_to_fence(spec, volume, times)
        .map(|time_to_fence| time_to_fence.total().saturating_add(FENCING_RESERVE / 2));
    needed.is_some_and(|needed| mounted < needed) && mounted < brick_timeout(spec, volume, times).1
}

/// How long clients of `volume` wait for an unresponsive brick, and the option that determines it. It is the
/// ping-timeout, unless the spec sets a shorter TCP timeout.
#[must_use]
pub fn brick_timeout(spec: &Spec, volume: &Volume, times: &FenceTimes) -> (&'static str, Duration) {
    let ping_timeout = ping_timeout(spec, volume, times);
    let tcp_timeout = volume.configured_options().get(TCP_TIMEOUT).map(String::as_str).and_then(duration);
    match tcp_timeout.filter(|timeout| !timeout.is_zero() && *timeout < ping_timeout) {
        Some(tcp_timeout) => (TCP_TIMEOUT, tcp_timeout),
        None => (PING_TIMEOUT, ping_timeout),
    }
}

/// Parses the value of a volume option as a duration.
pub(crate) fn duration(value: &str) -> Option<Duration> {
    Duration::try_from_secs_f64(gluster_options::seconds(value)?).ok()
}

/// The ping-timeout of `volume`. The first of these that is set takes precedence: its options, the derived value, its
/// profile, and the default of GlusterFS.
#[must_use]
pub fn ping_timeout(spec: &Spec, volume: &Volume, times: &FenceTimes) -> Duration {
    let configured = volume.options.get(PING_TIMEOUT).map(String::as_str).and_then(duration);
    let from_profile = || volume.configured_options().get(PING_TIMEOUT).map(String::as_str).and_then(duration);
    configured
        .or_else(|| derived_ping_timeout(spec, volume, times))
        .or_else(from_profile)
        .unwrap_or(DEFAULT_PING_TIMEOUT)
}
