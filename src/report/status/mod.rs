//! What `status` shows: the state of nodes, pool, volumes, mounts and services.

mod boot;
mod disks;
mod failover;
mod health;
mod pacemaker;
mod situation;

use std::collections::BTreeMap;

use super::roles::ReportRoles;
use crate::desired::roles::Lockstep;
use crate::desired::{Brick, ClusterState, MountState, Volume, VolumeState, volume_shape};
use crate::model::{
    BrickStatus, Fault, Health, Installed, MountStatus, NodeName, NodeStatus, Observed, PeerStatus, PoolView, Problem,
    Situation, Status, VolumeName, VolumePhase, VolumeStatus,
};
use crate::observed::gluster::GlusterState;
use crate::observed::omitted::OmittedObjects;
use crate::observed::systemd_units::{self, Units};
use crate::observed::{PlanContext, brick_health, reinstalled, resource_ids, stopped};
use crate::report::roles::LockstepReport;
use crate::tools::gluster::{self, PeerState, Pool};
use crate::tools::mount;

/// Builds the report for `bricklayer status` from the query results that planning has collected.
#[must_use]
pub fn status(cx: &PlanContext<'_>) -> Status {
    if cx.spec.state == ClusterState::Absent {
        let mut status = of_nodes(cx);
        (ReportRoles::get().removal)(cx, &mut status);
        status.situation = situation::of_other_nodes(cx, Fault::Removed.because(status.because.join("; ")));
        return status;
    }
    let OmittedObjects { mut findings, spec, other_cluster } = OmittedObjects::observed(cx);
    let mut status = match spec {
        Ok(spec) => of_complete_spec(&cx.with_spec(&spec)),
        Err(conflict) => {
            conflict.warn(&mut findings);
            of_complete_spec(&cx.with_spec(&resource_ids::deployed(cx)))
        }
    };
    status.omitted.splice(..0, findings.0);
    if let Some(other) = other_cluster {
        let text = format!("these nodes belong to cluster {other}");
        status.situation = situation::of_other_nodes(cx, Problem { is_doubt: true, ..text.clone().into() });
        (status.health, status.because) = (Health::Unknown, vec![text]);
    }
    status
}

fn of_nodes(cx: &PlanContext<'_>) -> Status {
    Status {
        cluster: cx.spec.cluster.clone(),
        health: Health::Healthy,
        situation: Situation::default(),
        because: Vec::new(),
        notices: Vec::new(),
        nodes: systemd_units::by_node(cx).into_iter().map(|(name, units)| node(cx, name, &units)).collect(),
        pool: Vec::new(),
        volumes: Vec::new(),
        bricks: Vec::new(),
        mounts: Vec::new(),
        manager: None,
        backups: Vec::new(),
        overview: crate::model::Overview::default(),
        certificates: Vec::new(),
        omitted: Vec::new(),
        separate_problems: Vec::new(),
        standing_risks: Vec::new(),
        reminders: Vec::new(),
        first_command: None,
    }
}

fn of_complete_spec(cx: &PlanContext<'_>) -> Status {
    let mut status = of_all_nodes(cx);
    let reinstalled = reinstalled::nodes(cx);
    if reinstalled.is_empty() {
        return status;
    }
    // All that such a node lacks has the same remedy, so the other problems are found as if it were off.
    let Status { health, situation, because, separate_problems, notices, reminders, backups, manager, .. } =
        of_all_nodes(&cx.without_reinstalled(reinstalled));
    if let (Some(shown), Some(manager)) = (&mut status.manager, manager) {
        shown.failover = manager.failover;
    }
    Status { health, situation, because, separate_problems, notices, reminders, backups, ..status }
}

fn of_all_nodes(cx: &PlanContext<'_>) -> Status {
    let gluster = GlusterState::observed(cx);
    let mut status = Status { mounts: mounts(cx), ..of_nodes(cx) };
    if !cx.spec.volumes.is_empty() {
        let by_uuid = gluster.pool.by_uuid();
        status.pool = cx.spec.nodes.keys().map(|name| pool(cx, &by_uuid, name)).collect();
    }
    for (name, desired) in &cx.spec.volumes {
        if desired.state != VolumeState::Absent {
            let bricks = brick_statuses(cx, &gluster, name, desired);
            status.volumes.push(volume_status(cx, &gluster, name, desired, &bricks));
            status.bricks.extend(bricks);
        }
    }
    health::add_reasons(cx, &gluster, &mut status);
    status
}

fn node(cx: &PlanContext<'_>, name: &NodeName, units: &Units) -> NodeStatus {
    let seen = cx.node_facts(name);
    let facts = seen.known();
    let version = |package: &str| facts.map(|facts| facts.packages.get(package).cloned());
    NodeStatus {
        name: name.clone(),
        // Only a node that answers can report that it is drained.
        reachable: facts.is_some() || cx.is_drained(name) == Some(true),
        drained: cx.is_drained(name),
        stopped: stopped::is_marked(cx, name),
        os: facts.map(|facts| facts.os.clone()),
        glusterfs: version(gluster::PACKAGE).map(|found| found.map_or(Installed::Missing, Installed::Version)),
        glusterd: units.known().map(|units| systemd_units::glusterd(units).active()),
    }
}

