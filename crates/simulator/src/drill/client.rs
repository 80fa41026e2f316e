//! The client of a drill. Its writes are lost if the service goes on with a replica that lacks them, or if PostgreSQL
//! crashes with `synchronous_commit = off`.

use std::collections::BTreeSet;

use super::state::{DrillData, INTERVAL_MS, UNIT_FILE, UNTIL_FILE, WriteRange};
use crate::gluster::client::{brick_answers, client_timeout, has_quorum};
use crate::gluster::state::{BrickRef, Volume};
use crate::host::disk::ActiveMount;
use crate::lockstep::client::{acknowledging_bricks, client_access};
use crate::world::node::{Node, Power};
use crate::{NodeName, World};

/// The writes within the default `wal_writer_delay`.
const UNFLUSHED: u64 = 200 / INTERVAL_MS;

/// Makes the writes since the time `before`.
pub(crate) fn run(world: &mut World, before: u64) {
    let Some(mut data) = world.drill.take() else { return };
    lose_unflushed(world, &mut data);
    let (first, last) = (before / INTERVAL_MS + 1, world.clock_ms / INTERVAL_MS);
    let writer = world.nodes.keys().find_map(|at| Some((at.clone(), reached_bricks(world, at, &data)?)));
    if let Some((by, (volume, bricks))) = writer.filter(|_| first <= last) {
        let on: BTreeSet<NodeName> = bricks.iter().filter_map(|brick| world.node_with(&brick.uuid)).cloned().collect();
        let is_healed =
            bricks.iter().filter_map(|it| world.brick(&it.uuid, &it.path)).all(|(_, it)| it.blames.is_empty());
        for earlier in &mut data.writes {
            if earlier.on.is_disjoint(&on) {
                earlier.on.clear();
            } else if is_healed {
                earlier.on.extend(on.iter().cloned());
            }
        }
        if is_healed && bricks.len() < volume.bricks.len() {
            world.write_to_bricks(&volume, &bricks, 1);
        }
        data.unflushed = if commits_early(&world.nodes[&by], &data) { UNFLUSHED } else { 0 };
        match data.writes.last_mut() {
            Some(range) if range.by == by && range.on == on && range.last + 1 == first => range.last = last,
            _ => data.writes.push(WriteRange { by, first, last, on }),
        }
    }
    world.drill = Some(data);
}

pub(super) fn has_service(node: &Node, data: &DrillData) -> bool {
    node.mounts.contains_key(&data.mount) && data.resource.as_ref().is_none_or(|id| node.resources.contains_key(id))
}

fn commits_early(node: &Node, data: &DrillData) -> bool {
    let server = data.resource.as_ref().and_then(|id| node.resources.get(id));
    server.is_some_and(|it| it.config.lines().any(|line| line.replace([' ', '\''], "") == "synchronous_commit=off"))
}

fn lose_unflushed(world: &World, data: &mut DrillData) {
    let (Some(id), Some(range)) = (&data.resource, data.writes.last_mut()) else { return };
    let node = &world.nodes[&range.by];
    if data.unflushed == 0 || node.resources.contains_key(id) {
        return;
    }
    let first = range.first.max(range.last + 1 - std::mem::take(&mut data.unflushed));
    let stop = format!("Result of stop operation for {id} ");
    if !node.journal.events.iter().any(|(at, _, text)| *at >= range.last * INTERVAL_MS && text.starts_with(&stop)) {
        let lost = WriteRange { first, on: BTreeSet::new(), ..range.clone() };
        range.last = first - 1;
        data.writes.retain(|range| range.first <= range.last);
        data.writes.push(lost);
    }
}

/// The bricks that get a write of the client on `at`, if it is acknowledged now.
fn reached_bricks(world: &World, at: &NodeName, data: &DrillData) -> Option<(Volume, Vec<BrickRef>)> {
    let node = &world.nodes[at];
    let until: u64 = node.files.get(UNTIL_FILE)?.text.parse().ok()?;
    if !has_service(node, data) || !node.files.contains_key(UNIT_FILE) || until <= world.clock_ms {
        return None;
    }
    let mount = &node.mounts[node.mount_of(&crate::image::on_volume(node, &data.mount))];
    let volume = node.volume(mount.source.rsplit_once(":/")?.1)?;
    let bricks = match client_access(world, at, &volume.name) {
        Some(_) => acknowledging_bricks(world, at, &volume.name)?,
        None if !has_quorum(world, at, volume) || waits(world, at, volume, mount) => return None,
        None => volume.bricks.iter().filter(|it| brick_answers(world, at, &it.uuid, &it.path)).cloned().collect(),
    };
    Some((volume.clone(), bricks))
}

/// Without lockstep, a client waits for a brick that has become silent since the mount, until its timeout.
fn waits(world: &World, at: &NodeName, volume: &Volume, mount: &ActiveMount) -> bool {
    let mounts = world.nodes[at].resources.values().filter(|it| it.parameters.get("device") == Some(&mount.source));
    let mounted_ms = mounts.map(|resource| resource.since_ms).max().unwrap_or(0);
    let silent_since = |node: &NodeName| match world.nodes[node].power {
        Power::Off { since_ms, .. } => Some(since_ms),
        Power::On => world.cut_between(at, node).map(|cut| cut.since_ms),
    };
    let mut silent = volume.bricks.iter().filter_map(|brick| silent_since(world.node_with(&brick.uuid)?));
    silent.any(|since| mounted_ms < since && world.clock_ms < since + 1000 * client_timeout(world, &volume.name, mount))
}
