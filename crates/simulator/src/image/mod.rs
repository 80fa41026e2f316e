//! Simulates the image on a volume, and how a client reads and writes its header.
//!
//! The databases in an image are stored with those of the volume, at the path of their outline.

pub(crate) mod agent;
pub(crate) mod history;
pub(crate) mod jobs;
pub(crate) mod scripts;
mod snapshots;
pub(crate) mod state;

use crate::gluster::bricks::on_brick;
use crate::gluster::client::brick_answers;
use crate::gluster::state::{BrickRef, Volume};
use crate::host::disk::Directory;
use crate::world::node::Node;
use crate::{NodeName, World, lockstep};
use state::StoredImage;

pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/image";
/// The type of the resource agent.
pub(crate) const AGENT: &str = "image";
/// The path on a volume that stands for the root of its image.
pub(crate) const INSIDE: &str = ".bricklayer-image/outline/";
const DEVICES: &str = "/dev/bricklayer/";
/// Measured: a new XFS with its log.
const OVERHEAD_KB: u64 = 105_000;

/// A mount by release 0.3 has none.
fn server_note(volume: &str) -> String {
    format!("/run/bricklayer/image-{volume}/server")
}

fn volume_path(volume: &str) -> String {
    format!("/run/bricklayer/image-{volume}/volume")
}

/// Translates a path in a mounted image to the path on its volume. Any other path stays.
pub(crate) fn on_volume(node: &Node, path: &str) -> String {
    let point = node.mount_of(path);
    match node.mounts.get(point).and_then(|mount| mount.source.strip_prefix(DEVICES)) {
        Some(volume) => format!("{}/{INSIDE}{}", volume_path(volume), path[point.len()..].trim_start_matches('/')),
        None => path.to_owned(),
    }
}

fn has_mounted(node: &Node, volume: &str) -> bool {
    node.is_on() && node.mount_point(&format!("{DEVICES}{volume}")).is_some()
}

/// The bricks with data on which a write of a client on `at` arrives.
fn reached_bricks(world: &World, at: &NodeName, volume: &str) -> Vec<BrickRef> {
    let Some(found) = world.volume(volume) else { return Vec::new() };
    let with_data = found.bricks.iter().take(found.replica - found.arbiter);
    let in_lockstep = lockstep::client::acknowledging_bricks(world, at, volume);
    let is_reached = |it: &&BrickRef| {
        in_lockstep.as_ref().map_or_else(|| brick_answers(world, at, &it.uuid, &it.path), |all| all.contains(it))
    };
    with_data.filter(is_reached).cloned().collect()
}

fn read(world: &World, at: &NodeName, volume: &str) -> Option<StoredImage> {
    let bricks = reached_bricks(world, at, volume);
    let all = bricks.iter().filter_map(|brick| world.brick(&brick.uuid, &brick.path)?.1.image.clone());
    all.max_by_key(|image| image.serial)
}

/// `None` unless the service has the image mounted on `at`.
pub(crate) fn free_bytes(world: &World, at: &NodeName, volume: &str) -> Option<u64> {
    let image = read(world, at, volume).filter(|_| has_mounted(&world.nodes[at], volume))?;
    let brick = world.volume(volume).and_then(|it| world.brick(&it.bricks[0].uuid, &it.bricks[0].path));
    Some(image.size.saturating_sub((OVERHEAD_KB + brick.map_or(0, |(_, directory)| directory.files * 4)) * 1024))
}

/// The header of an image that no other node has mounted.
pub(crate) fn open(world: &World, at: &NodeName, volume: &str) -> Result<StoredImage, String> {
    if world.nodes.iter().any(|(name, node)| name != at && has_mounted(node, volume)) {
        return Err(format!("the image on volume {volume} is mounted elsewhere"));
    }
    read(world, at, volume).ok_or_else(|| format!("volume {volume} has no image"))
}

fn write(world: &mut World, at: &NodeName, volume: &str, image: Option<&StoredImage>) {
    let image = image.map(|image| StoredImage { serial: image.serial + 1, ..image.clone() });
    for brick in reached_bricks(world, at, volume) {
        store(world, &brick, image.clone());
    }
}

/// Also allocates or frees the space.
fn store(world: &mut World, brick: &BrickRef, image: Option<StoredImage>) {
    let kb = |image: &Option<StoredImage>| image.as_ref().map_or(0, |it| it.size / 1024);
    let (needed, mut freed) = (kb(&image), 0);
    on_brick(world, brick, |directory| {
        directory.syncs_shards &= image.is_some();
        directory.reserved_bytes *= u64::from(image.is_some());
        freed = kb(&std::mem::replace(&mut directory.image, image));
    });
    let node = world.node_with(&brick.uuid).cloned();
    if let Some(filesystem) = node.and_then(|node| world.node_mut(&node).filesystem_mut(&brick.path)) {
        filesystem.free_kb = (filesystem.free_kb + freed).saturating_sub(needed);
    }
}

pub(crate) fn heal(world: &mut World, source: &BrickRef, target: &BrickRef) {
    let is_arbiter = |volume: &Volume| volume.arbiter > 0 && volume.bricks.last() == Some(target);
    let has_no_data = world.nodes.values().any(|node| node.glusterd.volumes.iter().any(is_arbiter));
    if let Some(image) =
        world.brick(&source.uuid, &source.path).and_then(|(_, it)| it.image.clone()).filter(|_| !has_no_data)
    {
        store(world, target, Some(image));
    }
}

/// The count of files does not say on which side they are, so it counts only while no image has them.
fn has_plain_files(brick: &Directory) -> bool {
    let in_image = brick.image.as_ref().is_some_and(|image| image.is_live && !image.has_copy);
    brick.databases.keys().any(|path| !path.starts_with(INSIDE)) || (brick.files > 0 && !in_image)
}
