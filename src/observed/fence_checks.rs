//! Whether each node can use the fence devices of the other nodes.
//!
//! Pacemaker monitors a device only from one node, and hides the agent's message. So each node asks the device itself.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::PlanContext;
use super::pacemaker::PacemakerState;
use super::systemd_units::{self, SBD};
use crate::model::{NodeName, Observed, UnknownReason};
use crate::tools::fencing::{self, ConfiguredDevice, DeviceCheck, DeviceKind};
use crate::tools::pacemaker::boolean;

/// A device in the CIB, a node that uses it, and the node that it would fence.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FencePath {
    pub(crate) device: String,
    pub(crate) from: NodeName,
    pub(crate) target: NodeName,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PathState {
    Works,
    /// Why the fencing would fail, in one sentence.
    Broken(String),
    Unknown(UnknownReason),
}

/// The paths between members that answer, and those to a node whose fencing has failed.
pub(crate) struct FenceChecks(pub(crate) BTreeMap<FencePath, PathState>);

impl FenceChecks {
    pub(crate) fn observed(cx: &PlanContext<'_>, pacemaker: &PacemakerState) -> Rc<Self> {
        cx.cached(|cx| {
            let devices = if is_enabled(pacemaker) { fencing::devices(&pacemaker.cib) } else { Vec::new() };
            let members: Vec<&NodeName> = cx.spec.nodes.keys().filter(|node| is_up(cx, pacemaker, node)).collect();
            let checked = devices.iter().filter(|device| device.kind().switches_off());
            let pairs = checked.flat_map(|device| members.iter().map(move |from| (device, *from)));
            Self(pairs.flat_map(|(device, from)| paths(cx, pacemaker, device, from)).collect())
        })
    }

    pub(crate) fn get(&self, device: &str, from: &NodeName, target: &NodeName) -> Option<&PathState> {
        self.0.get(&FencePath { device: device.to_owned(), from: from.clone(), target: target.clone() })
    }

    pub(crate) fn broken(&self) -> impl Iterator<Item = (&FencePath, &str)> {
        self.0.iter().filter_map(|(path, state)| match state {
            PathState::Broken(why) => Some((path, why.as_str())),
            PathState::Works | PathState::Unknown(_) => None,
        })
    }
}

/// Whether Pacemaker fences a lost node before it moves its services.
pub(crate) fn is_enabled(pacemaker: &PacemakerState) -> bool {
    pacemaker.cib.property("stonith-enabled").and_then(boolean) != Some(false)
}

fn is_up(cx: &PlanContext<'_>, pacemaker: &PacemakerState, node: &NodeName) -> bool {
    cx.answers(node) && pacemaker.state.member(node.as_str()).is_some_and(|member| member.online && !member.unclean)
}

/// A check could disturb a fencing, so a lost node is checked only after that has failed.
fn awaits_working_device(pacemaker: &PacemakerState, node: &NodeName) -> bool {
    pacemaker.state.member(node.as_str()).is_some_and(|member| member.unclean)
        && pacemaker.state.fenced.iter().any(|event| event.target == node.as_str() && event.status == "failed")
}

fn paths(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    device: &ConfiguredDevice<'_>,
    from: &NodeName,
) -> Vec<(FencePath, PathState)> {
    let is_checked = |node: &&NodeName| is_up(cx, pacemaker, node) || awaits_working_device(pacemaker, node);
    let others = cx.spec.nodes.keys().filter(|node| *node != from && device.plug(node.as_str()).is_some());
    let targets: Vec<&NodeName> = others.filter(is_checked).collect();
    let names: Vec<&str> = targets.iter().map(|node| node.as_str()).collect();
    let answer =
        (!targets.is_empty() && !device.is_watchdog()).then(|| cx.query(from, &fencing::check(device, &names)));
    let state = |target: &NodeName| {
        let runs = is_up(cx, pacemaker, target);
        let of_daemon = if runs && device.kind() == DeviceKind::Sbd { daemon(cx, target) } else { PathState::Works };
        let ConfiguredDevice { id, agent, .. } = device;
        match answer.as_ref().filter(|_| of_daemon == PathState::Works) {
            None => of_daemon,
            Some(Observed::Known(checks)) => match checks.get(target.as_str()) {
                Some(DeviceCheck::Off) if runs => PathState::Broken(format!(
                    "fence device {id} shows {target} as off although it runs, so it would switch another machine"
                )),
                Some(DeviceCheck::On | DeviceCheck::Off) => PathState::Works,
                Some(DeviceCheck::Failed(message)) => {
                    PathState::Broken(format!("{from} cannot fence {target} with {id}: {agent}: {message}"))
                }
                None => PathState::Unknown(UnknownReason::Unreadable(from.clone(), format!("no result for {target}"))),
            },
            Some(Observed::Pending(condition)) => PathState::Unknown(UnknownReason::Unavailable(condition.to_string())),
            Some(Observed::Unknown(why)) => PathState::Unknown(why.clone()),
        }
    };
    let path =
        |target: &NodeName| FencePath { device: device.id.to_owned(), from: from.clone(), target: target.clone() };
    targets.into_iter().map(|target| (path(target), state(target))).collect()
}

/// With SBD, the lost node itself does the fencing.
fn daemon(cx: &PlanContext<'_>, target: &NodeName) -> PathState {
    match systemd_units::of_node(cx, target) {
        Observed::Known(units) if units.get(SBD).is_some_and(crate::tools::systemd::Unit::active) => PathState::Works,
        Observed::Unknown(why) => PathState::Unknown(why),
        _ => PathState::Broken(format!("sbd does not run on {target}, so that node would not reset itself")),
    }
}
