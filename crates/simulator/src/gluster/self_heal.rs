//! Simulates self-heal, and the full crawl of a new brick.

use super::bricks::{heals_now, on_brick};
use super::state::{BrickRef, Volume};
use crate::host::disk::Directory;
use crate::host::logs;
use crate::image;
use crate::{World, lockstep};

/// How many entries a self-heal daemon heals in a second. Measured with small files: 40 to 80.
const HEALED_PER_SECOND: u64 = 50;

/// Runs the crawls and heals of the time from `before` to `now`.
pub(crate) fn run_self_heal(world: &mut World, before: u64, now: u64) {
    if !any_directory(world, |directory| directory.crawl_ms.is_some() || !directory.blames.is_empty()) {
        return;
    }
    start_full_crawls(world);
    let healed = now * HEALED_PER_SECOND / 1000 - before * HEALED_PER_SECOND / 1000;
    if healed > 0 {
        heal(world, healed);
    }
}

/// Starts the full self-heal crawl of each new brick for which it is due.
fn start_full_crawls(world: &mut World) {
    if !any_directory(world, |directory| directory.crawl_ms.is_some()) {
        return;
    }
    let now = world.clock_ms;
    for volume in known_volumes(world) {
        for set in volume.bricks.chunks(volume.set_size()) {
            for brick in set {
                let crawl_ms = world.brick(&brick.uuid, &brick.path).and_then(|(_, directory)| directory.crawl_ms);
                if crawl_ms.is_some_and(|crawl_ms| crawl_ms <= now) {
                    mark_all_pending(world, set, brick);
                }
            }
        }
    }
}

/// Marks all files on the other bricks of the replica set as pending heals for the `new` brick.
fn mark_all_pending(world: &mut World, set: &[BrickRef], new: &BrickRef) {
    let Some(key) = world.brick_key(&new.uuid, &new.path) else { return };
    for brick in set.iter().filter(|brick| *brick != new) {
        on_brick(world, brick, |directory| {
            if directory.files > 0 {
                directory.blames.insert(key.clone(), directory.files + 1);
            }
        });
    }
    on_brick(world, new, |directory| directory.crawl_ms = None);
}

/// Heals up to `entries` from each brick to each other brick of its set, if both are up.
fn heal(world: &mut World, entries: u64) {
    if !any_directory(world, |directory| !directory.blames.is_empty()) {
        return;
    }
    for volume in known_volumes(world).into_iter().filter(Volume::started) {
        let left_behind = world.left_behind.get(&volume.name).copied().unwrap_or_default();
        for set in volume.bricks.chunks(volume.set_size()) {
            for source in set {
                if !volume.has_self_heal_daemon() && !lockstep::daemon::heals_from(world, &volume, source) {
                    continue;
                }
                for target in set.iter().filter(|target| *target != source) {
                    heal_pair(world, &volume, (source, target), entries, left_behind);
                }
            }
        }
    }
}

fn heal_pair(
    world: &mut World,
    volume: &Volume,
    (source, target): (&BrickRef, &BrickRef),
    entries: u64,
    left_behind: u64,
) {
    let Some((files, pending)) = heals_now(world, source, target) else { return };
    let Some(key) = world.brick_key(&target.uuid, &target.path) else { return };
    let remaining = pending.saturating_sub(entries).max(left_behind.min(pending));
    if let Some(healer) = world.node_with(&source.uuid).cloned().filter(|_| remaining < pending) {
        logs::log_heal(world, &healer, &volume.name, pending - remaining);
    }
    on_brick(world, source, |directory| {
        if remaining == 0 {
            directory.blames.remove(&key);
        } else {
            directory.blames.insert(key.clone(), remaining);
        }
    });
    if remaining == 0 {
        let databases = world.brick(&source.uuid, &source.path).map(|(_, directory)| directory.databases.clone());
        image::heal(world, source, target);
        on_brick(world, target, |directory| {
            // The lockstep daemon has cleared the marks of the target, so its own changes are lost.
            directory.files = if volume.has_self_heal_daemon() { directory.files.max(files) } else { files };
            directory.databases.extend(databases.unwrap_or_default());
        });
    }
}

/// Whether any node has a directory that `matches`. This is much faster than visiting the bricks of all volumes.
fn any_directory(world: &World, matches: fn(&Directory) -> bool) -> bool {
    let filesystems = world.nodes.values().flat_map(|node| node.devices.values().flatten().chain([&node.root]));
    filesystems.flat_map(|filesystem| filesystem.directories.values()).any(matches)
}

/// The newest configuration of every volume.
fn known_volumes(world: &World) -> Vec<Volume> {
    let mut found: Vec<&Volume> = Vec::new();
    for volume in world.nodes.values().flat_map(|node| &node.glusterd.volumes) {
        match found.iter_mut().find(|known| known.name == volume.name) {
            Some(known) if known.version >= volume.version => {}
            Some(known) => *known = volume,
            None => found.push(volume),
        }
    }
    found.into_iter().cloned().collect()
}
