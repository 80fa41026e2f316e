//! Checks whether the services of a node that is being drained can run on other nodes, and waits until they do.

use super::context::RunningCluster;
use super::{desired_services, starts};
use crate::desired::roles::Dependencies;
use crate::model::{NodeName, ServiceName};
use crate::observed::failures::describe_failure;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::DependencyState;
use crate::observed::roles::why_unfit;
use crate::observed::{PlanContext, gates};
use crate::plan::planner::Assessment;
use crate::tools::pacemaker::MemberState;

/// Why only `node` could run a service. `None` if another node could.
pub(crate) fn why_only_on(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    name: &ServiceName,
    node: &NodeName,
) -> Option<String> {
    let service = &cx.spec.services[name];
    if pacemaker.cib.is_frozen(name.as_str()) {
        return Some("it is frozen".to_owned());
    }
    let mut reasons = Vec::new();
    for other in cx.spec.eligible_nodes(service).into_iter().filter(|other| *other != node) {
        if !pacemaker.state.member(other.as_str()).is_some_and(MemberState::takes_services) {
            reasons.push(format!("{other} is offline or in standby"));
        } else if let Some(why) = why_unfit(cx, name, other) {
            reasons.push(why);
        } else if let Some(volume) = gates::volume_with_closed_gate(pacemaker, cx.spec, service, other.as_str()) {
            reasons.push(format!("the replica of volume {volume} on {other} may be stale"));
        } else if let Some(missing) = Dependencies.missing_mount(cx, pacemaker, name, other) {
            reasons.push(missing.because);
        } else if let Some(failure) = pacemaker.state.failures_of(name.as_str()).find(|f| f.node == other.as_str()) {
            reasons.push(describe_failure(cx, pacemaker, failure));
        } else {
            return None;
        }
    }
    Some(if reasons.is_empty() { "no other node may run it".to_owned() } else { reasons.join("; ") })
}

/// Waits until all services run that should run.
pub(crate) fn wait_for_services(cx: &PlanContext<'_>, pacemaker: &PacemakerState, found: &mut Assessment) {
    let cluster = RunningCluster { cx, pacemaker };
    let times = pacemaker.fence_times();
    for (name, service) in cx.spec.present_services() {
        if pacemaker.cib.resource(name.as_str()).is_some() {
            starts::assess_service(&cluster, &desired_services::group(cx, &times, name, service), true, found);
        }
    }
}
