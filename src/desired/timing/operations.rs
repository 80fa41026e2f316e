//! Timeouts and intervals of Pacemaker's operations on the resources of a service.
//!
//! If a stop exceeds its timeout, Pacemaker fences the node. If a monitor does, Pacemaker moves the service. After the
//! loss of a node, all files of a volume hang until the ping-timeout has passed. With Pacemaker's default timeout of 20
//! s and a ping-timeout of 42 s, Pacemaker wanted to fence the healthy node 45 s after the other one had disappeared.

use std::time::Duration;

use super::{FenceTimes, ping_timeout};
use crate::desired::{FileAccess, Mount, Operations, Resource, Service, Spec, Timeouts, Volume};
use crate::model::Interval;

/// The default time after which Pacemaker forgets a failure of a service (`failure-timeout`).
const DEFAULT_RESTART_WINDOW: Duration = Duration::from_secs(600);

/// A start can check the file system, and the other operations write all that it has cached.
const OF_IMAGE: Operations = Operations::seconds(1200, 600, 600, 20);

/// The time that an operation needs for its own work.
const OWN_WORK: Duration = Duration::from_secs(20);

/// The longest ping-timeout of the volumes of `service`. `None` if it has no volume.
pub(in crate::desired) fn longest_ping_timeout(spec: &Spec, service: &Service, times: &FenceTimes) -> Option<Duration> {
    service.volumes(spec).map(|(_, volume)| ping_timeout(spec, volume, times)).max()
}

/// The minimum timeout of operations that access files. An operation can wait for two files in a row, each for one
/// ping-timeout, and has 20 s for its own work. `None` if `service` has no volume.
#[must_use]
pub fn min_io_timeout(spec: &Spec, service: &Service, times: &FenceTimes) -> Option<Duration> {
    let ping_timeout = longest_ping_timeout(spec, service, times)?;
    Some(ping_timeout.saturating_mul(2).saturating_add(OWN_WORK))
}

/// The longest ping-timeout of `volume` with which the times that the spec sets for its services are long enough. `None`
/// if it sets none.
pub(super) fn longest_tolerated_stall(spec: &Spec, volume: &Volume) -> Option<Duration> {
    let services = spec.present_services().map(|(_, service)| service);
    let users = services.filter(|service| service.volumes(spec).any(|(_, used)| used.bricks == volume.bricks));
    let times = users.flat_map(|service| {
        let resources = service.resources.iter().filter(|it| it.settings().file_access() != FileAccess::Never);
        let timeouts = resources.map(Resource::timeouts).flat_map(|it| [it.start, it.stop, it.monitor]);
        timeouts.chain([service.restart_window]).flatten()
    });
    times.map(|time| Duration::from_secs(time.duration().saturating_sub(OWN_WORK).as_secs() / 2)).min()
}

/// The timeouts and the monitor interval of `resource`. A timeout that the spec does not set is long enough for the
/// resource and its volume.
#[must_use]
pub fn operations(spec: &Spec, service: &Service, resource: &Resource, times: &FenceTimes) -> Operations {
    let is_image = matches!(resource, Resource::Mount(it) if spec.mounts.get(&it.name).is_some_and(Mount::uses_image));
    let defaults = if is_image { OF_IMAGE } else { resource.settings().default_operations() };
    let Timeouts { start, stop, monitor } = resource.timeouts();
    let minimum = match resource.settings().file_access() {
        FileAccess::Never => Duration::ZERO,
        FileAccess::Possible | FileAccess::Always => min_io_timeout(spec, service, times).unwrap_or_default(),
    };
    let timeout =
        |configured: &Option<Interval>, default: Duration| configured.map_or(default.max(minimum), Interval::duration);
    Operations {
        start: timeout(start, defaults.start),
        stop: timeout(stop, defaults.stop),
        monitor: timeout(monitor, defaults.monitor),
        interval: defaults.interval,
    }
}

/// How long a failure of `service` counts (`failure-timeout`). The default is never shorter than the longest operation,
/// because Pacemaker would otherwise forget the failure while it still recovers from it.
#[must_use]
pub fn restart_window(spec: &Spec, service: &Service, times: &FenceTimes) -> Duration {
    let configured = service.restart_window.map(Interval::duration);
    configured.unwrap_or_else(|| DEFAULT_RESTART_WINDOW.max(longest_operation(spec, service, times)))
}

/// The longest timeout of all operations on the resources of `service`.
pub(crate) fn longest_operation(spec: &Spec, service: &Service, times: &FenceTimes) -> Duration {
    let all = service.resources.iter().map(|resource| operations(spec, service, resource, times));
    all.map(|operations| operations.start.max(operations.stop).max(operations.monitor)).max().unwrap_or_default()
}
