//! Simulates the tasks that move files between sets: `rebalance` and `remove-brick ... start`.
//!
//! The files move all at once, when a command first finds that the time of the task is over.

use super::staging;
use super::transaction;
use super::xml::Xml;
use crate::gluster::bricks::on_brick;
use crate::gluster::state::{BrickRef, MoveTask, Volume};
use crate::{NodeName, World};

/// Measured with small files: 30 to 60 in a second.
const MS_PER_FILE: u64 = 20;

fn files(world: &World, set: &[BrickRef]) -> u64 {
    set.iter().filter_map(|brick| Some(world.brick(&brick.uuid, &brick.path)?.1.files)).max().unwrap_or(0)
}

/// Starts a task that empties the bricks `leaving`, or that balances all sets if there are none. Returns its ID.
pub(super) fn start(world: &mut World, members: &[NodeName], volume: &Volume, leaving: Vec<BrickRef>) -> String {
    let all: u64 = volume.bricks.chunks(volume.set_size()).map(|set| files(world, set)).sum();
    let task = MoveTask { id: world.uuid(), leaving, ends_ms: world.clock_ms + 1000 + all * MS_PER_FILE, result: None };
    transaction::commit(world, members, &volume.name, |copy| (copy.rebalance, copy.task) = (None, Some(task.clone())));
    task.id
}

/// The task of the volume, which is completed now if its time is over and all bricks are up.
pub(super) fn current(world: &mut World, members: &[NodeName], volume: &Volume) -> Option<MoveTask> {
    let mut task = volume.task.clone()?;
    let are_up = volume.bricks.iter().all(|brick| world.brick_is_up(&brick.uuid, &brick.path));
    if task.result.is_none() && task.ends_ms <= world.clock_ms && are_up {
        task.result = Some(move_files(world, volume, &task.leaving));
        for member in members {
            let copies = &mut world.node_mut(member).glusterd.volumes;
            copies.iter_mut().filter(|copy| copy.name == volume.name).for_each(|copy| copy.task = Some(task.clone()));
        }
    }
    Some(task)
}

/// Returns how many files have moved, and how many were skipped.
fn move_files(world: &mut World, volume: &Volume, leaving: &[BrickRef]) -> (u64, u64) {
    let (old, kept): (Vec<_>, Vec<_>) =
        volume.bricks.chunks(volume.set_size()).partition(|set| leaving.contains(&set[0]));
    let busy = world.busy_files.get(&volume.name).copied().unwrap_or(0);
    let skipped = old.first().map_or(0, |set| files(world, set).min(busy));
    let total = old.iter().chain(&kept).map(|set| files(world, set)).sum::<u64>() - skipped;
    let sets = kept.len() as u64;
    let shares = (0..).zip(kept).map(|(index, set)| (set, total / sets + u64::from(index < total % sets)));
    let rests = (0..).zip(old).map(|(index, set)| (set, if index == 0 { skipped } else { 0 }));
    let (mut moved, mut databases) = (0, std::collections::BTreeMap::new());
    for brick in leaving {
        on_brick(world, brick, |directory| databases.append(&mut directory.databases));
    }
    for (set, count) in shares.chain(rests) {
        moved += files(world, set).saturating_sub(count);
        for brick in set {
            on_brick(world, brick, |directory| {
                directory.files = count;
                if !leaving.contains(brick) {
                    directory.databases.extend(databases.clone());
                }
            });
        }
    }
    (moved, skipped)
}

/// The state of a task on one node: its number and its name.
pub(super) type Phase = (u8, &'static str);

pub(super) fn phase(task: &MoveTask) -> Phase {
    if task.result.is_some() { (3, "completed") } else { (1, "in progress") }
}

/// Prints the progress on the `members` that have one of `bricks`. The first one reports all files.
pub(super) fn progress(
    xml: &mut Xml,
    (world, at): (&World, &NodeName),
    (members, bricks): (&[NodeName], &[BrickRef]),
    (phase, counts): (Phase, (u64, u64)),
) {
    let figures = |xml: &mut Xml, (moved, failed)| {
        for (name, count) in [("files", moved), ("size", 0), ("lookups", 0), ("failures", failed), ("skipped", 0)] {
            xml.leaf(name, count);
        }
        xml.leaf("status", phase.0);
        xml.leaf("statusStr", phase.1);
        xml.leaf("runtime", "0.00");
    };
    xml.leaf("nodeCount", members.len());
    let uuid = |member: &NodeName| &world.nodes[member].glusterd.uuid;
    let with_bricks = members.iter().filter(|member| bricks.iter().any(|brick| brick.uuid == *uuid(member)));
    for (index, member) in with_bricks.enumerate() {
        xml.element("node", |xml| {
            xml.leaf(
                "nodeName",
                if member == at { "localhost".to_owned() } else { staging::shown_name(world, at, member) },
            );
            xml.leaf("id", uuid(member));
            figures(xml, if index == 0 { counts } else { (0, 0) });
        });
    }
    xml.element("aggregate", |xml| figures(xml, counts));
}
