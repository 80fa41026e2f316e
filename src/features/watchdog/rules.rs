//! Checks the section `watchdog`.

use std::time::Duration;

use super::sbd;
use crate::desired::Spec;
use crate::desired::timing::{self, Seconds};
use crate::model::{AbsPath, Findings, NodeName, SpecPath};
use crate::tools::fencing::self_fencing;

/// Few watchdogs can count longer.
const LONGEST_TIMEOUT: Duration = Duration::from_secs(300);

pub(crate) fn check(spec: &Spec, findings: &mut Findings) {
    let (Some(watchdog), Some(timeout)) = (&spec.watchdog, spec.watchdog_timeout()) else { return };
    let path = SpecPath::of(["watchdog"]);
    if !spec.has_three_votes() {
        let message =
            "a watchdog needs three votes: with fewer, a node cannot tell whether it or the other one is lost";
        let hint = "add a `witness`, a third node or a `quorumDevice`, or use `fenceDevices` instead";
        findings.error(path.clone(), "watchdog-votes", message, hint);
    }
    check_device(watchdog.device.as_ref(), &path, findings);
    for (node, own) in &watchdog.per_node {
        let path = path.at("perNode").at(node);
        check_device(own.device.as_ref(), &path, findings);
        if !spec.nodes.contains_key(node) {
            let hint =
                findings.did_you_mean(node.as_str(), spec.nodes.keys().map(NodeName::as_str), "add it to `nodes`");
            findings.error(path, "unknown-node", format!("there is no node `{node}`"), hint);
        }
    }
    let shortest = spec.shortest_watchdog_timeout();
    if !(shortest..=LONGEST_TIMEOUT).contains(&timeout) || timeout.subsec_nanos() != 0 {
        let message =
            format!("the timeout must be {} to {}, in whole seconds", Seconds(shortest), Seconds(LONGEST_TIMEOUT));
        return findings.error(
            path.at("timeout"),
            "watchdog-timeout",
            message,
            "remove `timeout` for the shortest one",
        );
    }
    let least = self_fencing::shortest_reboot_timeout(self_fencing::wait_for(timeout));
    for (name, device) in &spec.fence_devices {
        let path = SpecPath::of(["fenceDevices", name.as_str()]);
        if name.as_str() == self_fencing::FENCE_DEVICE {
            let message = "Pacemaker uses this name for the section `watchdog`";
            findings.error(path, "watchdog-name", message, "rename the device, or remove it");
        } else if timing::reboot_timeout(spec, device) < least {
            let message = format!("`pcmk_reboot_timeout` must be at least {} before a watchdog", Seconds(least));
            findings.error(path.at("options").at("pcmk_reboot_timeout"), "watchdog-timeout", message, "remove it");
        }
    }
}

fn check_device(device: Option<&AbsPath>, path: &SpecPath, findings: &mut Findings) {
    if device.is_some_and(|device| !sbd::is_watchdog_device(device.as_str())) {
        let (message, hint) = ("this is not the path of a watchdog", "write `/dev/watchdog`, or `/dev/watchdog1`");
        findings.error(path.at("device"), "watchdog-device", message, hint);
    }
}
