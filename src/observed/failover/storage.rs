//! Whether the volumes of a service are complete and writable without the node that runs it.

use super::takeover::{Gaps, Takeover};
use crate::desired::roles::Lockstep;
use crate::desired::{Brick, HealGate, Volume};
use crate::model::VolumeName;
use crate::observed::gates::has_rule;
use crate::observed::gluster::GlusterState;
use crate::observed::roles::LockstepState;
use crate::observed::{brick_health, system_disks, systemd_units};
use crate::tools::disks::filesystems;
use crate::tools::gluster::pool;
use crate::tools::heal_gate;

pub(super) fn check(takeover: &Takeover<'_>, gaps: &mut Gaps) {
    let Takeover { cx, pacemaker, name: service_name, service, to, .. } = *takeover;
    // Corosync exits if it cannot store the new membership, and a mount fails if it cannot open its log.
    if let Some(all) = gaps.need(&cx.query(to, &filesystems::query())) {
        gaps.in_cluster.extend(all.iter().filter_map(|disk| system_disks::read_only_message(to, disk)));
    }
    let gluster = GlusterState::observed(cx);
    for (name, volume) in service.volumes(cx.spec) {
        let gate = heal_gate::attribute(name.as_str());
        let is_gated = service.heal_gate == HealGate::Strict && has_rule(pacemaker, service_name, &gate);
        let is_closed = is_gated && !pacemaker.cib.is_open(to.as_str(), &gate);
        let gap = Lockstep.takeover_gap(takeover, name, volume, gaps);
        let gap = gap.or_else(|| brick_gap(takeover, &gluster, name, volume, gaps));
        gaps.in_cluster.extend(gap.or_else(|| is_closed.then(|| format!("volume {name} is not healed on {to}"))));
    }
}

fn brick_gap(
    takeover: &Takeover<'_>,
    gluster: &GlusterState,
    name: &VolumeName,
    volume: &Volume,
    gaps: &mut Gaps,
) -> Option<String> {
    let Takeover { cx, from, to, .. } = *takeover;
    // The node gets the volume's configuration from its own glusterd, which also shows the peers that it reaches.
    if gaps.need(&systemd_units::of_node(cx, to)).is_some_and(|units| !systemd_units::glusterd(units).active()) {
        return Some(format!("glusterd does not run on {to}"));
    }
    let (pool, nodes) = (cx.query(to, &pool()), gluster.pool.by_uuid());
    let lost_peers = gaps.need(&pool).into_iter().flat_map(|pool| &pool.peers).filter(|(_, peer)| !peer.connected);
    let unreachable: Vec<_> = lost_peers.filter_map(|(uuid, _)| nodes.get(uuid)).filter(|node| *node != to).collect();
    for node in [from, to] {
        gluster.brick_dirs.get(node).map(|dirs| gaps.need(dirs));
    }
    let dir = |brick: &Brick| gluster.brick_dir(&brick.node, brick.path.as_str());
    let serves = |brick: &&Brick| {
        dir(brick).is_some_and(|dir| {
            dir.process.is_some()
                && !unreachable.contains(&&brick.node)
                && !brick_health::is_unresponsive(cx, &brick.node, dir)
                && brick_health::full_message(&brick.node, brick.path.as_str(), dir).is_none()
        })
    };
    let needed = volume.client_quorum().unwrap_or(1);
    let bricks = gluster.bricks(name, volume);
    let lacks_bricks = |set: &[Brick]| set.iter().filter(|brick| brick.node != *from).filter(serves).count() < needed;
    if bricks.chunks(volume.set_size()).any(lacks_bricks) {
        return Some(format!("volume {name} has too few working bricks without {from}"));
    }
    let has_newer_data = |brick: &Brick| brick.node == *from && dir(brick).is_some_and(|dir| dir.pending > Some(0));
    bricks.iter().any(has_newer_data).then(|| format!("volume {name} has entries to heal from {from}"))
}
