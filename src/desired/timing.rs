//! Calculates the timeouts of a failover, which depend on each other.
//!
//! They are part of the configuration of three programs that do not know about each other: the token of Corosync, the
//! fencing delay and the operation timeouts of Pacemaker, and the ping-timeout of every volume. Only this module adds
//! them up, so that derived values, checks and messages agree.

mod operations;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use super::{FenceDevice, Spec, Volume};
use crate::model::NodeName;
use crate::tools::gluster_options;
use crate::tools::pacemaker::pacemaker_duration;

pub(crate) use operations::longest_operation;
pub(super) use operations::longest_ping_timeout;
pub use operations::{min_io_timeout, operations, restart_window};

/// How long it took to fence each node, as measured by `bricklayer fence test`.
pub type FenceTimes = BTreeMap<NodeName, Duration>;

/// The volume option that sets how long clients wait for an unresponsive brick before they continue without it.
pub const PING_TIMEOUT: &str = "network.ping-timeout";

/// The volume option that sets how long TCP waits for an acknowledgement before it closes the connection of a client.
/// With 0, the kernel decides. A change applies only to new mounts (`TCP_USER_TIMEOUT`, tcp(7)).
pub const TCP_TIMEOUT: &str = "client.tcp-user-timeout";

/// How long fencing takes if it has not been measured. An agent that logs in to a hypervisor took 4.05 s.
const DEFAULT_FENCING_TIME: Duration = Duration::from_secs(4);
/// A safety margin that is added to the time to fence a node, for delays that are not measured.
const MARGIN: Duration = Duration::from_secs(2);
/// How much longer than measured fencing may take without an outage. Fence devices often respond late, and a service
/// whose node is fenced too late stays down until that node is back.
///
/// In return, clients wait longer by this time before they continue without an unresponsive brick.
const FENCING_RESERVE: Duration = Duration::from_secs(12);
/// The head start of the service's node when two nodes try to fence each other, so that it survives. The difference
/// between the fencing times of the two nodes is added to it.
const HEAD_START: Duration = Duration::from_secs(2);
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

/// How much longer Pacemaker waits before it fences the node that runs the service (`priority-fencing-delay`, Pacemaker
/// Explained, "Cluster Options"). `None` if a third vote decides which node is fenced.
///
/// Without this delay, two nodes that lose contact can fence each other, or the idle node can fence the active one.
/// Pacemaker's manual requires a value that is safely longer than the delays of the fence devices; this one is at least
/// twice as long.
#[must_use]
pub fn priority_fencing_delay(spec: &Spec, times: &FenceTimes) -> Option<Duration> {
    let can_race = spec.nodes.len() == 2 && spec.quorum_device.is_none() && !spec.fence_devices.is_empty();
    can_race.then(|| {
        let measured = || spec.nodes.keys().map(|node| times.get(node));
        let difference = match (measured().max().flatten(), measured().min().flatten()) {
            (Some(slowest), Some(fastest)) => slowest.saturating_sub(*fastest),
            _ => Duration::ZERO,
        };
        difference.saturating_add(HEAD_START).max(device_delay(spec).saturating_mul(2))
    })
}

/// The longest possible delay before fencing starts: the priority delay, and the delay of the fence devices.
#[must_use]
pub fn fence_delay(spec: &Spec, times: &FenceTimes) -> Duration {
    priority_fencing_delay(spec, times).unwrap_or_default().saturating_add(device_delay(spec))
}

/// The longest delay in the options of the fence devices.
pub(crate) fn device_delay(spec: &Spec) -> Duration {
    let delays = spec.fence_devices.values().flat_map(|device| {
        let per_node = device.per_node.values().map(|options| delay_of(options, device));
        per_node.chain([delay_of(&device.options, device)])
    });
    delays.max().unwrap_or_default()
}

/// The fencing delay in `options`, or in the common options of the device (`pcmk_delay_*` of pacemaker-fenced(7),
/// `delay` of every agent).
fn delay_of(options: &BTreeMap<String, String>, device: &FenceDevice) -> Duration {
    let delay = |name: &str| {
        options.get(name).or_else(|| device.options.get(name)).and_then(|value| parse_longest_delay(value))
    };
    let by_pacemaker = delay("pcmk_delay_base").max(delay("pcmk_delay_max")).unwrap_or_default();
    by_pacemaker.saturating_add(delay("delay").unwrap_or_default())
}

/// Parses the longest delay in an option value: `5s`, or a delay for each node such as `node01:5s;node02:0`.
pub(super) fn parse_longest_delay(value: &str) -> Option<Duration> {
    let times = value.split([';', ' ']).filter(|part| !part.is_empty());
    let times = times.map(|part| pacemaker_duration(part.rsplit_once(':').map_or(part, |(_, time)| time)));
    times.collect::<Option<Vec<_>>>()?.into_iter().max()
}

/// The time that the ping-timeout of `volume` must exceed. `None` if clients have a quorum, or if nodes are not fenced.
///
/// After the ping-timeout, a node that is cut off writes to its own replica alone and acknowledges these writes. If it
/// is fenced only later, they are lost. With a ping-timeout of 3 s and fencing after 8 s, a test lost 162 of 812 rows
/// and ended in split-brain.
#[must_use]
pub fn time_to_fence(spec: &Spec, volume: &Volume, times: &FenceTimes) -> Option<TimeToFence> {
    let needed = !spec.fence_devices.is_empty() && volume.may_diverge();
    needed.then(|| {
        let token = spec.effective_token();
        let fencing = spec.nodes.keys().map(|node| times.get(node).copied().unwrap_or(DEFAULT_FENCING_TIME)).max();
        TimeToFence {
            token,
            consensus: spec.loss_detection_time().saturating_sub(token),
            delay: fence_delay(spec, times),
            fencing: fencing.unwrap_or(DEFAULT_FENCING_TIME),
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
