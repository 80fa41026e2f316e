//! Replaces each volume of the spec that still has old bricks by the volume as it is now.

use std::borrow::Cow;

use super::route::{self, is_same};
use crate::desired::migration::{BrickOperation, BrickSetLayout, Migration};
use crate::desired::{Brick, Node, Spec, Volume, volume_shape};
use crate::features::lockstep::state::has_options;
use crate::model::{AbsPath, NodeName, Request, VolumeName, canonical_host};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::tools::disks::{self, BrickDir};
use crate::tools::gluster::{BrickInfo, VolumeInfo};

/// Changes `spec`, which is that of `cx` with the objects that it omits.
pub(crate) fn apply(cx: &PlanContext<'_>, spec: &mut Cow<'_, Spec>) {
    // `node replace` moves the bricks of its node by itself.
    if matches!(cx.intent.request, Some(Request::Replace(_))) {
        return;
    }
    let may_retire = !cx.spec.absent.nodes.is_empty() && cx.intent.request.is_none();
    for (name, desired) in cx.spec.present_volumes().filter(|(_, it)| may_retire || !it.absent_bricks.is_empty()) {
        let Some(volume) = staged(cx, name, desired) else { continue };
        let retired = volume.migration.iter().flat_map(|migration| &migration.retired);
        if may_retire || retired.clone().next().is_none() {
            retired.for_each(|node| restore(spec.to_mut(), node));
            spec.to_mut().volumes.insert(name.clone(), volume);
        }
    }
}

/// `None` if the volume has no old brick, or one whose removal the spec does not ask for.
fn staged(cx: &PlanContext<'_>, name: &VolumeName, desired: &Volume) -> Option<Volume> {
    // This must be read before the pending heals. Otherwise, a heal that began in between would look finished.
    for brick in desired.bricks.iter().filter(|_| desired.disperse.is_some()) {
        cx.prefetch(&brick.node, &disks::coded_version(&brick.path));
    }
    let gluster = GlusterState::observed(cx);
    let there = gluster.volume(name)?;
    let bricks = there.bricks.iter().map(|brick| in_spec(cx.spec, &gluster, desired, brick)).collect::<Option<_>>()?;
    let now = BrickSetLayout { shape: volume_shape::of_existing(there), bricks };
    let old: Vec<&Brick> = now.bricks.iter().filter(|brick| !desired.bricks.contains(brick)).collect();
    if old.is_empty() {
        return None;
    }
    let lost: Vec<Brick> = old.iter().copied().filter(|brick| is_lost(cx, there, brick)).cloned().collect();
    let retired = old.iter().map(|brick| &brick.node).filter(|node| cx.spec.absent.nodes.contains(*node)).cloned();
    let route = route::find(&now, &BrickSetLayout { shape: desired.shape(), bricks: desired.bricks.clone() }, &lost);
    let next = route.as_deref().ok().and_then(<[_]>::first).filter(|_| cx.intent.request.is_none());
    let BrickSetLayout { shape, bricks } =
        if let Some(BrickOperation::Grow(grown)) = next { grown } else { &now }.clone();
    let incoming = desired.bricks.iter().filter(|brick| next.is_some() && !bricks.contains(brick)).cloned().collect();
    let mut volume = Volume {
        replica: Some(shape.replica).filter(|count| *count > 1),
        arbiter: Some(shape.arbiter).filter(|count| *count > 0),
        disperse: Some(shape.disperse).filter(|count| *count > 0),
        redundancy: Some(shape.redundancy).filter(|count| *count > 0),
        bricks,
        ..desired.clone()
    };
    // The record of the protocol is about these very bricks, so a volume leaves lockstep before they change.
    let can_leave = next.is_some() && lost.is_empty() && now.bricks.iter().all(|brick| cx.answers(&brick.node));
    set_lockstep(&mut volume, has_options(&gluster, name.as_str()) && !can_leave);
    volume.migration = Some(Box::new(Migration { route, incoming, lost, retired: retired.collect() }));
    Some(volume)
}

fn set_lockstep(volume: &mut Volume, is_on: bool) {
    (volume.lockstep, volume.lockstep_by_default) = (None, is_on);
}

/// The entry of the spec that keeps or removes an existing brick. A node with `state: absent` removes all of its own.
fn in_spec(spec: &Spec, gluster: &GlusterState, desired: &Volume, brick: &BrickInfo) -> Option<Brick> {
    let host = canonical_host(&brick.host);
    let is_host = |node: &&NodeName| spec.absent.node(node).names(node).iter().any(|it| canonical_host(it) == host);
    let retired = spec.absent.nodes.iter().find(is_host);
    let node = gluster.node_of(brick).or(retired)?.clone();
    let plain = Brick { node, path: AbsPath::new(&brick.path).ok()?, device: None, filesystem: None };
    let listed = desired.bricks.iter().chain(&desired.absent_bricks).find(|listed| is_same(listed, &plain));
    listed.cloned().or_else(|| (retired == Some(&plain.node)).then_some(plain))
}

/// A node that does not answer may only be rebooting. Its brick is lost once the spec retires the node.
fn is_lost(cx: &PlanContext<'_>, there: &VolumeInfo, brick: &Brick) -> bool {
    let seen = cx.query(&brick.node, &disks::bricks([&brick.path]));
    let is_other = |dir: &BrickDir| dir.volume_id.as_ref() != Some(&there.id);
    (seen.is_absent() && cx.spec.absent.nodes.contains(&brick.node))
        || seen.known().and_then(|dirs| dirs.get(brick.path.as_str())).is_some_and(is_other)
}

/// A node is retired only once it has no bricks. Its ID does not matter, because no step for Corosync runs until then.
fn restore(spec: &mut Spec, node: &NodeName) {
    let id = spec.nodes.values().filter_map(|other| other.id).max().map(|id| id.saturating_add(1));
    let entry = Node { id, ..spec.absent.node(node) };
    spec.nodes.entry(node.clone()).or_insert(entry);
    spec.absent.nodes.remove(node);
}
