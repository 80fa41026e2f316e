//! Whether the protocol lets a node run a service without the other node, and why not.

use super::program::{self, BrickState};
use super::state::{MountAgent, ReplicaRecord, has_options, is_daemon_running, is_daemon_working, needs_record};
use crate::desired::{Volume, lockstep};
use crate::model::{Next, NodeName, ServiceName, VolumeName};
use crate::observed::closed_gate::ClosedGate;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::gates::{list, takes_services};
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, systemd_units};

pub(super) fn volumes_needing<'a>(
    cx: &PlanContext<'a>,
    pacemaker: Option<&PacemakerState>,
    node: &'a NodeName,
) -> Vec<&'a VolumeName> {
    let spec = cx.spec;
    let needs_node = |name: &&VolumeName| {
        let volume = &spec.volumes[*name];
        let record = pacemaker.map(|pacemaker| ReplicaRecord::of(pacemaker, name, volume));
        let can_continue = |other: &NodeName| {
            record.as_ref().and_then(|record| record.is_current(other)) == Some(true)
                && is_daemon_working(cx, name, other) == Some(true)
        };
        needs_record(cx, name, volume) && !lockstep::nodes(volume).filter(|it| *it != node).all(can_continue)
    };
    lockstep::volumes_on(spec, node).filter(needs_node).collect()
}

pub(super) fn gap(takeover: &Takeover<'_>, name: &VolumeName, volume: &Volume, gaps: &mut Gaps) -> Option<String> {
    let Takeover { cx, pacemaker, to, .. } = *takeover;
    if MountAgent::in_cib(&pacemaker.cib, name) != MountAgent::Lockstep {
        let is_moving = has_options(&GlusterState::observed(cx), name.as_str());
        return is_moving.then(|| format!("the move of volume {name} to lockstep is not complete"));
    }
    let vitals = cx.query(to, &program::vitals(name.as_str()));
    gaps.need(&systemd_units::of_node(cx, to))?;
    if is_daemon_running(cx, name, to) != Some(true) {
        return Some(format!("the lockstep daemon of volume {name} does not run on {to}"));
    }
    if gaps.need(&vitals)?.hangs {
        return Some(format!("the lockstep daemon of volume {name} on {to} has no heartbeat"));
    }
    let record = ReplicaRecord::of(pacemaker, name, volume);
    if record.reports.get(to).is_some_and(|it| it.as_ref().is_some_and(|it| it.ill)) {
        return Some(format!("the system disk of {to} does not work"));
    }
    let is_current = record.is_current(to) == Some(true);
    (!is_current).then(|| format!("the replica of volume {name} on {to} is not current"))
}

/// Why the daemons of a lockstep volume let the service start on no available node.
pub(super) fn closed_gate(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,

    service: &ServiceName,
    volume: &VolumeName,
) -> ClosedGate {
    let record = ReplicaRecord::of(pacemaker, volume, &cx.spec.volumes[volume]);
    let is_online = |node: &NodeName| pacemaker.state.member(node.as_str()).is_some_and(|member| member.online);
    if let Some((because, hint)) = record.loss_notice(cx, volume) {
        return ClosedGate { because, hint: Some(hint), awaited: None };
    }
    let nodes = || record.reports.keys().copied();
    let other_than = |node: &NodeName| list(nodes().filter(|other| *other != node));
    let mut awaited = None;
    let mut bring_back = |lost: &NodeName| {
        awaited = (!cx.answers(lost)).then(|| lost.clone());
        let from = other_than(lost);
        let next = if cx.answers(lost) { Next::Recover(service.as_str(), from.as_str()) } else { Next::RecoverCluster };
        format!("bring {lost} back; if it is lost for good, run {}", cx.suggest(next))
    };
    let (because, hint) = match (record.only_current(), nodes().find(|node| !is_online(node))) {
        (Some(current), _) => {
            let (state, hint) = if !is_online(current) {
                (", which is not available", Some(bring_back(current)))
            } else if !takes_services(pacemaker, current) {
                (", which is in standby", Some(format!("run {}", cx.suggest(Next::Resume(current.as_str())))))
            } else if record.reports[current].as_ref().is_some_and(|report| report.brick == BrickState::Down) {
                (", whose brick is down", None)
            } else {
                (", whose lockstep daemon has not confirmed that yet", None)
            };
            (format!("the only current replica of volume {volume} is on {current}{state}"), hint)
        }
        (None, Some(lost)) if record.reports.values().flatten().any(|report| report.brick != BrickState::Down) => {
            let alone = other_than(lost);
            let because = format!("{alone} has started without {lost}, which may have newer writes to volume {volume}");
            (because, Some(bring_back(lost)))
        }
        (None, _) => (format!("no lockstep daemon reports a current replica of volume {volume} as online"), None),
    };
    ClosedGate { because, hint, awaited }
}
