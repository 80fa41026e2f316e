//! Decides whether a cluster is healthy, and gives the reasons if it is not.

use super::failover::{self, Reasons};
use super::{boot, disks, pacemaker, situation};
use crate::desired::roles::Lockstep;
use crate::desired::{Brick, Volume, VolumeState, volume_shape};
use crate::model::{
    BrickStatus, Fault, Health, Installed, ManagerStatus, Next, NodeFault, NodeName, Observed, PeerStatus, Problem,
    Status, VolumeName, VolumePhase,
};
use crate::observed::corosync::{CorosyncState, NodeMembership};
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::is_standby;
use crate::observed::stopped::StoppedCluster;
use crate::observed::{PlanContext, brick_health, database, drained, spec_errors};
use crate::report::problems::ProblemList;
use crate::report::roles::LockstepReport;
use crate::report::roles::ReportRoles;

/// Completes `status` with the cluster manager's state, notices, the overall health and the reasons for it.
pub(super) fn add_reasons(cx: &PlanContext<'_>, gluster: &GlusterState, status: &mut Status) {
    let (mut degraded, mut unknown) = (ProblemList::default(), ProblemList::default());
    add_node_reasons(cx, status, &mut degraded, &mut unknown);
    add_brick_reasons(cx, gluster, status, &mut degraded);
    // A disk that hangs blocks every query that reads it, while its node answers everything else.
    for (node, dirs) in &gluster.brick_dirs {
        let answers = status.nodes.iter().any(|it| it.name == *node && it.reachable && it.drained != Some(true));
        if let (Observed::Unknown(why), true) = (dirs, answers) {
            unknown.push(format!("bricks cannot be read: {why}"));
        }
    }
    for volume in &status.volumes {
        let desired_state = cx.spec.volumes[&volume.name].state;
        match volume.state {
            Some(VolumePhase::Started) if desired_state == VolumeState::Started => {
                degraded.extend(unwritable(cx, gluster, &volume.name));
                degraded.extend(missing_replicas(cx, gluster, &volume.name));
            }
            Some(VolumePhase::Stopped) if desired_state == VolumeState::Stopped => {}
            Some(state) => degraded.push(format!("volume {} is {}", volume.name, state.word().to_lowercase())),
            None => {
                let text = format!("the state of volume {} is unknown", volume.name);
                unknown.push(Fault::Symptom { node: None }.because(text));
            }
        }
        if let Some(pending) = volume.heal_pending.filter(|pending| *pending > 0) {
            let text = format!("volume {} has {pending} entries to heal", volume.name);
            degraded.push(Fault::Stale { volume: volume.name.to_string() }.because(text));
            degraded.extend(brick_health::split_brain_message(&volume.name, volume.split_brain));
            let desired = &cx.spec.volumes[&volume.name];
            let own: Vec<&BrickStatus> = status.bricks.iter().filter(|brick| brick.volume == volume.name).collect();
            // With lockstep, the record decides which replica is right.
            if let Some(split_brain) =
                mutual_staleness(&volume.name, desired, &own).filter(|_| volume.lockstep.is_none())
            {
                degraded.push(split_brain);
                let bricks: Vec<_> = gluster.bricks(&volume.name, desired).iter().collect();
                degraded.extend(database::replica_ages(cx, &volume.name, &bricks));
            }
        }
    }
    let roles = ReportRoles::get();
    Lockstep.add_reasons(cx, status, &mut degraded);
    for mount in status.mounts.iter().filter(|mount| mount.mounted == Some(false)) {
        degraded.push(drift(&mount.node, format!("{} is not mounted on {}", mount.path, mount.node)));
    }
    let has_other_manager = roles.other_manager.add_status(cx, status, &mut degraded, &mut unknown);
    if !has_other_manager && cx.spec.has_manager() {
        let manager = pacemaker::status(cx, &mut degraded, &mut unknown);
        status.remind(pacemaker::untested(cx, &manager));
        status.notices.extend(pacemaker::unended_drill(cx));
        status.remind(roles.reminders.iter().flat_map(|feature| feature.notices(cx)));
        status.notices.extend(roles.notices.iter().flat_map(|feature| feature.notices(cx)));
        let first = degraded.texts().count();
        for feature in roles.problems {
            degraded.extend(feature.outages(cx));
            degraded.extend(feature.problems(cx));
        }
        status.separate_problems.extend(degraded.texts().skip(first).cloned());
        status.standing_risks.extend(roles.problems.iter().flat_map(|feature| feature.risks(cx)));
        let mut reminders = Vec::new();
        let reasons = Reasons { degraded: &mut degraded, unknown: &mut unknown, reminders: &mut reminders };
        status.manager = Some(ManagerStatus { failover: failover::status(cx, reasons), ..manager });
        status.remind(reminders);
    }
    if !has_other_manager {
        let first = degraded.texts().count();
        status.standing_risks.extend(spec_errors::problems(cx));
        degraded.extend(status.standing_risks.clone());
        disks::check(cx, &mut degraded, &mut unknown, &mut status.standing_risks);
        boot::check(cx, &mut degraded, &mut status.notices);
        roles.parts.iter().for_each(|feature| feature.add_status(cx, status, &mut degraded));
        status.separate_problems.extend(degraded.texts().skip(first).cloned());
    }
    status.first_command = (!has_other_manager && is_blank(cx, gluster, status)).then(|| cx.suggest(Next::Apply));
    conclude(cx, status, degraded, unknown);
}

