//! Detects bricks that are full, do not answer, are empty or still have to heal, for plans and `status`.

use std::collections::BTreeSet;

use super::PlanContext;
use super::gluster::GlusterState;
use crate::desired::{Brick, Volume};
use crate::model::{NodeName, VolumeName, human_size};
use crate::tools::disks::{BrickDir, PathKind};
use crate::tools::node::network;
use crate::tools::{disks, gluster};

/// A brick refuses writes once less than 1/`FULL` of its space is free (`storage.reserve`, 1 % by default).
const FULL: u64 = 100;
/// `status` warns once less than 1/`NEARLY_FULL` of a brick's space is free.
const NEARLY_FULL: u64 = 10;
/// The largest heal backlog for which split-brain entries are queried. The query is slow with more entries.
const FEW_ENTRIES: u64 = 100;
/// The same limit before a change of the replicas, which is worth a slower plan.
const MANY_ENTRIES: u64 = 1000;

/// The message that a brick has no space left for writes.
pub(crate) fn full_message(node: &NodeName, path: &str, dir: &BrickDir) -> Option<String> {
    let free = human_size(dir.free_kib * 1024);
    (dir.free_kib < dir.size_kib / FULL).then(|| format!("brick {node}:{path} is full ({free} free)"))
}

/// The message that a brick has little space left. An image has reserved all that it needs.
pub(crate) fn nearly_full_message(node: &NodeName, path: &str, dir: &BrickDir) -> Option<String> {
    let [free, size] = [dir.free_kib, dir.size_kib].map(|kib| human_size(kib * 1024));
    let is_low = (dir.size_kib / FULL..dir.size_kib / NEARLY_FULL).contains(&dir.free_kib);
    (is_low && !dir.has_image).then(|| format!("brick {node}:{path} is nearly full ({free} of {size} free)"))
}

/// Whether the process of a brick runs but does not answer. That shows only after a client has tried to connect again.
pub(crate) fn is_unresponsive(cx: &PlanContext<'_>, node: &NodeName, dir: &BrickDir) -> bool {
    let is_it = |silent: &BTreeSet<u32>| dir.process.is_some_and(|process| silent.contains(&process));
    cx.query(node, &network::unresponsive()).known().is_some_and(is_it)
}

/// Whether the directory is missing or empty, and was never a brick.
pub(crate) fn is_blank(dir: &BrickDir) -> bool {
    let empty = dir.kind == PathKind::Absent || (dir.kind == PathKind::Dir && dir.empty);
    empty && dir.volume_id.is_none()
}

/// Whether the directory of `brick` is to be filled from the other replicas, because its node is a new machine.
pub(crate) fn needs_filling(cx: &PlanContext<'_>, gluster: &GlusterState, brick: &Brick) -> bool {
    let dir = gluster.brick_dir(&brick.node, brick.path.as_str());
    cx.is_replaced(&brick.node) && dir.is_some_and(is_blank)
}

/// Whether a replaced brick of a dispersed volume still needs a heal that the other bricks may not report yet. Their
/// heal counts stay at zero for some seconds after the new brick starts.
pub(crate) fn awaits_heal_list(cx: &PlanContext<'_>, gluster: &GlusterState, name: &VolumeName, brick: &Brick) -> bool {
    let coded = cx.spec.volumes.get(name).filter(|volume| volume.disperse.is_some());
    let may_be_new = |volume: &&Volume| {
        cx.is_replaced(&brick.node) || !volume.absent_bricks.is_empty() || volume.migration.is_some()
    };
    let Some(volume) = coded.filter(may_be_new).filter(|_| gluster.has_brick(name, brick)) else {
        return false;
    };
    let set = volume.bricks.chunks(volume.set_size()).find(|set| set.contains(brick)).unwrap_or_default();
    let has_files = |one: &Brick| cx.query(&one.node, &disks::coded_version(&one.path)).known().copied();
    // All queries first, so that they need one round trip.
    let all: Vec<_> = set.iter().map(|one| (one == brick, has_files(one))).collect();
    !all.contains(&(true, Some(true))) && all.iter().any(|(own, has)| !own && *has != Some(false))
}

/// How many of the `pending` entries to heal are in split-brain: each replica has changes that the other lacks, and no
/// heal resolves that.
pub(crate) fn split_brain_entries(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    name: &VolumeName,
    pending: u64,
) -> Option<u64> {
    if pending == 0 {
        return Some(0);
    }
    let node = gluster.pool.connected.first().filter(|_| pending <= FEW_ENTRIES)?;
    Some(cx.query(node, &gluster::heal(name.as_str())).known()?.split_brain)
}

/// Whether a brick lists so many entries to heal that no plan should look at each of them.
pub(crate) fn has_large_backlog(gluster: &GlusterState, name: &VolumeName) -> bool {
    let bricks = gluster.volume(name).into_iter().flat_map(|there| &there.bricks);
    let mut counts = bricks.filter_map(|brick| gluster.brick_dir(gluster.node_of(brick)?, &brick.path)?.pending);
    counts.any(|pending| pending > MANY_ENTRIES)
}

/// The message about `entries` in split-brain, if there are any.
pub(crate) fn split_brain_message(name: &VolumeName, entries: Option<u64>) -> Option<String> {
    let entries = entries.filter(|entries| *entries > 0)?;
    Some(format!("{entries} entries of volume {name} are in split-brain"))
}
