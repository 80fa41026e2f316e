//! The part of `status` about a cluster that rgmanager runs: members and services, and why it is not healthy.

use super::state::{Rgmanager, node_called};
use crate::desired::ServiceState as Desired;
use crate::model::{
    Fault, ManagerStatus, MemberPhase, MemberStatus, NodeFault, NodeName, ServiceName, ServicePhase, ServiceStatus,
};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;
use crate::tools::rgmanager::clustat::{Member, RgmanagerService, RgmanagerServiceState, RgmanagerState};

pub(crate) fn status(
    cx: &PlanContext<'_>,
    rgmanager: &Rgmanager<'_>,
    degraded: &mut ProblemList,
    unknown: &mut ProblemList,
) -> ManagerStatus {
    let state = rgmanager.state.known();
    unknown.extend(rgmanager.why_unknown().map(|why| format!("the state of the services is unknown: {why}")));
    let status = ManagerStatus {
        rgmanager: true,
        quorate: state.map(|state| state.quorate),
        members: cx.spec.nodes.keys().map(|node| member(cx, state, node)).collect(),
        services: cx.spec.services.keys().map(|name| service(cx, state, name)).collect(),
        ..ManagerStatus::default()
    };
    if status.quorate == Some(false) {
        degraded.push(Fault::NoQuorum.because("the cluster has no quorum".to_owned()));
    }
    for MemberStatus { name, state, .. } in &status.members {
        if let Some(state) = state.filter(|state| *state != MemberPhase::Online) {
            let is_lost = state == MemberPhase::Offline && !cx.answers(name);
            let fault = if is_lost { Fault::node(name, NodeFault::Lost) } else { Fault::Other };
            degraded.push(fault.because(format!("member {name} is {state}")));
        }
    }
    for ServiceStatus { name, state, .. } in &status.services {
        match state {
            None | Some(ServicePhase::Started) => {}
            Some(ServicePhase::Stopped) if cx.spec.services[name].state != Some(Desired::Started) => {}
            Some(state) => degraded.push(format!("service {name} is {state}")),
        }
    }
    status
}

fn member(cx: &PlanContext<'_>, state: Option<&RgmanagerState>, node: &NodeName) -> MemberStatus {
    let of_member = |state: &RgmanagerState| match state
        .members
        .iter()
        .find(|member| node_called(cx, &member.name) == Some(node))
    {
        Some(Member { online: true, has_rgmanager: true, .. }) => MemberPhase::Online,
        Some(Member { online: true, .. }) => MemberPhase::WithoutRgmanager,
        _ => MemberPhase::Offline,
    };
    MemberStatus { name: node.clone(), id: cx.spec.nodes[node].id, state: state.map(of_member) }
}

fn service(cx: &PlanContext<'_>, state: Option<&RgmanagerState>, name: &ServiceName) -> ServiceStatus {
    let services = state.and_then(|state| state.services.as_ref());
    let service = services.map(|all| all.iter().find(|service| service.name == name.as_str()));
    let phase = |service: Option<&RgmanagerService>| match service {
        None => ServicePhase::NotConfigured,
        Some(RgmanagerService { frozen: true, .. }) => ServicePhase::Frozen,
        Some(service) => match service.state {
            RgmanagerServiceState::Started => ServicePhase::Started,
            RgmanagerServiceState::Starting => ServicePhase::Starting,
            RgmanagerServiceState::Stopping => ServicePhase::Stopping,
            // Only a disabled service was stopped on purpose.
            RgmanagerServiceState::Disabled => ServicePhase::Stopped,
            RgmanagerServiceState::Stopped | RgmanagerServiceState::Failed => ServicePhase::Failed,
        },
    };
    let owner = service.flatten().and_then(|service| service.owner.as_deref());
    ServiceStatus {
        name: name.clone(),
        owner: owner.map(|owner| node_called(cx, owner).map_or(owner, NodeName::as_str).to_owned()),
        state: service.map(phase),
        waits_for: None,
        failure: None,
    }
}