/// Sets the health, its reasons and the situation.
fn conclude(cx: &PlanContext<'_>, status: &mut Status, degraded: ProblemList, unknown: ProblemList) {
    let as_doubt = |problem| Problem { is_doubt: true, ..problem };
    let mut problems: Vec<Problem> = degraded.into_iter().chain(unknown.into_iter().map(as_doubt)).collect();
    if let Some(StoppedCluster { is_whole, because, hint, next }) = StoppedCluster::observed(cx) {
        // All other reasons follow from the stop.
        if is_whole {
            problems =
                status.nodes.iter().filter(|node| !node.reachable).map(|it| as_doubt(silent(&it.name))).collect();
            status.notices.clear();
        }
        let text = format!("{because}; {hint}");
        problems.insert(0, Fault::Stopped { cause: because, command: next.to_string() }.because(text));
    }
    status.health = match problems.first() {
        None => Health::Healthy,
        Some(first) if first.is_doubt => Health::Unknown,
        Some(_) => Health::Degraded,
    };
    if let Some(apply) = &status.first_command {
        problems = vec![Fault::NotSetUp.because(format!("the cluster is not set up yet: run {apply}"))];
    }
    status.because = problems.iter().map(|it| it.text.clone()).collect();
    status.situation = situation::of(cx, status, problems);
    status.separate_problems.retain(|problem| status.because.contains(problem));
}

fn silent(node: &NodeName) -> Problem {
    Fault::node(node, NodeFault::Silent).because(format!("{node} does not answer"))
}

/// A problem that `apply` repairs.
fn drift(node: &NodeName, text: String) -> Problem {
    Fault::Drift { node: node.to_string(), cause: text.clone() }.because(text)
}

