//! The part of `status` about lockstep volumes: which replicas are current, and why that is not healthy.

use super::choice;
use super::disk_report::{self, DiskReport};
use super::program;
use super::state::{
    ReplicaRecord, awaits_switch, has_options, is_daemon_running, is_member, needs_record, resync, unfenced_node,
};
use crate::desired::{Volume, lockstep as desired};
use crate::features::rgmanager::state::Rgmanager;
use crate::model::{
    Fault, LockstepStatus, Next, NodeFault, NodeName, Observed, ReplicaStatus, Risk, Status, VolumeName,
};
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, system_disks};
use crate::report::problems::ProblemList;

/// `None` unless the volume runs in lockstep.
pub(super) fn status(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<LockstepStatus> {
    if !needs_record(cx, name, volume) {
        return None;
    }
    let seen = PacemakerState::observed(cx);
    let record = seen.known().map(|pacemaker| ReplicaRecord::of(pacemaker, name, volume));
    let replica = |node: &NodeName| ReplicaStatus {
        node: node.clone(),
        current: record.as_ref().and_then(|record| record.is_current(node)),
    };
    let alone = record.as_ref().filter(|record| record.only_current().is_some());
    Some(LockstepStatus {
        replicas: desired::nodes(volume).map(replica).collect(),
        alone_since: alone.and_then(ReplicaRecord::since),
        resync: resync(cx, name.as_str()),
    })
}

pub(super) fn add_reasons(cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
    for (name, reason) in choice::postponed(cx) {
        // bricklayer cannot switch a volume of rgmanager.
        if Rgmanager::observed(cx).is_some() {
            status.notices.push(uncovered(name, &reason));
        } else {
            degraded.push(uncovered(name, &reason));
        }
    }
    if desired::volumes(cx.spec).next().is_none() {
        return;
    }
    for (name, volume) in desired::volumes(cx.spec) {
        let gluster = GlusterState::observed(cx);
        status.notices.extend(gluster.volume(name).and_then(|there| disk_report::unlogged(cx, name, &there.options)));
        for node in desired::nodes(volume) {
            let Observed::Known(vitals) = cx.query(node, &program::vitals(name.as_str())) else { continue };
            let report = DiskReport { volume: name, node, health: &vitals.disk };
            degraded.extend(report.problem());
            status.notices.extend(report.notices());
        }
    }
    let seen = PacemakerState::observed(cx);
    let Some(pacemaker) = seen.known() else { return };
    if let Some(node) = unfenced_node(cx.spec, pacemaker) {
        let fault = if cx.answers(node) { Fault::Other } else { Fault::node(node, NodeFault::Unfenced) };
        degraded.push(fault.because(format!(
            "{node} is lost but was not fenced, so no replica goes on alone; if {node} is off, run {}",
            cx.suggest(Next::ConfirmOff(node))
        )));
    }
    for (name, volume) in desired::volumes(cx.spec) {
        let awaits_switch = awaits_switch(cx, name, volume);
        if awaits_switch && has_options(&GlusterState::observed(cx), name.as_str()) {
            degraded.push(format!(
                "the move of volume {name} to lockstep is not complete, so its service cannot fail over: run {}",
                cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]))
            ));
        } else if awaits_switch {
            status.notices.push(uncovered(
                name,
                &format!("run {} to turn that on", cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]))),
            ));
        } else if needs_record(cx, name, volume) {
            degraded.extend(reasons(cx, pacemaker, name, volume).into_iter());
            degraded.extend(without_fencing(cx, pacemaker, name));
        }
    }
}

/// Pacemaker fences no node while it manages no resource (`any_managed_resources` in its scheduler). Fence devices
/// count as resources, but a watchdog does not.
fn without_fencing(cx: &PlanContext<'_>, pacemaker: &PacemakerState, volume: &VolumeName) -> Option<String> {
    let state = &pacemaker.state;
    let service = desired::service(cx.spec, volume).filter(|service| !state.is_group_stopped(service.as_str()))?;
    let (cause, fix) = if state.maintenance {
        let freeze = cx.suggest(Next::Freeze(service));
        (
            "in maintenance mode",
            format!("run `crm_attribute --name maintenance-mode --delete` on a node, and then {freeze}"),
        )
    } else if state.resources.iter().any(|resource| resource.managed) {
        return None;
    } else if pacemaker.cib.is_frozen(service.as_str()) {
        ("while it manages no resource", format!("run {}", cx.suggest(Next::Unfreeze(service))))
    } else {
        ("while it manages no resource", "let it manage one again, such as a fence device".to_owned())
    };
    Some(format!(
        "a fault of the other node would hang service {service}, because Pacemaker does not fence {cause}: {fix}"
    ))
}

