//! The part of `status` about Pacemaker: members, services and fencing, and why the cluster is not healthy.

use crate::desired::roles::Dependencies;
use crate::desired::{ServiceState, fence_ids};
use crate::model::{
    Blocked, Fault, FencedStatus, FencingStatus, ManagerStatus, MemberPhase, MemberStatus, Next, NodeFault, NodeName,
    Observed, Problem, QuorumDeviceStatus, Risk, Role, ServiceName, ServicePhase, ServiceStatus,
};
use crate::observed::closed_gate::ClosedGate;
use crate::observed::corosync::{self, CorosyncState, NodeMembership};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::DependencyState;
use crate::observed::{PlanContext, agent_secrets, drill, failures, gates, past_fencings};
use crate::report::problems::ProblemList;
use crate::tools::pacemaker::{FencingRecord, MemberState};

pub(super) fn status(cx: &PlanContext<'_>, degraded: &mut ProblemList, unknown: &mut ProblemList) -> ManagerStatus {
    let spec = cx.spec;
    let seen = PacemakerState::observed(cx);
    let pacemaker = seen.known();
    let status = ManagerStatus {
        rgmanager: false,
        quorate: pacemaker.map(PacemakerState::has_dc_with_quorum),
        coordinator: pacemaker.and_then(|pacemaker| pacemaker.state.dc.clone()),
        maintenance: pacemaker.map(|pacemaker| pacemaker.state.maintenance),
        members: spec.nodes.keys().map(|node| member(cx, pacemaker, node)).collect(),
        quorum_device: quorum_device(cx),
        services: spec.services.keys().map(|name| service(cx, pacemaker, name)).collect(),
        failover: Vec::new(),
        drills: spec.present_services().filter_map(|(name, _)| Some(pacemaker?.last_drill(name)?.last)).collect(),
        fencing: if spec.has_fencing() { fencing(cx, pacemaker) } else { Vec::new() },
        fenced: pacemaker.map(fenced).unwrap_or_default(),
        foreign: pacemaker.map(|s| s.cib.foreign().into_iter().map(str::to_owned).collect()).unwrap_or_default(),
    };
    for device in &status.quorum_device {
        let connection = device.connection.as_deref().unwrap_or_default().to_lowercase();
        if device.votes == Some(false) {
            let text = format!("quorum device {} does not vote for {}: {connection}", device.host, device.node);
            let fault = match connection.as_str() {
                // It votes for the other side of a split.
                "connected" => Fault::Symptom { node: None },
                "off" => Fault::Drift { node: device.node.to_string(), cause: text.clone() },
                _ => Fault::NoWitness { host: device.host.clone() },
            };
            degraded.push(fault.because(text));
        }
    }
    match &seen {
        Observed::Known(pacemaker) => {
            add_reasons(cx, pacemaker, &status, degraded, unknown);
            idle_devices(cx, pacemaker, degraded);
        }
        Observed::Pending(_) => {
            degraded.push(Fault::NoManager.because("Pacemaker is not running on any node that answers".to_owned()));
        }
        Observed::Unknown(why) => {
            unknown.push(Fault::Symptom { node: None }.because(format!("the state of Pacemaker is unknown: {why}")));
        }
    }
    status
}

fn member(cx: &PlanContext<'_>, pacemaker: Option<&PacemakerState>, node: &NodeName) -> MemberStatus {
    let state = pacemaker.and_then(|pacemaker| match pacemaker.state.member(node.as_str()) {
        None | Some(MemberState { online: false, unclean: false, pending: false, .. }) => Some(MemberPhase::Offline),
        // Without a DC, Pacemaker reports every node as unclean.
        Some(MemberState { unclean: true, .. }) if pacemaker.state.dc.is_none() => {
            Some(if cx.answers(node) { MemberPhase::Joining } else { MemberPhase::Offline })
        }
        Some(MemberState { unclean: true, .. }) => Some(MemberPhase::ToBeFenced),
        Some(MemberState { pending: true, .. }) => Some(MemberPhase::Joining),
        Some(MemberState { standby: true, .. }) => Some(MemberPhase::Standby),
        Some(MemberState { maintenance: true, .. }) => Some(MemberPhase::Maintenance),
        Some(_) => (!is_unreachable(cx, node)).then_some(MemberPhase::Online),
    });
    MemberStatus { name: node.clone(), id: cx.spec.nodes[node].id, state }
}

