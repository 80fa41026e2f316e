//! Simulates `gluster volume reset-brick VOLUME BRICK BRICK commit force`, which restores a brick that lost its files.
//!
//! The command puts the brick's empty directory back into service. Self-heal then copies all files to it.

use super::staging::{mark_stale, shown_name};
use super::transaction::{self, begin_failed, no_such_volume};
use super::xml::answer;
use crate::gluster::bricks;
use crate::gluster::state::{BrickRef, Volume};
use crate::program::failed;
use crate::{NodeName, Output, World};

const USAGE: &str = "\nUsage:\nvolume reset-brick <VOLNAME> <SOURCE-BRICK> {{start} | {<NEW-BRICK> commit}}\n\n";
const NEW_BRICK: &str = "When destination brick is new, please use gluster volume replace-brick <volname> <src-brick> \
    <dst-brick> commit force";
const BRICK_RUNS: &str =
    "Source brick must be stopped. Please use gluster volume reset-brick <volname> <dst-brick> start.";

pub fn reset_brick(world: &mut World, at: &NodeName, words: &[&str]) -> Output {
    let [name, from, to, "commit", "force"] = words else { return failed(1, USAGE) };
    let BrickChange { members, volume, brick } = match begin_brick_change(world, at, name, from) {
        Ok(change) => change,
        Err(output) => return output,
    };
    if from != to {
        return no_brick(name, from);
    }
    let Some(brick_node) = world.node_with(&brick.uuid).filter(|brick_node| members.contains(brick_node)).cloned()
    else {
        return finish(-1, &format!("Host {} is not in 'Peer in Cluster' state", brick.host));
    };
    let remote_error = if brick_node == *at {
        String::new()
    } else {
        format!("Pre Validation failed on {}. ", shown_name(world, at, &brick_node))
    };
    let node = &world.nodes[&brick_node];
    match node.directory(&brick.path) {
        Some(directory) if directory.process.is_some() => return finish(-1, &(remote_error + BRICK_RUNS)),
        Some(_) if !node.glusterd.bricks_from_peers.contains(&brick.path) => {}
        _ => return finish(-1, &(remote_error + NEW_BRICK)),
    }
    bricks::on_brick(world, &brick, |directory| directory.volume_id = Some(volume.id.clone()));
    mark_stale(world, &volume, std::slice::from_ref(&brick));
    bricks::start_bricks(world, &brick_node);
    finish(0, "reset-brick commit force operation successful")
}

/// A simulated glusterd transaction that resets or replaces one brick.
pub struct BrickChange {
    /// The nodes that take part in the glusterd transaction.
    pub members: Vec<NodeName>,
    pub volume: Volume,
    pub brick: BrickRef,
}

/// Begins a transaction that changes the brick `HOST:PATH` of a volume.
///
/// # Errors
/// Returns the output of `gluster` if the transaction does not begin or the brick does not exist.
pub fn begin_brick_change(world: &mut World, at: &NodeName, volume: &str, brick: &str) -> Result<BrickChange, Output> {
    let members = transaction::begin(world, at, volume).map_err(|reason| begin_failed(reason, Some(volume), None))?;
    let found = world.nodes[at].volume(volume).cloned().ok_or_else(|| finish(-1, &no_such_volume(volume)))?;
    let has_name = |candidate: &&BrickRef| format!("{}:{}", candidate.host, candidate.path) == brick;
    match found.bricks.iter().find(has_name).cloned() {
        Some(brick) => Ok(BrickChange { members, volume: found, brick }),
        None => Err(no_brick(volume, brick)),
    }
}

fn no_brick(volume: &str, brick: &str) -> Output {
    finish(-1, &format!("brick: {brick} does not exist in volume: {volume}"))
}

/// The output of `reset-brick` and `replace-brick`.
pub fn finish(ret: i32, error: &str) -> Output {
    answer(ret, 0, error, |_| {})
}
