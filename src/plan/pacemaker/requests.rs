//! Plans the requests that concern Pacemaker, such as to enable, relocate or restart a service, or to test fencing.

use std::time::Duration;

use super::context::RunningCluster;
use super::stages::Stage;
use super::{confirm_off, desired_services, gate_rules, recovery, starts};
use crate::desired::heal_gates::strict_volumes;
use crate::desired::saved_spec::SavedSpec;
use crate::desired::{Spec, conditions, subjects, timing};
use crate::model::{
    Cause, Difference, Hazard, Lane, NodeName, Place, Request, Risk, ServiceName, Step, Subject, SubjectKind, Verb,
    VolumeName,
};
use crate::observed::fence_checks::FenceChecks;
use crate::observed::gates;
use crate::observed::lockstep::volume_depending_on;
use crate::plan::gate_agent;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker::{self, MemberState};

/// How long a fence test may take at least. Agents retry, and a machine has to boot.
const SHORTEST_FENCING_DEADLINE: Duration = Duration::from_secs(180);

pub(super) fn assess(cluster: &RunningCluster<'_>, request: &Request, found: &mut Assessment) {
    if let Some(step) = frozen(cluster, request) {
        return found.add_step(step);
    }
    match request {
        Request::Fence(node, since) => return fence(cluster, node, since.as_deref(), found),
        Request::ConfirmOff(node) => return confirm_off::assess(cluster, node, found),
        Request::Recover(name, from) => return recovery::assess(cluster, name, from, found),
        Request::Measured(node, ms) => return save_fence_time(cluster, node, *ms, found),
        Request::Forget(name) => return forget(cluster, name, found),
        // `maintenance` plans these, with their steps for Pacemaker.
        Request::Drain(_) => return,
        Request::Resume(_) => return gate_rules::wait_for_opening(cluster, found),
        Request::Replace(_) => {
            update_heal_gates(cluster, found);
            return gate_rules::wait_for_opening(cluster, found);
        }
        Request::Enable(name) => starts::clear_failures(cluster, name, found),
        Request::Relocate(name, to) => match starts::failed_relocation(cluster, name, to) {
            Some(blocked) => found.add_step(blocked),
            None => starts::clear_failures(cluster, name, found),
        },
        _ => {}
    }
    let Some(group) = desired_services::requested(cluster.cx, cluster.pacemaker, request) else { return };
    if cluster.pacemaker.cib.resource(group.id.as_str()).is_none() {
        let because = format!("service {} is not configured in Pacemaker yet", group.id);
        let blocked = Step::blocked(
            &subjects::service(&group.id),
            Verb::Change,
            format!("change service {}", group.id),
            Cause::Refused,
            because,
            "run `bricklayer apply` first",
        );
        return found.add_step(blocked);
    }
    if let Request::Relocate(name, to) = request
        && let Some(volume) = volume_with_closed_gate(cluster, name, to)
        && let Some(wait) = gate_rules::wait_for_gate(cluster, (name, volume), to, found)
    {
        return found.add_step(wait);
    }
    if let Request::Relocate(name, to) = request
        && let Some((because, hint)) = why_not_relocated(cluster, name, to)
    {
        let summary = format!("relocate service {name} to {to}");
        return found.add_step(Step::blocked(
            &subjects::service(name),
            Verb::Relocate,
            summary,
            Cause::Refused,
            because,
            hint,
        ));
    }
    let configuration = &cluster.pacemaker.cib.configuration;
    let stages = Stage::single(configuration, pacemaker::with_request(configuration, &group));
    cluster.apply(&stages, found);
    match request {
        Request::Restart(name) => {
            let step = restart(cluster, name).requires(conditions::pacemaker_configured(cluster.cx.spec));
            cluster.add_once(step, found);
        }
        Request::Freeze(_) | Request::Unfreeze(_) => {}
        _ => starts::assess_service(cluster, &group, stages.is_empty(), found),
    }
}

/// Refuses to change a frozen service. Pacemaker would do nothing now, and act on the change once the service is
/// unfrozen.
fn frozen(cluster: &RunningCluster<'_>, request: &Request) -> Option<Step> {
    let (Request::Enable(name)
    | Request::Disable(name)
    | Request::Relocate(name, _)
    | Request::Restart(name)
    | Request::Recover(name, _)) = request
    else {
        return None;
    };
    cluster.pacemaker.cib.is_frozen(name.as_str()).then(|| {
        let because = format!("service {name} is frozen");
        let hint = format!("run `bricklayer service unfreeze {name}` first");
        Step::blocked(
            &subjects::service(name),
            Verb::Change,
            format!("change service {name}"),
            Cause::Refused,
            because,
            hint,
        )
    })
}