fn pool(cx: &PlanContext<'_>, by_uuid: &BTreeMap<String, NodeName>, node: &NodeName) -> PoolView {
    let named = |uuid: &String, names: &[String]| {
        let called = |name: &&NodeName| names.iter().any(|by| cx.spec.is_called(name, by));
        let known = by_uuid.get(uuid).or_else(|| cx.spec.nodes.keys().find(called));
        known.map_or_else(|| names.first().cloned().unwrap_or_else(|| uuid.clone()), ToString::to_string)
    };
    let peers = |pool: &Pool| {
        let peer = |(uuid, peer): (&String, &gluster::Peer)| PeerStatus {
            name: named(uuid, &peer.hostnames),
            state: match &peer.state {
                PeerState::InCluster => "Peer in Cluster".to_owned(),
                PeerState::Rejected => "Peer Rejected".to_owned(),
                PeerState::Underway(state) => state.clone(),
            },
            connected: peer.connected,
        };
        pool.peers.iter().map(peer).collect()
    };
    PoolView { node: node.clone(), peers: cx.query(node, &gluster::pool()).known().map(peers) }
}

/// The status of each brick of a volume, at its actual path even if the spec has another. While the volumes are
/// unknown, a directory without a volume ID is reported as unknown, because the brick may be elsewhere.
fn brick_statuses(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    volume: &VolumeName,
    desired: &Volume,
) -> Vec<BrickStatus> {
    let brick = |brick: &Brick| {
        let dir = gluster.brick_dir(&brick.node, brick.path.as_str());
        let served = dir.filter(|dir| gluster.volumes.known().is_some() || dir.volume_id.is_some());
        let filesystem = dir.filter(|dir| dir.size_kib > 0);
        BrickStatus {
            volume: volume.clone(),
            node: brick.node.clone(),
            path: brick.path.clone(),
            online: served.map(|dir| dir.process.is_some() && !brick_health::is_unresponsive(cx, &brick.node, dir)),
            pid: served.and_then(|dir| dir.process),
            pending: served.and_then(|dir| dir.pending),
            free: filesystem.map(|dir| dir.free_kib * 1024),
            size: filesystem.map(|dir| dir.size_kib * 1024),
        }
    };
    gluster.bricks(volume, desired).iter().map(brick).collect()
}

fn volume_status(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    name: &VolumeName,
    desired: &Volume,
    bricks: &[BrickStatus],
) -> VolumeStatus {
    let there = match &gluster.volumes {
        Observed::Known(all) => Some(all.get(name.as_str())),
        Observed::Pending(_) | Observed::Unknown(_) => None,
    };
    let state = there.map(|there| match there {
        None => VolumePhase::Missing,
        Some(volume) if volume.started => VolumePhase::Started,
        Some(_) => VolumePhase::Stopped,
    });
    let counts: Vec<Option<u64>> = bricks.iter().map(|brick| brick.pending).collect();
    // If one count is missing, the sum is unknown: other bricks list what is stale on a brick.
    let heal_pending =
        counts.iter().all(Option::is_some).then(|| volume_shape::entries_to_heal(desired.shape(), &counts));
    // A plan sends this query under the same condition: the answer takes long while a brick is down.
    let all_online = bricks.iter().all(|brick| brick.online == Some(true));
    let checked = heal_pending.filter(|pending| *pending == 0 || all_online);
    VolumeStatus {
        name: name.clone(),
        shape: match there.flatten() {
            Some(there) => volume_shape::describe(volume_shape::of_existing(there), there.bricks.len()),
            None => volume_shape::describe(desired.shape(), desired.bricks.len()),
        },
        state,
        heal_pending,
        split_brain: checked.and_then(|pending| brick_health::split_brain_entries(cx, gluster, name, pending)),
        lockstep: Lockstep.replicas(cx, name, desired),
        verification: None,
        image: None,
    }
}

fn mounts(cx: &PlanContext<'_>) -> Vec<MountStatus> {
    let mut found = Vec::new();
    for (name, mount) in cx.spec.mounts.iter().filter(|(_, mount)| mount.state == MountState::Mounted) {
        if cx.spec.is_managed(name) {
            continue;
        }
        for node in mount.on(cx.spec) {
            let mounted = cx.query(node, &mount::gluster_mounts());
            let mounted =
                mounted.known().map(|mounts: &BTreeMap<String, String>| mounts.contains_key(mount.path.as_str()));
            found.push(MountStatus {
                name: name.clone(),
                volume: mount.volume.clone(),
                path: mount.path.clone(),
                node: node.clone(),
                mounted,
            });
        }
    }
    found
}

#[cfg(test)]
mod tests;
