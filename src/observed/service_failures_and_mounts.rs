//! Services in Pacemaker: whether one has failed for good, and which mounts belong to adopted ones.

use std::collections::BTreeSet;

use super::PlanContext;
use super::pacemaker::PacemakerState;
use crate::desired::Spec;
use crate::model::{MountName, Observed, ServiceName};
use crate::tools::pacemaker::{FailedOperation, MemberState, ResourceState};

/// The mounts of services that existed before bricklayer managed them. Their mount points stay as they are.
pub(crate) fn adopted_mounts<'a>(cx: &PlanContext<'a>) -> BTreeSet<&'a MountName> {
    let spec = cx.spec;
    let pacemaker = (!spec.services.is_empty()).then(|| PacemakerState::observed(cx));
    let Some(pacemaker) = pacemaker.as_ref().and_then(Observed::known) else { return BTreeSet::new() };
    let adopted = spec.present_services().filter(|(name, _)| pacemaker.cib.is_adopted(name.as_str()));
    adopted.flat_map(|(_, service)| service.mounts(&spec.mounts)).map(|(name, _)| name).collect()
}

/// The failure that keeps a service down until the user acts: it failed to start on every available node, or one of its
/// resources is blocked.
pub(crate) fn final_failure<'a>(
    pacemaker: &'a PacemakerState,
    spec: &Spec,
    name: &'a ServiceName,
) -> Option<&'a FailedOperation> {
    let state = &pacemaker.state;
    let failures: Vec<&FailedOperation> = state.failures_of(name.as_str()).collect();
    let is_stuck = |member: &ResourceState| !member.active && !matches!(member.role.as_str(), "Starting" | "Stopping");
    let failed_on = |node: &MemberState| failures.iter().any(|f| f.node == node.name && f.task == "start");
    let serving = spec.eligible_nodes(&spec.services[name]);
    let may_serve =
        |node: &&MemberState| node.takes_services() && serving.iter().any(|name| name.as_str() == node.name);
    let nowhere_left = || state.members.iter().filter(may_serve).all(failed_on);
    let needs_a_user =
        state.group(name.as_str()).any(is_stuck) && (state.group(name.as_str()).any(|it| it.blocked) || nowhere_left());
    failures.first().copied().filter(|_| needs_a_user)
}

pub(crate) fn describe_failure(
    FailedOperation { resource, task, node, status, reason, .. }: &FailedOperation,
) -> String {
    let reason = if reason.is_empty() { status } else { reason };
    format!("{task} of {resource} failed on {node}: {reason}")
}
