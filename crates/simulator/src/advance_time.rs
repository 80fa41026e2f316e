//! Advances the simulated time, and with it self-heals, boots, restarts and the synchronization of glusterds.

use super::disk_state::Directory;
use super::node_state::{Active, BrickRef, Power, STARTED, Volume};
use super::world::{PeerConnection, World};
use super::{glusterd_start_guard, outage_logs, systemd};
use crate::{NodeName, cluster};

/// How many entries a self-heal daemon heals in a second. Measured with small files: 40 to 80.
const HEALED_PER_SECOND: u64 = 50;

/// The longest step in which time advances. The order of events within a step is not simulated.
const STEP_MS: u64 = 500;

impl World {
    pub fn advance(&mut self, ms: u64) {
        let end = self.clock_ms + ms;
        while self.clock_ms < end {
            step(self, (end - self.clock_ms).min(STEP_MS));
        }
    }

    /// Advances the simulated clock by the run time of all programs since the last call.
    pub fn catch_up(&mut self) {
        let owed_ms = std::mem::take(&mut self.owed_ms);
        self.advance(owed_ms);
    }
}

fn step(world: &mut World, ms: u64) {
    let before = world.clock_ms;
    world.clock_ms += ms;
    let now = world.clock_ms;
    world.locks.retain(|_, until| *until > now);
    world.cuts.retain(|cut| cut.until_ms.is_none_or(|until| until > now));
    boot_and_restart(world);
    let mut asked = std::mem::take(&mut world.asked);
    asked.retain(|(from, to)| !world.reaches(from, to));
    world.asked = asked;
    glusterd_start_guard::retry_guards(world);
    sync_glusterds(world);
    cluster::run_cluster(world);
    if !any_directory(world, |directory| directory.crawl_ms.is_some() || !directory.blames.is_empty()) {
        return;
    }
    start_full_crawls(world);
    let healed = now * HEALED_PER_SECOND / 1000 - before * HEALED_PER_SECOND / 1000;
    if healed > 0 {
        heal(world, healed);
    }
}

/// Boots nodes and restarts services that are due.
fn boot_and_restart(world: &mut World) {
    let now = world.clock_ms;
    let boots_now = |power: Power| matches!(power, Power::Off { back_ms: Some(at), .. } if at <= now);
    let restarts_now = |active: Active| matches!(active, Active::Restarting { at_ms } if at_ms <= now);
    let booting: Vec<NodeName> =
        world.nodes.iter().filter(|(_, node)| boots_now(node.power)).map(|(name, _)| name.clone()).collect();
    for node in booting {
        world.boot(&node);
    }
    let restarting: Vec<(NodeName, String)> = world
        .nodes
        .iter()
        .flat_map(|(name, node)| node.units.iter().map(move |(unit, state)| (name, unit, state)))
        .filter(|(_, _, state)| restarts_now(state.active))
        .map(|(name, unit, _)| (name.clone(), unit.clone()))
        .collect();
    for (node, unit) in restarting {
        if unit == super::glusterd_start_guard::UNIT && glusterd_start_guard::guard_delays_restart(world, &node) {
            continue;
        }
        // If it fails, the state of the unit shows that.
        let _ = systemd::start_unit(world, &node, &unit);
    }
}

/// Each glusterd adopts newer volume configurations from its connected peers.
fn sync_glusterds(world: &mut World) {
    let mut configurations = world.nodes.values().map(|node| {
        let volumes = node.glusterd.volumes.iter();
        volumes.map(|volume| (&volume.name, volume.version))
    });
    if configurations.next().is_none_or(|first| configurations.all(|other| other.eq(first.clone()))) {
        return;
    }
    let names: Vec<NodeName> = world.nodes.keys().cloned().collect();
    for reader in &names {
        if !world.nodes[reader].serves() {
            continue;
        }
        for volume in newer_volumes(world, reader) {
            let glusterd = &mut world.node_mut(reader).glusterd;
            if glusterd.volumes.iter().all(|known| known.name != volume.name) {
                let own_bricks = volume.bricks.iter().filter(|brick| brick.uuid == glusterd.uuid);
                glusterd.bricks_from_peers.extend(own_bricks.map(|brick| brick.path.clone()));
            }
            glusterd.store_volume(volume);
            start_bricks(world, reader);
        }
    }
}

