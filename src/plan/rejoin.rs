//! What a node has to wait for before it joins the cluster again, after a drain or as a new machine.
//!
//! Normally, all its bricks heal first. They cannot while another node with a replica is lost. With client quorum, the
//! node joins anyway, because the others may need its vote. Without, its replica is stale, and only `service recover`
//! starts a service from it.
//!
//! A node never waits for a lockstep volume, because the resync begins only once the node has joined.

use super::planner::Assessment;
use super::volumes::{self, BrickSetChange};
use crate::desired::lockstep::{self, AGENT_FILE, SCRIPT_FILE};
use crate::desired::{HealGate, Spec, Volume, VolumeState, conditions, subjects};
use crate::model::{Blocked, Cause, Condition, Next, NodeName, Request, ServiceName, SubjectState, VolumeName, Work};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;

/// If `node` is to be resumed or replaced: the conditions that its bricks are in their volumes, and healed.
pub(super) fn healed_before_return(cx: &PlanContext<'_>, node: &NodeName) -> Vec<Condition> {
    let volumes = volumes_on(cx.spec, node).filter(|(_, volume)| !volume.uses_lockstep());
    match &cx.intent.request {
        Some(Request::Resume(back)) if back == node => volumes
            .filter(|(name, volume)| lost_node(cx, volume, node).is_none() || service_at_risk(cx.spec, name).is_some())
            .map(|(name, _)| conditions::volume_healed(name))
            .collect(),
        Some(Request::Replace(back)) if back == node => {
            let grown =
                volumes_without(cx, node).into_iter().map(|name| subjects::volume(name).is(SubjectState::Grown));
            let healed = volumes.map(|(name, _)| conditions::volume_healed(name));
            healed.chain(grown).chain(lockstep_ready(cx.spec, node)).collect()
        }
        _ => Vec::new(),
    }
}

/// The conditions that a new machine can take part in the lockstep protocol. Pacemaker probes the mount as soon as the
/// node joins, and does not use a node on which the agent was missing.
fn lockstep_ready(spec: &Spec, node: &NodeName) -> Vec<Condition> {
    let bricks = lockstep::volumes(spec).flat_map(|(_, volume)| &volume.bricks).filter(|brick| brick.node == *node);
    let files = lockstep::volumes(spec).take(1).flat_map(|_| [SCRIPT_FILE, AGENT_FILE]);
    let agent = files.map(|path| conditions::file_written(path, node));
    bricks.map(conditions::brick_served).chain(agent).collect()
}

/// The volumes whose bricks match the spec except that the replicas on `node` are missing, as after `service recover`.
pub(super) fn volumes_without<'a>(cx: &PlanContext<'a>, node: &NodeName) -> Vec<&'a VolumeName> {
    let gluster = GlusterState::observed(cx);
    let lacks_replicas = |(name, volume): &(&VolumeName, &Volume)| match gluster
        .volume(name)
        .map(|there| volumes::change(volume, there, &gluster))
    {
        Some(BrickSetChange::Add { bricks, raise: true }) => bricks.iter().all(|brick| brick.node == *node),
        _ => false,
    };
    volumes_on(cx.spec, node).filter(lacks_replicas).map(|(name, _)| name).collect()
}

/// The drained node that `service recover` has to start, because no other node with a replica answers.
pub(super) fn drained_survivor<'a>(cx: &PlanContext<'a>) -> Option<&'a NodeName> {
    let Some(Request::Recover(service, from)) = &cx.intent.request else { return None };
    let volumes = cx.spec.services.get(service)?.volumes(cx.spec);
    let volumes = volumes.filter(|(_, volume)| volume.may_diverge() || volume.uses_lockstep());
    let nodes: Vec<&NodeName> = volumes.flat_map(|(_, volume)| &volume.bricks).map(|brick| &brick.node).collect();
    let is_alone = nodes.contains(&from) && nodes.iter().all(|node| *node == from || !cx.answers(node));
    (is_alone && cx.is_drained(from) == Some(true)).then_some(from)
}

/// A service without a strict heal gate that could start on a stale replica if `node` left standby, because its volume
/// still has a brick on an unreachable node.
pub(super) fn unprotected_service<'a>(cx: &PlanContext<'a>, node: &NodeName) -> Option<&'a ServiceName> {
    let gluster = GlusterState::observed(cx);
    let has_lost_brick = |(name, volume): (&VolumeName, &Volume)| {
        let is_in_volume = |brick| gluster.volumes.known().is_none() || gluster.has_brick(name, brick);
        volume.may_diverge()
            && volume.bricks.iter().any(|brick| brick.node == *node)
            && volume.bricks.iter().any(|brick| !cx.answers(&brick.node) && is_in_volume(brick))
    };
    let mut ungated = cx.spec.present_services().filter(|(_, service)| service.heal_gate != HealGate::Strict);
    ungated.find(|(_, service)| service.volumes(cx.spec).any(has_lost_brick)).map(|(name, _)| name)
}

/// Blocks the heals of a resuming `node` that cannot finish because another replica is unreachable. The hint is to
/// bring that replica back or run `service recover`.
pub(super) fn explain_stale_replicas(cx: &PlanContext<'_>, node: &NodeName, found: &mut Assessment) {
    for (name, volume) in volumes_on(cx.spec, node) {
        let in_lockstep = lockstep::service(cx.spec, name).filter(|_| volume.uses_lockstep());
        let service = service_at_risk(cx.spec, name).or(in_lockstep);
        let (Some(lost), Some(service)) = (lost_node(cx, volume, node), service) else { continue };
        let healed = conditions::volume_healed(name);
        let Some(heal) = found.steps.iter_mut().find(|step| step.provides.contains(&healed)) else { continue };
        let because = format!("the replica on {node} may be stale, and {lost} is not available");
        let hint = format!(
            "bring {lost} back and run the same command again; if it is lost for good, run {}",
            cx.suggest(Next::Recover(service.as_str(), node.as_str()))
        );
        heal.work = Work::Blocked(Blocked { cause: Cause::Unknown, because, hint: Some(hint) });
    }
}

/// The started volumes with a brick on `node`.
fn volumes_on<'a>(spec: &'a Spec, node: &NodeName) -> impl Iterator<Item = (&'a VolumeName, &'a Volume)> {
    let started = spec.volumes.iter().filter(|(_, volume)| volume.state == VolumeState::Started);
    started.filter(move |(_, volume)| volume.bricks.iter().any(|brick| brick.node == *node))
}

/// A node other than `node` that has a brick of the volume, and does not answer.
fn lost_node<'a>(cx: &PlanContext<'_>, volume: &'a Volume, node: &NodeName) -> Option<&'a NodeName> {
    volume.bricks.iter().map(|brick| &brick.node).find(|other| *other != node && !cx.answers(other))
}

/// A service that could write to a single stale replica of the volume.
fn service_at_risk<'a>(spec: &'a Spec, name: &VolumeName) -> Option<&'a ServiceName> {
    let is_at_risk = |(used, volume): (&VolumeName, &Volume)| used == name && volume.may_diverge();
    spec.present_services().find(|(_, service)| service.volumes(spec).any(is_at_risk)).map(|(service, _)| service)
}