/// Whether a node does not answer and is not drained. For some seconds after a failure, Pacemaker still reports such a
/// node as online, and its services as started.
fn is_unreachable(cx: &PlanContext<'_>, node: &NodeName) -> bool {
    !cx.answers(node) && cx.is_drained(node) != Some(true) && !cx.is_reinstalled(node)
}

/// The unreachable node on which a service ran last, according to Pacemaker.
pub(super) fn unreachable_owner<'a>(
    cx: &PlanContext<'a>,
    pacemaker: &PacemakerState,
    name: &ServiceName,
) -> Option<&'a NodeName> {
    let members: Vec<_> = pacemaker.state.group(name.as_str()).collect();
    let is_owner = |node: &&NodeName| members.iter().any(|member| member.on.iter().any(|on| on == node.as_str()));
    cx.spec.nodes.keys().filter(is_owner).find(|node| is_unreachable(cx, node))
}

fn service(cx: &PlanContext<'_>, pacemaker: Option<&PacemakerState>, name: &ServiceName) -> ServiceStatus {
    let spec = cx.spec;
    let mut status = ServiceStatus { name: name.clone(), owner: None, state: None, waits_for: None, failure: None };
    let Some(pacemaker) = pacemaker.filter(|pacemaker| unreachable_owner(cx, pacemaker, name).is_none()) else {
        return status;
    };
    let id = name.as_str();
    let members: Vec<_> = pacemaker.state.group(id).collect();
    let failure = pacemaker.state.failures_of(id).next();
    status.failure = failure.map(|it| failures::describe_failure(cx, pacemaker, it));
    let owner = pacemaker.state.owner(id);
    status.owner = owner.map(str::to_owned).or_else(|| members.iter().find_map(|member| member.on.first().cloned()));
    let target_role = pacemaker.cib.meta(id, "target-role").unwrap_or(Role::Started.word());
    let should_run = spec.services[name].should_run(Some(target_role));
    let runs_until_removed =
        spec.services[name].state == Some(ServiceState::Absent) && target_role == Role::Started.word();
    let is_stopped = pacemaker.state.is_group_stopped(id);
    if should_run && is_stopped {
        status.waits_for = gates::why_closed(cx, pacemaker, name).map(ClosedGate::message);
    }
    if should_run && owner.is_none() && status.waits_for.is_none() {
        let message = |Blocked { because, hint, .. }| ClosedGate { because, hint, awaited: None }.message();
        status.waits_for = Dependencies.obstacle(cx, pacemaker, name).map(message);
    }
    let state = match owner {
        _ if pacemaker.cib.resource(id).is_none() => ServicePhase::NotConfigured,
        _ if pacemaker.cib.is_frozen(id) => ServicePhase::Frozen,
        Some(_) if should_run || runs_until_removed => ServicePhase::Started,
        None if is_stopped && Dependencies.needs_disabled(&pacemaker.cib, name) => ServicePhase::Stopped,
        None if should_run && failures::final_failure(pacemaker, spec, name).is_some() => ServicePhase::Failed,
        None if status.waits_for.is_some() => ServicePhase::Waiting,
        None if should_run => ServicePhase::Starting,
        None if is_stopped => ServicePhase::Stopped,
        _ => ServicePhase::Stopping,
    };
    status.state = Some(state);
    status
}

fn fencing(cx: &PlanContext<'_>, pacemaker: Option<&PacemakerState>) -> Vec<FencingStatus> {
    let measured = pacemaker.map(PacemakerState::fence_times).unwrap_or_default();
    let fenced = pacemaker.map(|it| past_fencings::fenced_nodes(cx, it)).unwrap_or_default();
    let ms = |node: &NodeName| measured.get(node).and_then(|time| u64::try_from(time.as_millis()).ok());
    let status = |node: &NodeName| FencingStatus {
        node: node.clone(),
        measured_ms: ms(node),
        has_worked: fenced.contains(&node),
    };
    cx.spec.nodes.keys().map(status).collect()
}