/// A disk that is read-only has its own message.
fn hung_disk(cx: &PlanContext<'_>, node: &NodeName) -> Option<String> {
    let hint = format!("look for disk errors with `dmesg`, repair it, and reboot {node}");
    system_disks::problems(cx, node).is_empty().then(|| format!("the system disk of {node} hangs: {hint}"))
}

fn uncovered(name: &VolumeName, reason: &str) -> String {
    format!("two faults can lose acknowledged writes of volume {name}, which does not run in lockstep: {reason}")
}

fn reasons(cx: &PlanContext<'_>, pacemaker: &PacemakerState, name: &VolumeName, volume: &Volume) -> ProblemList {
    let record = ReplicaRecord::of(pacemaker, name, volume);
    let stale = |text| Fault::Stale { volume: name.to_string() }.because(text);
    let running = desired::service(cx.spec, name).filter(|service| pacemaker.state.owner(service.as_str()).is_some());
    let mut reasons = ProblemList::default();
    if let Some(current) = record.only_current() {
        let since = record.since();
        let since = since.map(|at| at.strftime(" since %F %T UTC").to_string()).unwrap_or_default();
        let effect = running.map(|service| format!(", so service {service} runs on one replica")).unwrap_or_default();
        reasons.push(stale(format!("only the replica of volume {name} on {current} is current{since}{effect}")));
    } else if let Some(lost) = running.and_then(|_| awaited_replica(cx, pacemaker, &record)) {
        let text = format!("writes to volume {name} wait until {lost} is back or fenced");
        reasons.push(Fault::Unwritable { volume: name.to_string() }.because(text));
    }
    reasons.extend(disk_report::unmountable(cx, name, &record));
    reasons
        .extend(resync(cx, name.as_str()).map(|it| Fault::Resync { volume: name.to_string() }.because(it.to_string())));
    reasons.extend(record.loss_notice(cx, name).map(|(message, hint)| format!("{message}; {hint}")));
    for (node, report) in &record.reports {
        let vitals = cx.query(node, &program::vitals(name.as_str()));
        let problem = vitals.known().and_then(|it| it.resync_problem.as_ref()).filter(|_| !record.is_in_sync());
        reasons.extend(problem.map(|problem| format!("the resync of volume {name} repeats on {node}: {problem}")));
        reasons.extend(report.as_ref().filter(|it| it.ill).and_then(|_| hung_disk(cx, node)));
        if is_daemon_running(cx, name, node) == Some(false) {
            let cause = format!("the lockstep daemon of volume {name} does not run on {node}");
            let text = format!("{cause}: run {}", cx.suggest(Next::Apply));
            reasons.push(Fault::Drift { node: node.to_string(), cause }.because(text));
        } else if vitals.known().is_some_and(|vitals| vitals.hangs) {
            reasons.push(format!("the lockstep daemon of volume {name} on {node} hangs; systemd will restart it"));
        } else if is_member(pacemaker, node) && report.is_none() && !cx.is_reinstalled(node) {
            let text = format!("the lockstep daemon of volume {name} on {node} has published no report");
            reasons.push(Fault::symptom_of(node).because(text));
        }
    }
    if reasons.is_empty() && record.reports.values().all(Option::is_some) && !record.is_in_sync() {
        reasons
            .push(stale(format!("the lockstep daemons of volume {name} do not report both replicas as current yet")));
    } else if reasons.is_empty() && record.is_in_sync() && record.reports.values().flatten().any(|it| it.unclean) {
        reasons.push(stale(format!("the replicas of volume {name} may differ, so a resync is due")));
    }
    reasons
}

/// The lost node whose replica still counts as current. No write is acknowledged without it.
fn awaited_replica<'a>(
    cx: &PlanContext<'a>,
    pacemaker: &PacemakerState,
    record: &ReplicaRecord<'a>,
) -> Option<&'a NodeName> {
    let is_unclean = |node: &&NodeName| pacemaker.state.member(node.as_str()).is_some_and(|it| it.unclean);
    let unclean = record.reports.keys().copied().find(is_unclean).filter(|_| pacemaker.has_dc_with_quorum());
    unclean.or_else(|| unfenced_node(cx.spec, pacemaker))
}
