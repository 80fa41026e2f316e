//! Plans `service recover` for lockstep volumes: the replica on one node is declared the only current one.
//!
//! No brick is removed. If the other node returns, its record is older, and its replica is resynced.

use super::program;
use super::state::ReplicaRecord;
use crate::desired::{Brick, Volume, lockstep as desired};
use crate::model::{
    Blocked, Cause, Condition, Difference, NodeName, Place, Risk, Sentence, ServiceName, Step, Subject, SubjectKind,
    SubjectState, Verb, VolumeName,
};
use crate::observed::gluster::GlusterState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::requests::confirm_off;
use crate::plan::requests::recover::serves_only_part;
use crate::plan::roles::RecoverySteps;

pub(super) fn steps<'a>(
    cluster: &RunningCluster<'a>,
    service: &ServiceName,
    from: &NodeName,
) -> Result<RecoverySteps<'a>, Box<Step>> {
    let volumes = volumes(cluster, service, from);
    if let Some(step) = volumes.iter().find_map(|volume| obstacle(cluster, *volume, service, from)) {
        return Err(Box::new(step));
    }
    let steps = volumes.into_iter().map(|volume| declare_current(cluster, volume, from)).collect();
    Ok(RecoverySteps { lost_nodes: lost_nodes(cluster, service, from), steps })
}

fn subject(volume: &VolumeName) -> Subject {
    Subject::new(SubjectKind::Recovery, volume)
}

fn recovered(volume: &VolumeName) -> Condition {
    subject(volume).is(SubjectState::UpToDate)
}

/// The lockstep volumes of `service` whose replica on `from` is not the only current one yet.
fn volumes<'a>(
    cluster: &RunningCluster<'a>,
    service: &ServiceName,
    from: &NodeName,
) -> Vec<(&'a VolumeName, &'a Volume)> {
    let spec = cluster.cx.spec;
    let is_recovered = |name: &VolumeName, volume| {
        // The daemon publishes the new record a moment after the command.
        cluster.cx.intent.ran.contains(&subject(name).step_id(Verb::Discard))
            || ReplicaRecord::of(cluster.pacemaker, name, volume).only_current() == Some(from)
    };
    desired::volumes_of(spec, &spec.services[service]).filter(|(name, volume)| !is_recovered(name, volume)).collect()
}

/// The nodes that must be off before a stopped service continues without them.
fn lost_nodes<'a>(cluster: &RunningCluster<'a>, service: &ServiceName, from: &NodeName) -> Vec<&'a NodeName> {
    let spec = cluster.cx.spec;
    let is_stopped = cluster.pacemaker.state.owner(service.as_str()).is_none();
    let volumes = desired::volumes_of(spec, &spec.services[service]).filter(|_| is_stopped);
    volumes.filter_map(|volume| rival(cluster, volume, from)).collect()
}

/// The other node, unless its daemon reports that its replica is not current.
fn rival<'a>(
    cluster: &RunningCluster<'_>,
    (name, volume): (&VolumeName, &'a Volume),
    from: &NodeName,
) -> Option<&'a NodeName> {
    let record = ReplicaRecord::of(cluster.pacemaker, name, volume);
    let is_outdated = record.is_lost() || record.only_current() == Some(from);
    desired::nodes(volume).find(|node| *node != from && !(is_outdated && record.reports[node].is_some()))
}

/// Why the service cannot start from the replica on `from` alone.
fn obstacle(
    cluster: &RunningCluster<'_>,
    (name, volume): (&VolumeName, &Volume),
    service: &ServiceName,
    from: &NodeName,
) -> Option<Step> {
    let gluster = GlusterState::observed(cluster.cx);
    let is_served =
        |brick: &Brick| gluster.brick_dir(from, brick.path.as_str()).is_some_and(|dir| dir.process.is_some());
    let mut own = gluster.bricks(name, volume).iter().filter(|brick| brick.node == *from);
    let blocked = if let Some(owner) = cluster.pacemaker.state.owner(service.as_str()) {
        let because = format!("service {service} runs on {owner}");
        Blocked::new(Cause::Refused, because, "recover only a service that cannot start")
    } else if !volume.has_brick_on(from) || !own.all(is_served) {
        serves_only_part(cluster.cx, name, from)?
    } else {
        return None;
    };
    Some(blocked.step(&subject(name), Verb::Discard, format!("start service {service} from the replica on {from}")))
}

fn declare_current(cluster: &RunningCluster<'_>, (name, volume): (&VolumeName, &Volume), from: &NodeName) -> Step {
    let summary = Sentence::new("declare the replica").of_volume(name).on(from).words("the only current one");
    let step =
        Step::run(&subject(name), Verb::Discard, summary, Place::On(from.clone()), program::recover(name.as_str()))
            .because(Difference::new("current replica", from.as_str()))
            .at_risk(Risk::Destructive, format!("changes that {from} does not have are lost"))
            .provides(recovered(name));
    rival(cluster, (name, volume), from).into_iter().map(confirm_off::off).fold(step, Step::requires)
}