/// Updates the brick paths in the configuration of the heal gates after a brick was replaced.
fn update_heal_gates(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let configuration = &cluster.pacemaker.cib.configuration;
    let agents = gate_agent::agents(cluster.cx, &cluster.pacemaker.fence_times());
    let candidate = pacemaker::with_monitors(configuration, &agents);
    cluster.apply(&Stage::single(configuration, candidate), found);
}

/// The volume whose heal gate is closed on the node that a service should move to.
fn volume_with_closed_gate<'a>(
    cluster: &RunningCluster<'a>,
    name: &ServiceName,
    to: &NodeName,
) -> Option<&'a VolumeName> {
    let elsewhere = cluster.pacemaker.state.owner(name.as_str()) != Some(to.as_str());
    let service = cluster.cx.spec.services.get(name).filter(|_| elsewhere)?;
    gates::volume_with_closed_gate(cluster.pacemaker, cluster.cx.spec, service, to.as_str())
}

/// Why a service cannot move to a node, or would not stay there.
fn why_not_relocated(
    cluster: &RunningCluster<'_>,
    name: &ServiceName,
    to: &NodeName,
) -> Option<(String, &'static str)> {
    let spec = cluster.cx.spec;
    let state = &cluster.pacemaker.state;
    if !state.member(to.as_str()).is_some_and(MemberState::takes_services) {
        return Some((format!("{to} is offline or in standby"), "`bricklayer status` shows the state of its members"));
    }
    if !spec.can_mount(spec.services.get(name)?, to) {
        let because = format!("service {name} uses a lockstep volume, and {to} has no brick of it");
        return Some((because, "choose a node with a brick: `bricklayer status` shows the bricks"));
    }
    if let Some(volume) = volume_with_closed_gate(cluster, name, to) {
        let because = format!("the replica of volume {volume} on {to} may be stale");
        return Some((because, "try again after the heal: `bricklayer status` shows its progress"));
    }
    let domain = spec.domain_of(spec.services.get(name)?)?;
    if domain.restricted && !domain.nodes.contains_key(to) {
        return Some((
            format!("{to} is not in the failover domain of service {name}"),
            "add it to the domain's `nodes`",
        ));
    }
    let is_online = |node: &str| state.member(node).is_some_and(|member| member.online && !member.standby);
    let cib = &cluster.pacemaker.cib;
    let better = if cib.is_adopted(name.as_str()) {
        // It keeps its own preferences, which can be stronger than its stickiness.
        pacemaker::preferred_to(&cib.configuration, name.as_str(), to.as_str()).into_iter().find(|node| is_online(node))
    } else {
        let rank = |node: &NodeName| domain.nodes.get(node).copied().unwrap_or(u32::MAX);
        let best = domain.nodes.keys().filter(|node| is_online(node.as_str())).min_by_key(|node| rank(node));
        best.filter(|best| domain.failback && domain.ordered && rank(best) < rank(to)).map(NodeName::as_str)
    }?;
    let because = format!("service {name} would move back to {better} at once, because its failover domain fails back");
    Some((because, "set `failback: false`, or drain that node first"))
}

/// Saves how long it took to fence a node, as a fence test measured it.
fn save_fence_time(cluster: &RunningCluster<'_>, node: &NodeName, ms: u64, found: &mut Assessment) {
    let configuration = &cluster.pacemaker.cib.configuration;
    let candidate = pacemaker::with_measured_times(configuration, &[(format!("fenced-{node}"), ms.to_string())].into());
    cluster.apply(&Stage::single(configuration, candidate), found);
}

/// Makes bricklayer no longer manage a service. Its resources and constraints stay.
fn forget(cluster: &RunningCluster<'_>, name: &ServiceName, found: &mut Assessment) {
    let cib = &cluster.pacemaker.cib;
    let subject = subjects::service(name);
    let saved = cib.saved_services().and_then(SavedSpec::read).map(|mut saved| {
        saved.forget(name);
        saved.text()
    });
    let candidate = pacemaker::without_service(&cib.configuration, name.as_str(), saved.as_deref());
    let command = pacemaker::push(&candidate.to_string(), (cib.admin_epoch, cib.epoch));
    let step = Step::run(&subject, Verb::Forget, format!("stop managing service {name}"), cluster.place(), command);
    if let Some(other) = shares_protection(cluster.cx.spec, name) {
        let because = format!(
            "service {name} would lose its protection against stale replicas, which it shares with service {other}"
        );
        let hint = "add it to the spec again, or remove it with `state: absent`";
        return found.add_step(Step::blocked(&subject, Verb::Forget, step.summary, Cause::Refused, because, hint));
    }
    if cib.services().any(|id| id == name.as_str()) {
        let step = step.because(Difference::removed("managed by", "bricklayer"));
        let step = step.in_lane(Lane::Cib).endangers(Hazard::Cluster);
        return found.add_step(step.requires(conditions::has_dc(cluster.cx.spec)));
    }
    if !cluster.cx.intent.ran.contains(&step.id) {
        let because = format!("bricklayer manages no service {name} in this cluster");
        let hint = "`bricklayer status` lists the services";
        found.add_step(Step::blocked(&subject, Verb::Forget, step.summary, Cause::Refused, because, hint));
    }
}

