//! The failures of services in Pacemaker: whether one is final, and what it says.

use super::PlanContext;
use super::database::DatabaseState;
use super::pacemaker::PacemakerState;
use crate::desired::resources::files::secret_paths;
use crate::desired::rules::services::all_resources;
use crate::desired::{Spec, subjects};
use crate::model::{NodeName, ServiceName, Verb};
use crate::tools::logs::failure;
use crate::tools::pacemaker::{FailedOperation, MemberState, ResourceState};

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

/// A failed start of a service on `node` after this run has changed the configuration. A request to start a service
/// clears earlier failures before that.
pub(crate) fn start_failure_of_this_run<'a>(
    cx: &PlanContext<'_>,
    pacemaker: &'a PacemakerState,
    name: &'a ServiceName,
    node: &NodeName,
) -> Option<&'a FailedOperation> {
    let has_configured = cx.intent.ran.contains(&subjects::cib(cx.spec).step_id(Verb::Configure));
    let mut failures = pacemaker.state.failures_of(name.as_str());
    failures.find(|failure| has_configured && failure.task == "start" && failure.node == node.as_str())
}

/// Describes a failed operation with the message of the program itself, if the agent has hidden it.
pub(crate) fn describe_failure(cx: &PlanContext<'_>, pacemaker: &PacemakerState, failure: &FailedOperation) -> String {
    let FailedOperation { resource, task, node, status, reason, .. } = failure;
    let own_message =
        cx.spec.databases::<dyn DatabaseState>().find_map(|(_, it)| it.own_message(cx, &pacemaker.cib, failure));
    let own_message = own_message.or_else(|| logged_message(cx, failure));
    let task = if task == failure::REPORTED && own_message.is_some() { "check" } else { task };
    let reason = own_message.as_ref().unwrap_or(if reason.is_empty() { status } else { reason });
    format!("{task} of {resource} failed on {node}: {reason}")
}

fn logged_message(cx: &PlanContext<'_>, failed: &FailedOperation) -> Option<String> {
    let FailedOperation { resource, task, node, reason, .. } = failed;
    let (node, _) = cx.spec.nodes.get_key_value(node.as_str())?;
    let entry = all_resources(cx.spec).find(|entry| entry.id() == *resource)?;
    let files = entry.files(cx.spec);
    let (unit, secrets) = (entry.unit(), secret_paths(&files));
    // For a unit, Pacemaker records its state, or the result of systemd's job. A longer reason says more than the log.
    let is_vague = reason.is_empty() || (unit.is_some() && (!reason.contains(' ') || reason.contains(" job ")));
    let is_logged = task == failure::REPORTED || (task == "start" && is_vague);
    is_logged.then(|| cx.query(node, &failure::message(resource, task, unit.as_deref(), &secrets)))?.known()?.clone()
}
