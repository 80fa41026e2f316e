//! Simulates `image snapshots`. A simulated image has no files, so a rollback changes nothing.

use jiff::Timestamp;
use serde_json::json;

use super::state::StoredSnapshot;
use super::{StoredImage, free_bytes, has_mounted, open, write};
use crate::program::{failed, printed, silent};
use crate::{NodeName, Output, World};

pub(super) fn now(world: &World) -> i64 {
    (World::since_1970(world.clock_ms) / 1000).cast_signed()
}

pub(super) fn name(snapshot: &StoredSnapshot) -> String {
    Timestamp::from_second(snapshot.taken).unwrap_or_default().strftime("%Y-%m-%dT%H.%M.%SZ").to_string()
}

pub(super) fn take(world: &World, image: &mut StoredImage, reason: &str) -> String {
    let taken = now(world).max(image.snapshots.last().map_or(0, |it| it.taken + 1));
    let snapshot = StoredSnapshot { taken, reason: reason.to_owned(), is_held: false };
    image.snapshots.push(snapshot.clone());
    name(&snapshot) + "\n"
}

pub(super) fn report(world: &World, image: &StoredImage, free: u64) -> String {
    let of_snapshot = |it: &StoredSnapshot| {
        let replaced = json!({"by": 0, "files": 0, "bytes": 0});
        json!({"name": name(it), "taken": it.taken, "reason": it.reason, "held": it.is_held, "replaced": replaced})
    };
    let snapshots: Vec<_> = image.snapshots.iter().map(of_snapshot).collect();
    json!({"now": now(world), "size": image.size, "free": free, "snapshots": snapshots, "evictedLately": false})
        .to_string()
}

pub(super) fn run(world: &mut World, at: &NodeName, volume: &str, task: &[&str]) -> Output {
    let mut image = match open(world, at, volume) {
        Ok(image) if image.snapshot_counts.is_some() => image,
        Ok(_) => return failed(3, format!("the image on volume {volume} has no snapshots\n")),
        Err(reason) => return failed(75, reason + "\n"),
    };
    let output = match *task {
        ["list"] => return printed(report(world, &image, free_bytes(world, at, volume).unwrap_or(image.size)) + "\n"),
        ["take", reason] => printed(take(world, &mut image, reason)),
        ["release"] => {
            take(world, &mut image, "manual");
            image.snapshots.iter_mut().for_each(|it| it.is_held = false);
            silent()
        }
        ["rollback", _] if has_mounted(&world.nodes[at], volume) => {
            return failed(75, format!("the service still has the image on volume {volume} mounted\n"));
        }
        [_, wanted] if image.snapshots.iter().all(|it| name(it) != wanted) => {
            return failed(3, format!("the image on volume {volume} has no snapshot `{wanted}`\n"));
        }
        ["remove", wanted] => {
            image.snapshots.retain(|it| name(it) != wanted);
            silent()
        }
        ["rollback", _] => {
            image.snapshots.iter_mut().for_each(|it| it.is_held = false);
            printed(take(world, &mut image, "rollback"))
        }
        _ => return failed(1, "usage: image snapshots VOLUME list|take manual|remove NAME|release|rollback NAME\n"),
    };
    write(world, at, volume, Some(&image));
    output
}