/// The newest configuration of each volume that is newer on a connected peer than on `reader`.
fn newer_volumes(world: &World, reader: &NodeName) -> Vec<Volume> {
    let mut newer: Vec<Volume> = Vec::new();
    for (name, peer, connection) in world.members(reader) {
        if connection != PeerConnection::Connected || peer.rejected || peer.settles_ms > world.clock_ms {
            continue;
        }
        for volume in &world.nodes[&name].glusterd.volumes {
            let known = world.nodes[reader].volume(&volume.name).map(|known| known.version);
            let found = newer.iter().find(|found| found.name == volume.name).map(|found| found.version);
            if known.max(found).is_none_or(|version| version < volume.version) {
                newer.retain(|found| found.name != volume.name);
                // glusterd reads a peer's configuration into a new table, which reverses the order of the options.
                let options = volume.options.iter().rev().cloned().collect();
                newer.push(Volume { options, ..volume.clone() });
            }
        }
    }
    newer
}

/// Starts all brick processes of a node that should run but do not.
pub fn start_bricks(world: &mut World, name: &NodeName) {
    let node = &world.nodes[name];
    let uuid = &node.glusterd.uuid;
    let started = node.glusterd.volumes.iter().filter(|volume| volume.status == STARTED);
    let own_bricks: Vec<(String, String)> = started
        .flat_map(|volume| volume.bricks.iter().map(move |brick| (volume, brick)))
        .filter(|(_, brick)| brick.uuid == *uuid)
        .map(|(volume, brick)| (volume.id.clone(), brick.path.clone()))
        .collect();
    for (volume, path) in own_bricks {
        start_brick(world, name, &volume, &path);
    }
}

/// Starts a brick process unless it runs already. Like the real one, it requires that the directory exists and has
/// the volume's ID.
fn start_brick(world: &mut World, name: &NodeName, volume_id: &str, path: &str) {
    let port = 49_152 + u16::try_from(world.next_random() % 11_000).unwrap_or(0);
    let now = world.clock_ms;
    let Some(node) = world.nodes.get_mut(name) else { return };
    let pid = node.new_pid();
    let has_id = |directory: &&mut Directory| directory.volume_id.as_deref() == Some(volume_id);
    if let Some(directory) = node.directory_mut(path).filter(has_id) {
        if !directory.indexed {
            (directory.indexed, directory.indexed_ms) = (true, now);
        }
        directory.process.get_or_insert(super::disk_state::Process { pid, port, hangs: false });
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
                if !volume.has_self_heal_daemon() && !cluster::lockstep::heals_from(world, &volume, source) {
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
        outage_logs::log_heal(world, &healer, &volume.name, pending - remaining);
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
        on_brick(world, target, |directory| {
            // The lockstep daemon has cleared the marks of the target, so its own changes are lost.
            directory.files = if volume.has_self_heal_daemon() { directory.files.max(files) } else { files };
            directory.databases.extend(databases.unwrap_or_default());
        });
    }
}

/// While the brick `source` heals `target`: its number of files, and the number of entries left to heal.
#[must_use]
pub(crate) fn heals_now(world: &World, source: &BrickRef, target: &BrickRef) -> Option<(u64, u64)> {
    let (source_node, source_directory) =
        world.brick(&source.uuid, &source.path).filter(|(_, directory)| !directory.blames.is_empty())?;
    let target_key = world.brick_key(&target.uuid, &target.path)?;
    let pending = *source_directory.blames.get(&target_key)?;
    let (target_node, target_directory) = world.brick(&target.uuid, &target.path)?;
    let up = world.brick_is_up(&source.uuid, &source.path) && world.takes_writes(target);
    // If both replicas of a database have changes, it is in split-brain. Only a person can resolve that.
    let source_key = world.brick_key(&source.uuid, &source.path)?;
    let split_brain = !source_directory.databases.is_empty() && target_directory.blames.contains_key(&source_key);
    let healing = up
        && !split_brain
        && target_directory.crawl_ms.is_none()
        && world.nodes[source_node].serves()
        && world.reaches(source_node, target_node);
    healing.then_some((source_directory.files, pending))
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

/// Changes the directory of a brick, if it exists.
pub(crate) fn on_brick(world: &mut World, brick: &BrickRef, change: impl FnOnce(&mut Directory)) {
    let Some(node) = world.node_with(&brick.uuid).cloned() else { return };
    if let Some(directory) = world.nodes.get_mut(&node).and_then(|node| node.directory_mut(&brick.path)) {
        change(directory);
    }
}
