//! The daemons that a node runs now, but would not start after a boot.

use std::collections::BTreeMap;

use super::PlanContext;
use super::corosync::CorosyncState;
use super::pacemaker::PacemakerState;
use super::systemd_units::{self, PACEMAKER, QDEVICE, SBD};
use crate::desired::lockstep::{self, unit_name};
use crate::model::NodeName;
use crate::tools::corosync::join_unit;
use crate::tools::fencing::self_fencing;
use crate::tools::gluster;
use crate::tools::systemd::Unit;

pub(crate) struct DisabledDaemon<'a> {
    pub(crate) node: &'a NodeName,
    pub(crate) name: String,
    /// What happens after a boot without it.
    pub(crate) effect: &'static str,
    /// Whether `apply` enables it. The owners of an adopted cluster may prefer to start it by hand.
    pub(crate) is_managed: bool,
}

pub(crate) fn disabled<'a>(cx: &'a PlanContext<'_>) -> Vec<DisabledDaemon<'a>> {
    let units = systemd_units::by_node(cx);
    units.iter().filter_map(|(node, units)| Some(on_node(cx, node, units.known()?))).flatten().collect()
}

fn on_node<'a>(cx: &'a PlanContext<'_>, node: &'a NodeName, units: &BTreeMap<String, Unit>) -> Vec<DisabledDaemon<'a>> {
    let is_enabled = |unit: &str| units.get(unit).is_some_and(|unit| unit.enabled);
    let runs_until_boot = |unit: &str| units.get(unit).is_some_and(Unit::active) && !is_enabled(unit);
    let daemon = |name: &str, effect| DisabledDaemon { node, name: name.to_owned(), effect, is_managed: true };
    let of_corosync = |name, effect| DisabledDaemon {
        is_managed: CorosyncState::observed(cx).is_some_and(|state| !state.is_adopted()),
        ..daemon(name, effect)
    };
    let mut disabled = Vec::new();
    if cx.spec.present_volumes().next().is_some() && runs_until_boot(gluster::UNIT) {
        disabled.push(daemon("glusterd", "its bricks would then stay offline"));
    }
    for volume in lockstep::volumes_on(cx.spec, node).filter(|name| runs_until_boot(&unit_name(name.as_str()))) {
        disabled.push(daemon(&format!("the lockstep daemon of volume {volume}"), "could then not take over"));
    }
    // The unit of Pacemaker starts Corosync, and the unit that waits for the heal starts both.
    if runs_until_boot(PACEMAKER) && !is_enabled(join_unit::UNIT) {
        disabled.push(of_corosync("Pacemaker", "would then not join the cluster"));
    }
    if cx.spec.quorum_device.is_some() && runs_until_boot(QDEVICE) {
        disabled.push(of_corosync("corosync-qdevice", "would then lack the vote of the quorum device"));
    }
    if units.contains_key(SBD) && !is_enabled(SBD) && relies_on_watchdogs(cx) {
        disabled.push(daemon("sbd", "Pacemaker would then shut down there"));
    }
    disabled
}

fn relies_on_watchdogs(cx: &PlanContext<'_>) -> bool {
    PacemakerState::observed(cx)
        .known()
        .is_some_and(|pacemaker| self_fencing::configured_wait(&pacemaker.cib).is_some())
}
