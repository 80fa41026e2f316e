//! Checks that watchdog fencing can work on the nodes, and that a change of votes does not make it reset a healthy node.

use super::sbd;
use crate::desired::timing::Seconds;
use crate::features::watchdog::state::{NodeWatchdog, WatchdogState};
use crate::model::{Next, NodeName, Step};
use crate::observed::PlanContext;
use crate::observed::systemd_units::{self, QDEVICE, SBD};
use crate::plan::preflight::obstacle::obstacle;
use crate::tools::systemd::Unit;

pub(crate) fn obstacles(cx: &PlanContext<'_>) -> Vec<Step> {
    let Some(state) = WatchdogState::observed(cx) else { return removed_with_vote(cx).into_iter().collect() };
    let check = |(name, node): (&NodeName, &NodeWatchdog)| {
        let is_first_use = state.wait.is_none();
        let (because, hint) =
            unusable(cx, name, node, is_first_use).or_else(|| too_short_for_new_vote(cx, name, node))?;
        Some(obstacle(name, "watchdog", because, hint))
    };
    state.known().filter_map(check).collect()
}

fn runs(cx: &PlanContext<'_>, node: &NodeName, unit: &str) -> bool {
    systemd_units::of_node(cx, node).known().is_some_and(|units| units.get(unit).is_some_and(Unit::active))
}

fn unusable(
    cx: &PlanContext<'_>,
    name: &NodeName,
    node: &NodeWatchdog,
    is_first_use: bool,
) -> Option<(String, String)> {
    if node.sbd.has_disk && is_first_use {
        let hint = "replace `watchdog` with a fence device that has `agent: fence_sbd`";
        return Some((format!("sbd on {name} is configured for a shared disk"), hint.to_owned()));
    }
    let device = &node.desired.device;
    let watchdog = node.sbd.watchdogs.iter().find(|(path, _)| path == device);
    if let Some(module) = node.missing_module.as_ref().filter(|it| !sbd::is_auto(it) || watchdog.is_none())
        && cx.query(name, &sbd::has_module(sbd::last_resort(module))).known() == Some(&false)
    {
        let hint = if sbd::is_auto(module) {
            format!("install `kmod` and the modules of the kernel on {name}; a container cannot have a watchdog")
        } else {
            format!("correct `module`, or install the package with that module and `kmod` on {name}")
        };
        return Some((format!("modprobe finds no kernel module {} on {name}", sbd::last_resort(module)), hint));
    }
    match watchdog {
        None if node.missing_module.is_some() => None,
        None => Some((
            format!("{name} has no {device}"),
            "write the driver of its hardware watchdog as `module`, or give the virtual machine a watchdog; as a last \
             resort, write `watchdog: {module: softdog}`"
                .to_owned(),
        )),
        Some((_, Some(program))) if !node.unit.active() => Some((
            format!("{program} uses {device} on {name}, so sbd cannot"),
            if program == "systemd" {
                format!("remove RuntimeWatchdogSec from /etc/systemd/system.conf on {name}, and reboot it")
            } else {
                format!("stop and disable {program} on {name}")
            },
        )),
        Some(_) => None,
    }
}

fn too_short_for_new_vote(cx: &PlanContext<'_>, name: &NodeName, node: &NodeWatchdog) -> Option<(String, String)> {
    let least = cx.spec.shortest_watchdog_timeout();
    let is_new = cx.spec.quorum_device.is_some() && !runs(cx, name, QDEVICE);
    (is_new && node.unit.active() && node.sbd.settings.timeout < least).then(|| {
        let because = format!("a quorum device needs a watchdog timeout of {}, which {name} lacks", Seconds(least));
        let hint =
            format!("apply `watchdog: {{timeout: {}s}}` first, and add the third vote afterwards", least.as_secs());
        (because, hint)
    })
}

fn removed_with_vote(cx: &PlanContext<'_>) -> Option<Step> {
    let absent = &cx.spec.absent;
    if !absent.watchdog || cx.spec.has_three_votes() || (!absent.quorum_device && absent.nodes.is_empty()) {
        return None;
    }
    let node = cx.spec.nodes.keys().find(|node| runs(cx, node, SBD))?;
    let because = format!("sbd still runs on {node}, and resets a healthy node if the cluster has only two votes");
    let apply = cx.suggest(Next::Apply);
    let hint = if absent.witness {
        format!("keep the witness for one {apply} with `watchdog: {{state: absent}}`, and remove it with a second one")
    } else {
        format!("remove the watchdog first, and the third vote with a second {apply}")
    };
    Some(obstacle(node, "watchdog", because, hint))
}