/// A notice for each node that was never fenced successfully. Empty unless all members are online, which `bricklayer
/// fence test` requires.
pub(super) fn untested(cx: &PlanContext<'_>, status: &ManagerStatus) -> impl Iterator<Item = String> {
    let is_complete = status.members.iter().all(|member| member.state == Some(MemberPhase::Online));
    let untested = status.fencing.iter().filter(move |fencing| is_complete && !fencing.has_worked);
    untested.map(|FencingStatus { node, .. }| {
        format!("fencing of {node} was never tested: run {}", cx.suggest(Next::FenceTest(node)))
    })
}

fn fenced(pacemaker: &PacemakerState) -> Vec<FencedStatus> {
    let event = |event: &FencingRecord| FencedStatus {
        node: event.target.clone(),
        action: event.action.clone(),
        outcome: event.status.clone(),
        at: event.completed.clone(),
    };
    pacemaker.state.fenced.iter().map(event).collect()
}

/// Adds a reason to `degraded` for each fence device that does not run.
fn idle_devices(cx: &PlanContext<'_>, pacemaker: &PacemakerState, degraded: &mut ProblemList) {
    for (name, device) in &cx.spec.fence_devices {
        for id in fence_ids::resource_ids(name, device) {
            if pacemaker.state.resources.iter().any(|resource| resource.id == id && resource.active) {
                continue;
            }
            let failure = pacemaker.state.failures.iter().find(|failure| failure.resource == id);
            let failure = failure.map(|it| failures::describe_failure(cx, pacemaker, it));
            let secret = agent_secrets::unreadable(cx, name, device);
            // A management controller loses its power together with its node.
            let fault = if secret.is_some() { Fault::Other } else { Fault::Symptom { node: None } };
            let why = secret.or(failure).map(|why| format!(": {why}")).unwrap_or_default();
            degraded.push(fault.because(format!("fence device {id} does not run{why}")));
        }
    }
}

fn add_reasons(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    status: &ManagerStatus,
    degraded: &mut ProblemList,
    unknown: &mut ProblemList,
) {
    if status.quorate == Some(false) {
        degraded.push(Fault::NoQuorum.because("the cluster has no DC with quorum".to_owned()));
        let is_lost =
            |member: &&MemberStatus| matches!(member.state, Some(MemberPhase::Offline | MemberPhase::ToBeFenced));
        for node in corosync::waiting_for_all(cx) {
            for MemberStatus { name: lost, .. } in status.members.iter().filter(is_lost) {
                let state = if cx.answers(lost) { NodeFault::Outside } else { NodeFault::Awaited };
                degraded.push(Fault::node(lost, state).because(format!(
                    "{node} waits for {lost}: switch it on; if it is dead, unplug it and run {}",
                    cx.suggest(Next::RecoverCluster)
                )));
            }
        }
    }
    if status.maintenance == Some(true) {
        degraded.push("the cluster is in maintenance mode".to_owned());
    }
    for MemberStatus { name, state, .. } in &status.members {
        match state {
            Some(MemberPhase::Online) => {}
            // The node is already reported as drained.
            Some(_) if cx.is_drained(name) == Some(true) => {}
            _ if cx.is_reinstalled(name) => {}
            Some(state) => degraded.push(member_problem(cx, name, *state)),
            None => {
                let text = format!("the other members still report {name} as online");
                unknown.push(Fault::symptom_of(name).because(text));
            }
        }
    }
    add_service_reasons(cx, pacemaker, status, degraded, unknown);
}

