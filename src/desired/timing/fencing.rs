//! The times of fencing itself: how long it takes, how long it may take, and the head start of one of two nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::desired::{FenceDevice, Service, Spec, Timeouts, fence_coverage, lockstep};
use crate::model::NodeName;
use crate::tools::fencing::{DeviceKind, DeviceTiming, self_fencing};
use crate::tools::pacemaker::pacemaker_duration;

/// How long it took to fence each node, as measured by `bricklayer fence test`.
pub type FenceTimes = BTreeMap<NodeName, Duration>;

/// How long fencing may take at least in a cluster with a volume in lockstep, where no write depends on it.
const LOCKSTEP_REBOOT_TIMEOUT: Duration = Duration::from_secs(300);

/// How long a fence device may take for a reboot.
///
/// Agents count a node that does not come on again as fenced, but only after 20 checks. With Pacemaker's default of 60
/// s, a busy device may fail the fencing, and with it the failover.
#[must_use]
pub fn reboot_timeout(spec: &Spec, device: &FenceDevice) -> Duration {
    let configured = device.options.get("pcmk_reboot_timeout").and_then(|value| pacemaker_duration(value));
    let least = if lockstep::volumes(spec).next().is_some() { LOCKSTEP_REBOOT_TIMEOUT } else { Duration::ZERO };
    let least = least.max(spec.watchdog_wait().map(self_fencing::shortest_reboot_timeout).unwrap_or_default());
    configured.unwrap_or(DeviceKind::of(device.agent.as_str()).timing().reboot_timeout.max(least))
}

/// The times of the slowest kind of device in the spec.
fn slowest_kind(spec: &Spec) -> DeviceTiming {
    let kinds = spec.fence_devices.values().map(|device| DeviceKind::of(device.agent.as_str()).timing());
    kinds.max_by_key(|timing| timing.fencing).unwrap_or(DeviceKind::Hypervisor.timing())
}

/// The times on which derived timeouts are based. Longer ones than those of a hypervisor would make the timeouts of a
/// deployed spec invalid, if it has any that depend on fencing.
fn assumed(spec: &Spec) -> DeviceTiming {
    if has_own_timeouts(spec) { DeviceKind::Hypervisor.timing() } else { slowest_kind(spec) }
}

fn has_own_timeouts(spec: &Spec) -> bool {
    let sets_option = |options: &BTreeMap<String, String>| {
        options.contains_key("network.ping-timeout") || options.contains_key("client.tcp-user-timeout")
    };
    let sets_timeout = |service: &Service| {
        service.restart_window.is_some() || service.resources.iter().any(|it| *it.timeouts() != Timeouts::default())
    };
    let may_diverge = |service: &&Service| service.volumes(spec).any(|(_, volume)| volume.may_diverge());
    spec.volumes.values().any(|volume| volume.may_diverge() && sets_option(&volume.options))
        || spec.services.values().filter(may_diverge).any(sets_timeout)
}

/// Whether two nodes get a shorter head start than their fence devices need.
pub(in crate::desired) fn shortens_head_start(spec: &Spec) -> bool {
    can_race(spec) && !has_own_head_start(spec) && assumed(spec) != slowest_kind(spec)
}

/// How long it takes to fence the slowest node.
pub(super) fn fencing_time(spec: &Spec, times: &FenceTimes) -> Duration {
    let default = assumed(spec).fencing;
    let of_node = |node| {
        let wait = spec.watchdog_wait().filter(|_| fence_coverage::levels(spec, node).is_empty());
        times.get(node).copied().unwrap_or(default).max(wait.unwrap_or_default())
    };
    spec.nodes.keys().map(of_node).max().unwrap_or(default)
}

/// Whether two nodes can fence each other. With a third vote, only one of them has quorum.
fn can_race(spec: &Spec) -> bool {
    spec.nodes.len() == 2 && spec.quorum_device.is_none() && !spec.fence_devices.is_empty()
}

/// Whether the delays in the spec decide which of two nodes survives: they are random, or differ by node.
pub(in crate::desired) fn has_own_head_start(spec: &Spec) -> bool {
    let delay_before = |node: &NodeName| -> Duration {
        let devices = spec.fence_devices.values().filter(|device| device.targets().any(|target| target == node));
        devices.map(|device| delay_of(device.per_node.get(node).unwrap_or(&device.options), device)).sum()
    };
    let all_options = spec.fence_devices.values().flat_map(|it| it.per_node.values().chain([&it.options]));
    let varies = |(name, value): (&String, &String)| {
        (name == "pcmk_delay_max" || (name == "pcmk_delay_base" && value.contains(':')))
            && parse_longest_delay(value).is_some_and(|delay| !delay.is_zero())
    };
    let delays = || spec.nodes.keys().map(delay_before);
    can_race(spec) && (all_options.flatten().any(varies) || delays().min() != delays().max())
}

/// How much longer Pacemaker waits before it fences the node that runs the service (`priority-fencing-delay`, Pacemaker
/// Explained, "Cluster Options"). `None` if a third vote or a delay in the spec decides which node is fenced.
///
/// Without this delay, two nodes that lose contact can switch each other off. It must exceed the time for which a node
/// still runs after its device has got the command. A hypervisor takes no time for that, so only the difference between
/// the two devices counts. Other devices take at most as long as the whole fencing. Pacemaker's manual also requires a
/// value that is safely longer than the delays of the devices.
#[must_use]
pub fn priority_fencing_delay(spec: &Spec, times: &FenceTimes) -> Option<Duration> {
    (can_race(spec) && !has_own_head_start(spec)).then(|| {
        let (timing, hypervisor) = (assumed(spec), DeviceKind::Hypervisor.timing());
        let measured = || spec.nodes.keys().map(|node| times.get(node).copied());
        let head_start = match (measured().max().flatten(), measured().min().flatten()) {
            (Some(slowest), Some(fastest)) if timing == hypervisor => {
                slowest.saturating_sub(fastest).saturating_add(hypervisor.head_start)
            }
            (Some(slowest), Some(_)) => slowest.max(hypervisor.head_start),
            _ => timing.head_start,
        };
        head_start.max(device_delay(spec).saturating_mul(2))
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
pub(in crate::desired) fn parse_longest_delay(value: &str) -> Option<Duration> {
    let times = value.split([';', ' ']).filter(|part| !part.is_empty());
    let times = times.map(|part| pacemaker_duration(part.rsplit_once(':').map_or(part, |(_, time)| time)));
    times.collect::<Option<Vec<_>>>()?.into_iter().max()
}
