//! Simulates `gluster volume remove-brick VOLUME replica N BRICK... force`, which removes replicas from a volume.
//!
//! The simulation does not support the variants of `remove-brick` that move files to other bricks first.

use super::transaction::{self, begin_failed};
use super::xml::{Xml, answer};
use crate::gluster::bricks;
use crate::gluster::state::{BrickRef, Volume};
use crate::program::failed;
use crate::{NodeName, Output, World};

const USAGE: &str =
    "\nUsage:\nvolume remove-brick <VOLNAME> [replica <COUNT>] <BRICK> ... <start|stop|status|commit|force>\n\n";
/// The option that glusterd enables by itself when a volume is no longer replicated.
const CLIENT_THREADS: &str = "performance.client-io-threads";

pub fn remove_brick(world: &mut World, at: &NodeName, words: &[&str]) -> Output {
    let [name, "replica", count, bricks @ .., "force"] = words else { return failed(1, USAGE) };
    let Ok(count) = count.parse::<usize>() else { return failed(1, USAGE) };
    let finish = |ret, error: &str| answer(ret, 0, error, |xml: &mut Xml| xml.element("volRemoveBrick", |_| {}));
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, Some(name), Some(("volRemoveBrick", ""))),
    };
    let Some(volume) = world.nodes[at].volume(name).cloned() else {
        return finish(-1, &format!("Volume {name} does not exist"));
    };
    match remaining_bricks(&volume, count, bricks) {
        Err(error) => finish(-1, &error),
        Ok(remaining) => {
            shrink(world, &members, &volume, count, &remaining);
            finish(0, "Remove Brick commit force successful")
        }
    }
}

/// The volume's bricks without those to remove, or the error of `gluster`.
fn remaining_bricks(volume: &Volume, count: usize, removed: &[&str]) -> Result<Vec<BrickRef>, String> {
    let name = &volume.name;
    if volume.replica < 2 {
        return Err(format!("replica count ({count}) option given for non replicate volume {name}"));
    }
    let full_name = |brick: &BrickRef| format!("{}:{}", brick.host, brick.path);
    if let Some(unknown) = removed.iter().find(|name| !volume.bricks.iter().any(|brick| full_name(brick) == **name)) {
        return Err(format!("Incorrect brick {unknown} for volume {name}"));
    }
    let remains = |brick: &&BrickRef| !removed.contains(&full_name(brick).as_str());
    let sets = volume.bricks.chunks(volume.replica).map(|set| set.iter().filter(remains).cloned().collect::<Vec<_>>());
    let sets: Vec<Vec<BrickRef>> = sets.collect();
    if sets.iter().any(|set| set.len() != count) {
        return Err(format!("Bricks are from same subvol of volume {name}"));
    }
    Ok(sets.concat())
}

fn shrink(world: &mut World, members: &[NodeName], volume: &Volume, count: usize, remaining: &[BrickRef]) {
    transaction::commit(world, members, &volume.name, |copy| {
        copy.bricks = remaining.to_vec();
        (copy.replica, copy.arbiter) = (count, if count > 1 { copy.arbiter } else { 0 });
        if count == 1 {
            copy.options.retain(|(option, _)| option != CLIENT_THREADS);
            copy.options.insert(0, (CLIENT_THREADS.to_owned(), "on".to_owned()));
        }
    });
    let removed: Vec<&BrickRef> = volume.bricks.iter().filter(|brick| !remaining.contains(brick)).collect();
    for brick in &removed {
        if world.node_with(&brick.uuid).is_some_and(|node| members.contains(node)) {
            bricks::on_brick(world, brick, |directory| directory.process = None);
        }
    }
    let keys: Vec<String> = removed.iter().filter_map(|brick| world.brick_key(&brick.uuid, &brick.path)).collect();
    for brick in remaining {
        bricks::on_brick(world, brick, |directory| {
            directory.blames.retain(|stale_brick, _| !keys.contains(stale_brick));
        });
    }
}
