//! The jobs of bricklayer's program for images. A job takes effect at its start, and then runs for a while.

use std::collections::BTreeMap;

use super::{INSIDE, StoredImage, has_mounted, has_plain_files, open, reached_bricks, read, write};
use crate::gluster::bricks::on_brick;
use crate::gluster::client::can_mount;
use crate::gluster::state::BrickRef;
use crate::postgresql::state::DataDirectory;
use crate::program::{Call, failed, silent};
use crate::{NodeName, Output, World};

/// Measured: 3 s to create 1 GiB.
const JOB_MS: u64 = 3000;

/// It has the time at which the job ends, and why it fails.
fn note(volume: &str) -> String {
    format!("/run/bricklayer/image-{volume}/failure")
}

/// The line of `query-image` for a job that runs or has failed.
pub(super) fn line(world: &World, at: &NodeName, volume: &str) -> Option<String> {
    let (end, failure) = world.nodes[at].files.get(&note(volume))?.text.split_once(' ')?;
    if end.parse().is_ok_and(|end: u64| world.clock_ms < end) {
        return Some("job\tstarting".to_owned());
    }
    (!failure.is_empty()).then(|| format!("failure\t{failure}"))
}

/// Simulates `image start VOLUME TASK ARGUMENT...` and `image files VOLUME RANGES...`.
pub(crate) fn start(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    if let ["files", volume, ranges @ ..] = call.args {
        let root = world.nodes[at].mount_point(&format!("{}{volume}", super::DEVICES));
        let files = root.map(|root| vec![[format!("{root}/example")]; ranges.len()]);
        return crate::program::printed(format!("{}\n", serde_json::json!(files)));
    }
    if let ["snapshots", volume, task @ ..] = call.args {
        return super::snapshots::run(world, at, volume, task);
    }
    let ["start", volume, task @ ..] = call.args else { return failed(2, "usage: image mount VOLUME DIRECTORY\n") };
    if line(world, at, volume).is_some_and(|line| line.starts_with("job")) {
        return failed(75, format!("another job for the image on volume {volume} is still running\n"));
    }
    let failure = run(world, at, volume, task).err().unwrap_or_default();
    let text = format!("{} {failure}", world.clock_ms + JOB_MS);
    world.node_mut(at).put(&note(volume), &text, "644");
    silent()
}

fn run(world: &mut World, at: &NodeName, volume: &str, task: &[&str]) -> Result<(), String> {
    if let ["reserve", brick, size] = task {
        return reserve(world, at, brick, size.parse::<u64>().map_err(|error| error.to_string())?);
    }
    if !can_mount(world, at, &format!("localhost:/{volume}"), "") {
        return Err(format!("volume {volume} cannot be mounted; see /var/log/glusterfs/image-{volume}.log"));
    }
    let image = match task {
        ["create", state, shape @ ..] => {
            let bricks = reached_bricks(world, at, volume);
            let mut directories = bricks.iter().filter_map(|brick| world.brick(&brick.uuid, &brick.path));
            if *state == "live" && directories.any(|(_, directory)| has_plain_files(directory)) {
                return Err(format!("volume {volume} has files, which an empty image would hide"));
            }
            let snapshot_counts = (shape.first() == Some(&"--snapshots")).then_some([0; 3]);
            if snapshot_counts.is_some() && !world.nodes[at].packages.contains_key("btrfs-progs") {
                return Err("mkfs.btrfs: No such file or directory".to_owned());
            }
            let new = StoredImage { is_live: *state == "live", snapshot_counts, ..StoredImage::default() };
            Some(adjust(world, (at, volume), read(world, at, volume).unwrap_or(new), shape)?)
        }
        ["adjust", shape @ ..] => Some(adjust(world, (at, volume), open(world, at, volume)?, shape)?),
        ["move", direction, version] => Some(copy(world, at, volume, *direction == "in", version)?),
        ["convert", version, shape @ ..] => {
            copy(world, at, volume, false, version)?;
            let snapshot_counts = (shape.first() == Some(&"--snapshots")).then_some([0; 3]);
            let (equal_at, snapshots) = ((*version).to_owned(), Vec::new());
            let new = StoredImage {
                is_live: false,
                has_copy: true,
                equal_at,
                snapshot_counts,
                snapshots,
                ..open(world, at, volume)?
            };
            Some(adjust(world, (at, volume), new, shape)?)
        }
        ["remove-files"] if has_mounted(&world.nodes[at], volume) => {
            change_databases(world, at, volume, |all| all.retain(|path, _| path.starts_with(INSIDE)));
            Some(StoredImage { has_copy: false, ..open(world, at, volume)? })
        }
        ["remove-files"] => return Err("the service does not use its image on this node".to_owned()),
        ["remove-image"] if open(world, at, volume)?.is_live => {
            return Err(format!("the image on volume {volume} has the files of the service"));
        }
        ["remove-image"] => {
            change_databases(world, at, volume, |all| all.retain(|path, _| !path.starts_with(INSIDE)));
            None
        }
        _ => return Err(format!("unknown task {task:?}")),
    };
    write(world, at, volume, image.as_ref());
    Ok(())
}

