//! Simulates `gluster volume start`, `stop` and `delete`.

use super::create::accepted_volume;
use super::staging::shown_name;
use super::transaction::{self, begin_failed, no_such_volume};
use super::xml::refused;
use crate::gluster::bricks;
use crate::gluster::state::{STARTED, Volume};
use crate::{NodeName, Output, World};

const STOPPED: u8 = 2;

/// Simulates `volume start VOLUME [force]`.
pub fn start(world: &mut World, at: &NodeName, name: &str, force: bool) -> Output {
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, None, None),
    };
    let Some(volume) = world.nodes[at].volume(name).cloned() else { return refused(&no_such_volume(name)) };
    if !force {
        if volume.started() {
            return refused(&format!("Volume {name} already started"));
        }
        if let Some(error) = find_brick_error(world, at, &volume, &members) {
            return refused(&error);
        }
    }
    transaction::commit(world, &members, name, |copy| copy.status = STARTED);
    for member in &members {
        bricks::start_bricks(world, member);
    }
    accepted_volume("volStart", &volume)
}

/// Checks the brick directories on all members. Returns the error for the first one that is not valid.
fn find_brick_error(world: &World, at: &NodeName, volume: &Volume, members: &[NodeName]) -> Option<String> {
    volume.bricks.iter().find_map(|brick| {
        let node = world.node_with(&brick.uuid).filter(|node| members.contains(node))?;
        let path = &brick.path;
        let error = match world.nodes[node].directory(path).map(|directory| directory.volume_id.as_deref()) {
            None => format!(
                "Failed to find brick directory {path} for volume {}. Reason : No such file or directory",
                volume.name
            ),
            Some(None) => format!(
                "Failed to get extended attribute trusted.glusterfs.volume-id for brick dir {path}. Reason : No data \
                 available"
            ),
            Some(Some(id)) if id != volume.id => format!(
                "Volume id mismatch for brick {}:{path}. Expected volume id {}, volume id {id} found",
                brick.host, volume.id
            ),
            Some(Some(_)) if !world.nodes[node].reaches_own_glusterd(&brick.host) => {
                let shown = if node == at { "localhost".to_owned() } else { shown_name(world, at, node) };
                return Some(format!("Commit failed on {shown}. Please check log file for details."));
            }
            Some(Some(_)) => return None,
        };
        let remote_error = || format!("Pre Validation failed on {}. {error}", shown_name(world, at, node));
        Some(if node == at { error.clone() } else { remote_error() })
    })
}

/// Simulates `volume stop VOLUME [force]`.
pub fn stop(world: &mut World, at: &NodeName, name: &str, force: bool) -> Output {
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, None, None),
    };
    let Some(volume) = world.nodes[at].volume(name).cloned() else { return refused(&no_such_volume(name)) };
    if !force && !volume.started() {
        return refused(&format!("Volume {name} is not in the started state"));
    }
    transaction::commit(world, &members, name, |copy| copy.status = STOPPED);
    for brick in &volume.bricks {
        if world.node_with(&brick.uuid).is_some_and(|node| members.contains(node)) {
            bricks::on_brick(world, brick, |directory| directory.process = None);
        }
    }
    accepted_volume("volStop", &volume)
}

/// Simulates `volume delete VOLUME`. The bricks keep their files and the volume ID.
pub fn delete(world: &mut World, at: &NodeName, name: &str) -> Output {
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, Some(name), None),
    };
    let Some(volume) = world.nodes[at].volume(name).cloned() else { return refused(&no_such_volume(name)) };
    if volume.started() {
        return refused(&format!("Volume {name} has been started.Volume needs to be stopped before deletion."));
    }
    if members.len() <= world.nodes[at].glusterd.peers.len() {
        return refused("Some of the peers are down");
    }
    for member in &members {
        let volumes = &mut world.node_mut(member).glusterd.volumes;
        volumes.retain(|volume| volume.name != name);
    }
    accepted_volume("volDelete", &volume)
}
