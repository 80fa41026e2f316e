//! Simulates `gluster volume add-brick`.

use std::collections::BTreeSet;

use super::arguments::{BrickArguments, parse};
use super::staging::{SAME_SERVER, Staging, mark_stale, member, stage};
use super::transaction::{self, begin_failed};
use super::xml::{accepted_operation, refused_operation};
use crate::gluster::bricks;
use crate::gluster::state::{BrickRef, Volume};
use crate::program::failed;
use crate::{NodeName, Output, World};

const USAGE: &str =
    "\nUsage:\nvolume add-brick <VOLNAME> [<replica> <COUNT> [arbiter <COUNT>]] <NEW-BRICK> ... [force]\n\n";

/// Simulates `volume add-brick VOLUME [replica N [arbiter M]] BRICK... [force]`.
pub fn add_brick(world: &mut World, at: &NodeName, words: &[&str]) -> Output {
    let Some((name, rest)) = words.split_first() else { return failed(1, USAGE) };
    let arguments = match parse(rest) {
        Ok(arguments) => arguments,
        Err(error) => return failed(1, error + USAGE),
    };
    let refused = |errno, error: &str| refused_operation(errno, error, "volAddBrick", error);
    let Some(volume) = world.nodes[at].volume(name).cloned() else {
        return refused(0, &format!("Unable to get volinfo for volume name {name}"));
    };
    if let Err(error) = check_brick_count(&volume, &arguments) {
        return refused(0, &error);
    }
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, Some(name), Some(("volAddBrick", ""))),
    };
    if arguments.bricks.iter().any(|(host, _)| member(world, at, host).is_none()) {
        return refused(30800, "Pre-validation failed on localhost. Please check log file for details");
    }
    if !arguments.force && set_would_share_a_node(world, at, &volume, &arguments) {
        return refused(30800, SAME_SERVER);
    }
    let staging = Staging { at, members: &members, volume_id: &volume.id, force: arguments.force };
    match stage(world, &staging, &arguments.bricks, "Pre Validation failed on %. ") {
        Err(error) => refused(30800, &error),
        Ok((bricks, _)) => {
            extend_volume(world, &members, &volume, &arguments, &bricks);
            accepted_operation("volAddBrick", "Add Brick successful")
        }
    }
}

/// Checks that the new bricks form complete sets, or increase the replica count of every set.
fn check_brick_count(volume: &Volume, arguments: &BrickArguments<'_>) -> Result<(), String> {
    let sets = volume.bricks.len() / volume.set_size();
    let count = arguments.bricks.len();
    match arguments.replica {
        Some(replica) if replica != volume.replica => {
            let extends_every_set = replica > volume.replica && count == sets * (replica - volume.replica);
            if extends_every_set && volume.disperse == 0 { Ok(()) } else { Err("Operation failed".to_owned()) }
        }
        Some(_) if !count.is_multiple_of(volume.set_size()) => Err("Operation failed".to_owned()),
        _ if !count.is_multiple_of(volume.set_size()) => {
            Err(format!("Incorrect number of bricks supplied {count} with count {}", volume.set_size()))
        }
        _ => Ok(()),
    }
}

/// The brick order after `add-brick`. New bricks go last, or at the end of each replica set if the replica count rises.
fn combine_bricks<T: Clone>(old: &[T], new: &[T], volume: &Volume, replica: Option<usize>) -> Vec<T> {
    let added_to_each_set = replica.map_or(0, |replica| replica - volume.replica);
    if added_to_each_set == 0 {
        return [old, new].concat();
    }
    let sets = old.chunks(volume.set_size()).zip(new.chunks(added_to_each_set));
    sets.flat_map(|(set, added)| [set, added].concat()).collect()
}

fn set_would_share_a_node(world: &World, at: &NodeName, volume: &Volume, arguments: &BrickArguments<'_>) -> bool {
    let size = volume.disperse.max(arguments.replica.unwrap_or(volume.replica));
    let node_of = |uuid: &str| world.node_with(uuid).cloned();
    let old: Vec<_> = volume.bricks.iter().map(|brick| node_of(&brick.uuid)).collect();
    let new: Vec<_> = arguments.bricks.iter().map(|(host, _)| member(world, at, host)).collect();
    let has_shared_node = |bricks: &[Option<NodeName>]| {
        bricks.chunks(size).any(|set| set.iter().flatten().collect::<BTreeSet<_>>().len() < set.len())
    };
    // When the replica count increases, glusterd also refuses two new bricks on one node, although their sets differ.
    let new_share_a_node = arguments.replica.is_some_and(|replica| replica > volume.replica)
        && new.iter().collect::<BTreeSet<_>>().len() < new.len();
    size > 1 && (new_share_a_node || has_shared_node(&combine_bricks(&old, &new, volume, arguments.replica)))
}

fn extend_volume(
    world: &mut World,
    members: &[NodeName],
    volume: &Volume,
    arguments: &BrickArguments<'_>,
    new: &[BrickRef],
) {
    let bricks = combine_bricks(&volume.bricks, new, volume, arguments.replica);
    let replica = arguments.replica.unwrap_or(volume.replica);
    let arbiter = if arguments.arbiter > 0 { arguments.arbiter } else { volume.arbiter };
    transaction::commit(world, members, &volume.name, |copy| {
        copy.bricks.clone_from(&bricks);
        (copy.replica, copy.arbiter) = (replica, arbiter);
        (copy.rebalance, copy.task) = (None, None);
    });
    if replica > volume.replica {
        mark_stale(world, &Volume { replica, bricks, ..volume.clone() }, new);
    }
    for member in members {
        bricks::start_bricks(world, member);
    }
}