/// The space counts as used once the image has its new size.
fn reserve(world: &mut World, at: &NodeName, brick: &str, size: u64) -> Result<(), String> {
    let node = world.node_mut(at);
    let free = node.filesystem(brick).map_or(0, |it| it.free_kb * 1024);
    let directory = node.directory_mut(brick).ok_or("[Errno 2] No such file or directory")?;
    if free + directory.image.as_ref().map_or(0, |image| image.size) < size {
        return Err("[Errno 28] No space left on device".to_owned());
    }
    directory.reserved_bytes = directory.reserved_bytes.max(size);
    Ok(())
}

fn adjust(
    world: &World,
    (at, volume): (&NodeName, &str),
    mut image: StoredImage,
    mut shape: &[&str],
) -> Result<StoredImage, String> {
    if let ["--snapshots", counts, rest @ ..] = shape {
        let counts = serde_json::from_str(&format!("[{counts}]")).map_err(|error| error.to_string())?;
        (image.snapshot_counts, shape) = (image.snapshot_counts.map(|_| counts), rest);
    }
    let (size, outline) = shape.split_first().ok_or("the size is missing")?;
    let size = size.parse::<u64>().map_err(|error| error.to_string())?.max(image.size);
    let free_kb = |brick: &BrickRef| Some(world.nodes[world.node_with(&brick.uuid)?].filesystem(&brick.path)?.free_kb);
    if reached_bricks(world, at, volume).iter().filter_map(free_kb).any(|kb| kb * 1024 < size - image.size) {
        return Err("[Errno 28] No space left on device".to_owned());
    }
    Ok(StoredImage { size, outline: outline.iter().map(ToString::to_string).collect(), ..image })
}

fn copy(world: &mut World, at: &NodeName, volume: &str, is_in: bool, version: &str) -> Result<StoredImage, String> {
    let (image, is_last) = (open(world, at, volume)?, version != "-");
    if is_last && has_mounted(&world.nodes[at], volume) {
        return Err("the service still has the image mounted".to_owned());
    }
    if is_in && image.is_live {
        return Err(format!("the image on volume {volume} has the newer files"));
    }
    if !is_in && !image.is_live && image.equal_at.is_empty() {
        return Err(format!("the image on volume {volume} does not have the files of the service"));
    }
    change_databases(world, at, volume, |all| {
        all.retain(|path, _| path.starts_with(INSIDE) != is_in);
        for (path, database) in all.clone() {
            all.insert(path.strip_prefix(INSIDE).map_or_else(|| format!("{INSIDE}{path}"), str::to_owned), database);
        }
    });
    let equal_at = if is_last { version.to_owned() } else { String::new() };
    Ok(StoredImage { is_live: !is_in && !is_last, has_copy: true, equal_at, ..image })
}

fn change_databases(
    world: &mut World,
    at: &NodeName,
    volume: &str,
    change: impl Fn(&mut BTreeMap<String, DataDirectory>),
) {
    for brick in reached_bricks(world, at, volume) {
        on_brick(world, &brick, |directory| change(&mut directory.databases));
    }
}