/// The problem of a member that is not online.
fn member_problem(cx: &PlanContext<'_>, name: &NodeName, state: MemberPhase) -> Problem {
    let fault = match (state, cx.answers(name)) {
        (MemberPhase::ToBeFenced, false) => Fault::node(name, NodeFault::Unfenced),
        (MemberPhase::Offline, false) => Fault::node(name, NodeFault::Lost),
        (MemberPhase::Offline | MemberPhase::ToBeFenced | MemberPhase::Joining, _) => {
            Fault::node(name, NodeFault::Outside)
        }
        _ => Fault::Other,
    };
    fault.because(format!("member {name} is {state}"))
}

fn add_service_reasons(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    status: &ManagerStatus,
    degraded: &mut ProblemList,
    unknown: &mut ProblemList,
) {
    for ServiceStatus { name, state, waits_for, failure, .. } in &status.services {
        let (desired, service) = (cx.spec.services[name].state, name.to_string());
        match (state, failure) {
            (Some(ServicePhase::Started), _) if desired != Some(ServiceState::Absent) => {}
            (Some(ServicePhase::Stopped), _) if desired != Some(ServiceState::Started) => {}
            (Some(ServicePhase::NotConfigured), _) if desired == Some(ServiceState::Absent) => {}
            (Some(ServicePhase::Started), _) => {
                let apply = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
                degraded.push(format!("service {name} still runs, although the spec removes it: run {apply}"));
            }
            (Some(ServicePhase::Failed), Some(failure)) => {
                let fault = Fault::Failed { service, reason: failure.clone() };
                degraded.push(fault.because(format!("service {name} has failed: {failure}")));
            }
            // A secret that cannot be read blocks the whole configuration.
            (Some(ServicePhase::NotConfigured), _) => {
                let secret =
                    cx.spec.fence_devices.iter().find_map(|(name, it)| agent_secrets::unreadable(cx, name, it));
                let why = secret.unwrap_or_else(|| format!("run {}", cx.suggest(Next::Apply)));
                degraded.push(Fault::Outage { service }.because(format!("service {name} is not configured: {why}")));
            }
            (Some(state), _) => {
                let why = waits_for.as_ref().or(failure.as_ref()).map(|why| format!(": {why}")).unwrap_or_default();
                let awaited = waits_for.as_ref().and_then(|_| gates::why_closed(cx, pacemaker, name)?.awaited);
                let fault = match (state, awaited) {
                    (_, Some(node)) => Fault::node(&node, NodeFault::Awaited),
                    (ServicePhase::Starting, _) if failure.is_none() => Fault::Waiting { service },
                    (ServicePhase::Starting | ServicePhase::Waiting | ServicePhase::Failed, _) => {
                        Fault::Outage { service }
                    }
                    _ => Fault::Other,
                };
                degraded.push(fault.because(format!("service {name} is {state}{why}")));
            }
            (None, _) => unknown.extend(unreachable_owner(cx, pacemaker, name).map(|node| {
                Fault::symptom_of(node).because(format!("service {name} last ran on {node}, which does not answer"))
            })),
        }
    }
}

/// Whether the quorum device votes for each node. It does not if the daemon is off.
fn quorum_device(cx: &PlanContext<'_>) -> Vec<QuorumDeviceStatus> {
    let Some(state) = CorosyncState::observed(cx) else { return Vec::new() };
    let Some(device) = &cx.spec.quorum_device else { return Vec::new() };
    let status = |(name, membership): (&&NodeName, &NodeMembership)| {
        let (votes, connection) = match &membership.device {
            Some(Observed::Known(state)) => (Some(state.votes), Some(state.connection.clone())),
            Some(Observed::Pending(_)) => (Some(false), Some("off".to_owned())),
            Some(Observed::Unknown(_)) | None => (None, None),
        };
        QuorumDeviceStatus { host: device.host.to_string(), node: (*name).clone(), votes, connection }
    };
    state.nodes.iter().map(status).collect()
}

pub(super) fn unended_drill(cx: &PlanContext<'_>) -> Option<String> {
    let service = drill::drilled_service(cx).filter(|name| cx.spec.services.contains_key(name.as_str()))?;
    let clean = cx.suggest(Next::CleanDrill(&service));
    Some(format!("a drill of service {service} has not ended; unless it is still running, run {clean}"))
}
