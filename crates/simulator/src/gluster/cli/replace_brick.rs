//! Simulates `gluster volume replace-brick VOLUME BRICK NEW-BRICK commit force`, which replaces a brick with a new one.
//!
//! Self-heal then copies all files to the new brick. Because of `force`, glusterd also accepts a directory that is not
//! empty or that has the ID of another volume.

use super::reset_brick::{BrickChange, begin_brick_change, finish};
use super::staging::{Staging, check_overlap, mark_stale, member, shown_name, stage};
use super::transaction;
use crate::gluster::bricks;
use crate::gluster::state::{BrickRef, Volume};
use crate::program::failed;
use crate::{NodeName, Output, World};

const USAGE: &str = "\nUsage:\nvolume replace-brick <VOLNAME> <SOURCE-BRICK> <NEW-BRICK> {commit force}\n\n";
const NOT_REPLICATED: &str = "replace-brick is not permitted on distribute only volumes. Please use add-brick and \
    remove-brick operations instead.";
const UNKNOWN_HOST: &str = "Pre-validation failed on localhost. Please check log file for details";

pub fn replace_brick(world: &mut World, at: &NodeName, words: &[&str]) -> Output {
    let [name, from, to, "commit", "force"] = words else { return failed(1, USAGE) };
    let Some(new) = to.split_once(":/").map(|(host, _)| (host, &to[host.len() + 1..])) else {
        return failed(1, USAGE);
    };
    let BrickChange { members, volume, brick: old } = match begin_brick_change(world, at, name, from) {
        Ok(change) => change,
        Err(output) => return output,
    };
    if !volume.started() {
        return finish(-1, &format!("volume: {name} is not started"));
    }
    if !volume.heals() {
        return finish(-1, NOT_REPLICATED);
    }
    let Some(new_node) = member(world, at, new.0) else { return finish(-1, UNKNOWN_HOST) };
    let uuid = world.nodes[&new_node].glusterd.uuid.clone();
    // If the new brick is on another node, that node's glusterd checks for an overlap before anything else.
    if let Err(error) =
        check_overlap(world, &new_node, &BrickRef { host: new.0.to_owned(), path: new.1.to_owned(), uuid })
        && new_node != *at
    {
        return finish(-1, &format!("Pre Validation failed on {}. {error}", shown_name(world, at, &new_node)));
    }
    let staging = Staging { at, members: &members, volume_id: &volume.id, force: true };
    let new = match stage(world, &staging, &[new], "Pre Validation failed on %. ") {
        Ok((bricks, _)) => bricks[0].clone(),
        Err(error) => return finish(-1, &error),
    };
    let is_old = |brick: &&mut BrickRef| **brick == old;
    transaction::commit(world, &members, name, |copy| {
        copy.bricks.iter_mut().filter(is_old).for_each(|brick| *brick = new.clone());
    });
    let bricks = volume.bricks.iter().map(|brick| if *brick == old { &new } else { brick }).cloned().collect();
    let volume = Volume { bricks, ..volume };
    retire_brick(world, &old, &volume.bricks);
    mark_stale(world, &volume, std::slice::from_ref(&new));
    for member in &members {
        bricks::start_bricks(world, member);
    }
    finish(0, "replace-brick commit force operation successful")
}

/// Ends the process of the old brick, and removes its pending heals from the `remaining` bricks.
fn retire_brick(world: &mut World, old: &BrickRef, remaining: &[BrickRef]) {
    bricks::on_brick(world, old, |directory| directory.process = None);
    let Some(key) = world.brick_key(&old.uuid, &old.path) else { return };
    for brick in remaining {
        bricks::on_brick(world, brick, |directory| directory.blames.retain(|stale_brick, _| *stale_brick != key));
    }
}
