//! Simulates `gluster volume remove-brick`, which removes replicas from each set, or whole sets after their files have
//! moved.

use super::transaction::{self, begin_failed};
use super::transfer;
use super::xml::{Xml, answer};
use crate::gluster::bricks;
use crate::gluster::state::{BrickRef, Volume};
use crate::program::failed;
use crate::{NodeName, Output, World};

const USAGE: &str =
    "\nUsage:\nvolume remove-brick <VOLNAME> [replica <COUNT>] <BRICK> ... <start|stop|status|commit|force>\n\n";
/// The option that glusterd enables by itself when a volume is no longer replicated.
const CLIENT_THREADS: &str = "performance.client-io-threads";

fn finish(ret: i32, error: &str, details: impl FnOnce(&mut Xml)) -> Output {
    answer(ret, 0, error, |xml: &mut Xml| xml.element("volRemoveBrick", details))
}

fn refuse(error: &str) -> Output {
    finish(-1, error, |_| {})
}

/// glusterd has an error number only for what it checks after it has locked the volume.
fn refuse_task(error: &str) -> Output {
    answer(-1, 30800, error, |xml: &mut Xml| xml.element("volRemoveBrick", |_| {}))
}

pub fn remove_brick(world: &mut World, at: &NodeName, words: &[&str]) -> Output {
    let [name, rest @ .., action] = words else { return failed(1, USAGE) };
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, Some(name), Some(("volRemoveBrick", ""))),
    };
    let Some(volume) = world.nodes[at].volume(name).cloned() else {
        return refuse(&format!("Volume {name} does not exist"));
    };
    match (rest, *action) {
        (["replica", count, bricks @ ..], "force") => {
            let Ok(count) = count.parse::<usize>() else { return failed(1, USAGE) };
            remaining_bricks(&volume, count, bricks).map_or_else(
                |error| refuse(&error),
                |remaining| {
                    shrink(world, &members, &volume, count, &remaining);
                    finish(0, "Remove Brick commit force successful", |_| {})
                },
            )
        }
        (bricks, "start") => start(world, &members, &volume, bricks),
        (_, "status" | "stop" | "commit") => continue_task(world, (at, &members), &volume, action),
        _ => failed(1, USAGE),
    }
}

fn full_name(brick: &BrickRef) -> String {
    format!("{}:{}", brick.host, brick.path)
}

fn start(world: &mut World, members: &[NodeName], volume: &Volume, names: &[&str]) -> Output {
    let name = &volume.name;
    let is_named = |brick: &BrickRef| names.contains(&full_name(brick).as_str());
    let sets = volume.bricks.chunks(volume.set_size()).filter(|set| set.iter().all(is_named));
    let leaving: Vec<BrickRef> = sets.flatten().cloned().collect();
    let task = transfer::current(world, members, volume);
    if leaving.len() != names.len() {
        return refuse_task("Bricks not from same subvol for replica");
    } else if leaving.len() == volume.bricks.len() {
        return refuse_task("Deleting all the bricks of the volume is not allowed");
    } else if task.as_ref().is_some_and(|task| !task.leaving.is_empty()) {
        return refuse_task(&format!(
            "An earlier remove-brick task exists for volume {name}. Either commit it or stop it before starting a new task."
        ));
    } else if task.is_some_and(|task| task.result.is_none()) {
        return refuse_task("Rebalance is in progress. Please retry after completion");
    } else if let Some(brick) = leaving.iter().find(|brick| !world.brick_is_up(&brick.uuid, &brick.path)) {
        return refuse_task(&format!(
            "Found stopped brick {}. Use force option to remove the offline brick",
            full_name(brick)
        ));
    }
    let id = transfer::start(world, members, volume, leaving);
    finish(0, "Remove Brick start successful", |xml| xml.leaf("task-id", id))
}

fn continue_task(world: &mut World, (at, members): (&NodeName, &[NodeName]), volume: &Volume, action: &str) -> Output {
    let Some(task) = transfer::current(world, members, volume).filter(|task| !task.leaving.is_empty()) else {
        return refuse_task(&format!("remove-brick not started for volume {}.", volume.name));
    };
    if action != "commit" {
        if action == "stop" {
            transaction::commit(world, members, &volume.name, |copy| copy.task = None);
        }
        let state = (transfer::phase(&task), task.result.unwrap_or_default());
        return finish(0, "", |xml| {
            xml.leaf("task-id", &task.id);
            transfer::progress(xml, (world, at), (members, &task.leaving), state);
        });
    }
    match task.result {
        None => refuse_task("use 'force' option as migration is in progress"),
        Some((_, 1..)) => {
            refuse_task("use 'force' option as migration of some files might have been skipped or has failed")
        }
        Some(_) => {
            let remaining: Vec<BrickRef> =
                volume.bricks.iter().filter(|it| !task.leaving.contains(it)).cloned().collect();
            shrink(world, members, volume, volume.replica, &remaining);
            finish(0, "Remove Brick commit successful", |xml| xml.leaf("task-id", &task.id))
        }
    }
}

/// The volume's bricks without those to remove, or the error of `gluster`.
fn remaining_bricks(volume: &Volume, count: usize, removed: &[&str]) -> Result<Vec<BrickRef>, String> {
    let name = &volume.name;
    if volume.replica < 2 {
        return Err(format!("replica count ({count}) option given for non replicate volume {name}"));
    }
    if let Some(unknown) = removed.iter().find(|name| !volume.bricks.iter().any(|brick| full_name(brick) == **name)) {
        return Err(format!("Incorrect brick {unknown} for volume {name}"));
    }
    let remains = |brick: &&BrickRef| !removed.contains(&full_name(brick).as_str());
    let sets = volume.bricks.chunks(volume.replica).map(|set| set.iter().filter(remains).cloned().collect::<Vec<_>>());
    let sets: Vec<Vec<BrickRef>> = sets.collect();
    if sets.iter().any(|set| set.len() != count) {
        return Err(format!("Bricks are from same subvol of volume {name}"));
    }
    let keeps_arbiter = |set: &[BrickRef]| volume.arbiter > 0 && set.last().is_some_and(|last| remains(&last));
    if volume.bricks.chunks(volume.replica).any(keeps_arbiter) {
        return Err(match count {
            1 => "Removed bricks must contain arbiter when converting to plain distribute.",
            _ => "Remove arbiter brick(s) only when converting from arbiter to replica 2 subvolume.",
        }
        .to_owned());
    }
    Ok(sets.concat())
}

fn shrink(world: &mut World, members: &[NodeName], volume: &Volume, count: usize, remaining: &[BrickRef]) {
    transaction::commit(world, members, &volume.name, |copy| {
        copy.bricks = remaining.to_vec();
        (copy.replica, copy.arbiter) = (count, if count == volume.replica { copy.arbiter } else { 0 });
        copy.task = None;
        if count == 1 && volume.replica > 1 {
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
