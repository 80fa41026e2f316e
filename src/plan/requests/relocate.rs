//! Plans `service relocate`.

use super::needs::{self, Need};
use super::request::RequestPlanner;
use super::service;
use crate::desired::roles::Dependencies;
use crate::desired::subjects;
use crate::model::{Cause, DesiredGroup, Next, NodeName, Score, ServiceName, Step, Verb, VolumeName};
use crate::observed::failures::start_failure_of_this_run;
use crate::observed::roles::why_unfit;
use crate::observed::{PlanContext, gates};
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::{gate_rules, starts};
use crate::plan::planner::Assessment;
use crate::plan::roles::DependencySteps;
use crate::tools::pacemaker::{self, MemberState};

pub(super) struct Relocate<'a>(pub(super) &'a ServiceName, pub(super) &'a NodeName);

impl RequestPlanner for Relocate<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        let Self(name, to) = *self;
        if let Some(step) = service::not_startable(cluster, name) {
            return found.add_step(step);
        }
        let RunningCluster { cx, pacemaker } = *cluster;
        let (subject, summary) = (subjects::service(name), format!("relocate service {name} to {to}"));
        if let Some(blocked) = Dependencies.relocation_obstacle(cx, pacemaker, name, to) {
            return found.add_step(blocked.step(&subject, Verb::Relocate, summary));
        }
        match starts::failed_relocation(cluster, name, to) {
            Some(blocked) => found.add_step(blocked),
            None => starts::clear_failures(cluster, name, found),
        }
        let Some(mut group) = service::group(cluster, name, found) else { return };
        if let Some(volume) = volume_with_closed_gate(cluster, name, to)
            && let Some(wait) = gate_rules::wait_for_gate(cluster, (name, volume), to, found)
        {
            return found.add_step(wait);
        }
        if let Some((because, hint)) = why_not_relocated(cluster, name, to) {
            return found.add_step(Step::blocked(&subject, Verb::Relocate, summary, Cause::Refused, because, hint));
        }
        bind(cluster, &mut group, to);
        service::configure_and_wait(cluster, &group, found);
    }

    /// A heal gate opens after the heal, so the heal belongs to a relocation that waits for the gate.
    fn needs(&self, cx: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        let is_awaited =
            |volume: &&VolumeName| own.iter().any(|step| step.subject == gate_rules::subject(volume, self.1));
        let volumes = cx.spec.volumes.keys().filter(is_awaited);
        let heals = volumes.flat_map(|volume| needs::heal(volume).into_iter().chain([needs::bricks(volume)]));
        needs::pacemaker(cx.spec).into_iter().chain(heals).collect()
    }
}

/// The constraint exists only until the service has moved, or has failed to. Then it stays by itself.
fn bind(cluster: &RunningCluster<'_>, group: &mut DesiredGroup, to: &NodeName) {
    let RunningCluster { cx, pacemaker } = *cluster;
    let (cib, id) = (&pacemaker.cib, group.id.clone());
    // Without any stickiness, Pacemaker may move the service away again at once.
    let stickiness =
        cib.meta(id.as_str(), "resource-stickiness").or_else(|| cib.resource_default("resource-stickiness"));
    if group.adopted && stickiness.is_none_or(|value| value == "0") {
        group.requested.insert("resource-stickiness", "1");
    }
    if pacemaker.state.owner(id.as_str()) != Some(to.as_str())
        && start_failure_of_this_run(cx, pacemaker, &id, to).is_none()
    {
        group.node_scores.insert(to.clone(), Score::Always);
    }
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
fn why_not_relocated(cluster: &RunningCluster<'_>, name: &ServiceName, to: &NodeName) -> Option<(String, String)> {
    let spec = cluster.cx.spec;
    let state = &cluster.pacemaker.state;
    if !state.member(to.as_str()).is_some_and(MemberState::takes_services) {
        return Some((
            format!("{to} is offline or in standby"),
            format!("{} shows the state of its members", cluster.cx.suggest(Next::Status)),
        ));
    }
    if let Some(because) = why_unfit(cluster.cx, name, to) {
        return Some((because, String::new()));
    }
    if !spec.can_mount(spec.services.get(name)?, to) {
        let because = format!("service {name} uses a lockstep volume, and {to} has no brick of it");
        return Some((
            because,
            format!("choose a node with a brick: {} shows the bricks", cluster.cx.suggest(Next::Status)),
        ));
    }
    if let Some(volume) = volume_with_closed_gate(cluster, name, to) {
        let because = format!("the replica of volume {volume} on {to} may be stale");
        return Some((
            because,
            format!("try again after the heal: {} shows its progress", cluster.cx.suggest(Next::Status)),
        ));
    }
    let domain = spec.domain_of(spec.services.get(name)?)?;
    if domain.restricted && !domain.nodes.contains_key(to) {
        return Some((
            format!("{to} is not in the failover domain of service {name}"),
            "add it to the domain's `nodes`".to_owned(),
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
    Some((because, "set `failback: false`, or drain that node first".to_owned()))
}