fn add_node_reasons(cx: &PlanContext<'_>, status: &Status, degraded: &mut ProblemList, unknown: &mut ProblemList) {
    for node in &status.nodes {
        let fault = |state| Fault::node(&node.name, state);
        if cx.is_reinstalled(&node.name) {
            let (name, replace) = (&node.name, cx.suggest(Next::Replace(&node.name)));
            let text = format!("{name} is a new machine, and not yet part of the cluster: run {replace}");
            degraded.push(fault(NodeFault::Replaced).because(text));
        } else if node.drained == Some(true) {
            degraded.push(fault(NodeFault::Drained).because(drained::message(cx, &node.name)));
        } else if !node.reachable && is_standby(cx, &node.name) {
            let hint = drained::resume_hint(cx, &node.name);
            let text = format!("{} does not answer and is in standby: once it is on, {hint}", node.name);
            degraded.push(fault(NodeFault::Drained).because(text));
        } else if !node.reachable {
            unknown.push(silent(&node.name));
        } else if node.glusterd == Some(false) && !cx.spec.volumes.is_empty() {
            degraded.push(drift(&node.name, format!("glusterd does not run on {}", node.name)));
        }
    }
    for view in &status.pool {
        let away = |peer: &&PeerStatus| !peer.connected || peer.state != "Peer in Cluster";
        let is_reinstalled = |peer: &PeerStatus| NodeName::new(&peer.name).is_ok_and(|it| cx.is_reinstalled(&it));
        for peer in view.peers.iter().flatten().filter(away).filter(|peer| !is_reinstalled(peer)) {
            let is_silent = status.nodes.iter().any(|it| it.name.as_str() == peer.name && !it.reachable);
            let fault = match (peer.connected, is_silent) {
                (true, _) => Fault::Other,
                (false, true) => Fault::node(&peer.name, NodeFault::Lost),
                (false, false) => Fault::symptom_of(&peer.name),
            };
            degraded.push(fault.because(format!("{} sees {} as {}", view.node, peer.name, disconnected(peer))));
        }
    }
}

/// Whether all nodes answer, and have nothing of the cluster.
fn is_blank(cx: &PlanContext<'_>, gluster: &GlusterState, status: &Status) -> bool {
    let has_volumes = !status.volumes.is_empty();
    if has_volumes && status.nodes.iter().all(|node| node.glusterfs == Some(Installed::Missing)) {
        return true;
    }
    let is_unused =
        |it: &BrickStatus| gluster.brick_dir(&it.node, it.path.as_str()).is_some_and(|dir| dir.volume_id.is_none());
    let lacks_volumes = status.bricks.iter().all(is_unused)
        && status.volumes.iter().all(|volume| matches!(volume.state, None | Some(VolumePhase::Missing)));
    // Bricks also look unused while their disks are not mounted, so one of the daemons has to agree.
    lacks_volumes
        && match CorosyncState::observed(cx) {
            Some(corosync) => corosync.nodes.values().all(NodeMembership::is_new),
            None => has_volumes && status.volumes.iter().all(|volume| volume.state.is_some()),
        }
}

/// Adds a reason to `degraded` for each brick that is down, unresponsive or full, and a notice if it is nearly full.
fn add_brick_reasons(cx: &PlanContext<'_>, gluster: &GlusterState, status: &mut Status, degraded: &mut ProblemList) {
    for BrickStatus { volume, node, path, online, pid, .. } in &status.bricks {
        if cx.spec.volumes[volume].state != VolumeState::Started {
            continue;
        }
        match (online, pid) {
            (Some(false), None) => {
                let fault = Fault::BrickDown { node: node.to_string(), volume: volume.to_string() };
                degraded.push(fault.because(format!("brick {node}:{path} has no process")));
            }
            (Some(false), Some(_)) => degraded.push(format!("brick {node}:{path} does not answer")),
            _ => {}
        }
        if let Some(dir) = gluster.brick_dir(node, path.as_str()) {
            let full = brick_health::full_message(node, path.as_str(), dir);
            status.separate_problems.extend(full.clone());
            // GlusterFS keeps the rest to itself.
            let fault = Fault::DiskFull { node: node.to_string(), path: path.to_string(), free: 0 };
            degraded.extend(full.map(|text| fault.because(text)));
            status.notices.extend(brick_health::nearly_full_message(node, path.as_str(), dir));
        }
    }
}