/// Finds another service with a heal gate if `name` has one too. That prevents `service forget`: the shared heal gate
/// agents and split-brain guard protect only services that bricklayer manages.
fn shares_protection<'a>(spec: &'a Spec, name: &ServiceName) -> Option<&'a ServiceName> {
    let is_gated = |service| strict_volumes(spec, service).next().is_some();
    spec.services.get(name).filter(|service| is_gated(service))?;
    spec.present_services().find(|(other, service)| *other != name && is_gated(service)).map(|(other, _)| other)
}

fn restart(cluster: &RunningCluster<'_>, name: &ServiceName) -> Step {
    let service = &cluster.cx.spec.services[name];
    let longest = timing::longest_operation(cluster.cx.spec, service, &cluster.pacemaker.fence_times());
    let resources = u32::try_from(service.resources.len()).unwrap_or(1).max(1);
    let within = longest.saturating_mul(2 * resources).min(Duration::from_secs(3600));
    let subject = subjects::service(name);
    let command = pacemaker::restart(name.as_str(), within);
    let step = Step::run(&subject, Verb::Restart, format!("restart service {name}"), cluster.place(), command);
    step.in_lane(Lane::Cib).endangers(Hazard::Cluster)
}

fn fence(cluster: &RunningCluster<'_>, node: &NodeName, since: Option<&str>, found: &mut Assessment) {
    let subject = Subject::new(SubjectKind::Fencing, node);
    let state = &cluster.pacemaker.state;
    let last = state.fenced.iter().find(|event| event.target == node.as_str() && event.status == "success");
    if last.and_then(|event| event.completed.as_deref()) != since && last.is_some() {
        if state.member(node.as_str()).is_none_or(|member| !member.online || member.pending) {
            found.add_step(cluster.wait(&subject, Verb::Return, format!("{node} to rejoin the cluster")));
        }
        return;
    }
    let summary = format!("fence {node}");
    let other = state.members.iter().find(|member| member.online && member.name != node.as_str());
    let on = other.and_then(|member| cluster.cx.spec.nodes.keys().find(|name| name.as_str() == member.name));
    let (Some(on), true) = (on, state.member(node.as_str()).is_some_and(|member| member.online)) else {
        let because = format!("a fence test needs {node} and another member online");
        return found.add_step(Step::blocked(
            &subject,
            Verb::Fence,
            summary,
            Cause::Unsafe,
            because,
            "`bricklayer status` shows the state of all members",
        ));
    };
    if let Some(volume) = volume_depending_on(cluster.cx, node) {
        let because = format!("{node} has the only current replica of volume {volume}");
        let hint = format!("run `bricklayer volume heal {volume}`, which waits for the resync, then try again");
        return found.add_step(Step::blocked(&subject, Verb::Fence, summary, Cause::Unsafe, because, hint));
    }
    // A fencing that fails leaves the node off, or out of the cluster.
    let checks = FenceChecks::observed(cluster.cx, cluster.pacemaker);
    if let Some((_, because)) = checks.broken().find(|(path, _)| path.target == *node) {
        let hint = "fix the device, run `bricklayer apply`, then try again";
        return found.add_step(Step::blocked(&subject, Verb::Fence, summary, Cause::Unsafe, because, hint));
    }
    let spec = cluster.cx.spec;
    let devices = spec.fence_devices.values().filter(|device| device.targets().any(|target| target == node));
    let within: Duration = devices
        .map(|device| timing::reboot_timeout(spec, device))
        .chain(spec.watchdog_wait().map(|wait| wait * 2))
        .sum();
    let command = pacemaker::fence(node.as_str(), within.max(SHORTEST_FENCING_DEADLINE));
    let step = Step::run(&subject, Verb::Fence, summary, Place::On(on.clone()), command).in_lane(Lane::Cib);
    let mut step =
        step.endangers(Hazard::Cluster).at_risk(Risk::Disruptive, format!("{node} is switched off and on again"));
    let services = cluster.cx.spec.services.keys().filter(|name| state.owner(name.as_str()) == Some(node.as_str()));
    for name in services {
        step = step.at_risk(Risk::Disruptive, format!("service {name} moves to another node"));
    }
    found.add_step(step);
}
