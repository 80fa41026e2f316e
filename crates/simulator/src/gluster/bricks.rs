//! Starts brick processes, and reads and changes the bricks' directories.

use super::state::{BrickRef, STARTED, is_true};
use crate::host::disk::{Directory, Process};
use crate::{NodeName, World};

/// Starts all brick processes of a node that should run but do not.
pub fn start_bricks(world: &mut World, name: &NodeName) {
    let node = &world.nodes[name];
    let uuid = &node.glusterd.uuid;
    let started = node.glusterd.volumes.iter().filter(|volume| volume.status == STARTED);
    let own_bricks: Vec<(String, String)> = started
        .flat_map(|volume| volume.bricks.iter().map(move |brick| (volume, brick)))
        .filter(|(_, brick)| brick.uuid == *uuid && node.reaches_own_glusterd(&brick.host))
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
    let volume = node.glusterd.volumes.iter().find(|volume| volume.id == volume_id);
    let uses_tls = volume.and_then(|volume| volume.option("server.ssl")).is_some_and(is_true);
    let has_id = |directory: &&mut Directory| directory.volume_id.as_deref() == Some(volume_id);
    if let Some(directory) = node.directory_mut(path).filter(has_id) {
        if !directory.indexed {
            (directory.indexed, directory.indexed_ms) = (true, now);
        }
        directory.process.get_or_insert(Process { pid, port, hangs: false, uses_tls });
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

/// Changes the directory of a brick, if it exists.
pub(crate) fn on_brick(world: &mut World, brick: &BrickRef, change: impl FnOnce(&mut Directory)) {
    let Some(node) = world.node_with(&brick.uuid).cloned() else { return };
    if let Some(directory) = world.nodes.get_mut(&node).and_then(|node| node.directory_mut(&brick.path)) {
        change(directory);
    }
}