/// The message that a volume takes no writes, because too many bricks of a set are full. Pacemaker considers a database
/// on it healthy.
fn unwritable(cx: &PlanContext<'_>, gluster: &GlusterState, name: &VolumeName) -> Option<Problem> {
    let desired = &cx.spec.volumes[name];
    let has_room = |brick: &&Brick| {
        let dir = gluster.brick_dir(&brick.node, brick.path.as_str());
        dir.is_none_or(|dir| brick_health::full_message(&brick.node, brick.path.as_str(), dir).is_none())
    };
    let needed = desired.client_quorum().unwrap_or(1);
    let mut sets = gluster.bricks(name, desired).chunks(desired.set_size());
    sets.find(|set| set.iter().filter(has_room).count() < needed)?;
    let on_it = cx.spec.services.iter().filter(|(_, service)| service.volumes(cx.spec).any(|(other, _)| other == name));
    let services: Vec<&str> = on_it.map(|(service, _)| service.as_str()).collect();
    let affected = if services.is_empty() { String::new() } else { format!("; this affects {}", services.join(", ")) };
    let text = format!("volume {name} takes no writes, because its bricks are full{affected}");
    Some(Fault::Unwritable { volume: name.to_string() }.because(text))
}

/// The message that a volume survives fewer failures than the spec says, as after `service recover`.
fn missing_replicas(cx: &PlanContext<'_>, gluster: &GlusterState, name: &VolumeName) -> Option<String> {
    let existing = gluster.volume(name)?;
    let size = volume_shape::set_size(volume_shape::of_existing(existing));
    let desired = cx.spec.volumes[name].set_size();
    (size < desired).then(|| {
        format!(
            "volume {name} has {size} of {desired} bricks in each set; {} shows what is missing",
            cx.suggest(Next::Plan)
        )
    })
}

/// A split-brain warning if both bricks of a replica 2 set have pending heals. With three replicas that is normal: both
/// good bricks list the entries of the stale one.
fn mutual_staleness(name: &VolumeName, desired: &Volume, bricks: &[&BrickStatus]) -> Option<String> {
    let both = |set: &&[&BrickStatus]| set.len() == 2 && set.iter().all(|brick| brick.pending.unwrap_or(0) > 0);
    let set = bricks.chunks(desired.set_size()).filter(|_| desired.replica == Some(2)).find(both)?;
    let [one, other] = set else { return None };
    let lists = |brick: &BrickStatus| format!("{} lists {}", brick.node, brick.pending.unwrap_or(0));
    Some(format!(
        "each replica of volume {name} has changes that the other lacks ({}, {}); files that changed on both are in \
         split-brain",
        lists(one),
        lists(other)
    ))
}

fn disconnected(peer: &PeerStatus) -> &str {
    if peer.connected { &peer.state } else { "disconnected" }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = include_str!("../../../specs/article.yaml");

    fn mutual_staleness_of(file: &str, pending: &[Option<u64>]) -> Option<String> {
        let spec = crate::spec::from_bytes("t.yaml", file.into()).spec.unwrap();
        let (name, volume) = spec.volumes.first_key_value().unwrap();
        let bricks = volume.bricks.iter().zip(pending).map(|(brick, pending)| BrickStatus {
            volume: name.clone(),
            node: brick.node.clone(),
            path: brick.path.clone(),
            online: Some(true),
            pid: None,
            pending: *pending,
            free: None,
            size: None,
        });
        let bricks: Vec<BrickStatus> = bricks.collect();
        mutual_staleness(name, volume, &bricks.iter().collect::<Vec<_>>())
    }

    #[test]
    fn two_replicas_that_each_lack_something_are_reported_and_one_stale_replica_is_not() {
        let message = mutual_staleness_of(FILE, &[Some(3), Some(983)]).unwrap();
        assert!(message.contains("node01 lists 3, node02 lists 983"), "{message}");
        for healthy in [[Some(3), Some(0)], [Some(0), Some(983)], [Some(3), None]] {
            assert_eq!(mutual_staleness_of(FILE, &healthy), None);
        }
        // With three replicas, the two that are up to date list the same entries.
        let three = FILE.replace("\nnodes:\n", "\nnodes:\n  node03: {id: 3}\n").replace("replica: 2", "replica: 3");
        let three = three.replace("brick]", "brick, node03:/glvol00/brick]");
        assert_eq!(mutual_staleness_of(&three, &[Some(5), Some(5), Some(0)]), None);
    }
}
