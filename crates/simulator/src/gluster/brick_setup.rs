//! Simulates bricklayer's scripts that prepare directories and file systems for bricks.

use crate::host::disk::{LocalFilesystem, is_below};
use crate::program::{Call, failed, silent};
use crate::world::hash::digest;
use crate::{NodeName, Output, World};

/// Simulates `make-brick PATH MOUNT`.
pub fn make_brick(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path, mount] = call.args else { return failed(2, "make-brick: PATH MOUNT\n") };
    let node = world.node_mut(at);
    if *mount != "-" {
        if !is_below(mount, path) {
            return failed(1, format!("{path} is not below {mount}\n"));
        }
        if !node.mounts.contains_key(*mount) {
            return failed(
                1,
                format!("{mount} is not a mount point; nothing was created on the file system below it\n"),
            );
        }
    }
    if node.files.contains_key(*path) {
        return failed(1, format!("mkdir: cannot create directory '{path}': File exists\n"));
    }
    node.make_directories(path);
    let needs_flag =
        node.mounts.get(node.mount_of(path)).map_or(node.root.kind == "ext4", |it| it.fstype == "ext4" && !it.dirsync);
    if let Some(directory) = node.directory_mut(path) {
        directory.has_dirsync_flag |= needs_flag;
    }
    silent()
}

/// Simulates `release-brick PATH`.
pub fn release_brick(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path] = call.args else { return failed(2, "release-brick: PATH\n") };
    let Some(directory) = world.node_mut(at).directory_mut(path) else {
        return failed(1, format!("{path} is not a directory\n"));
    };
    if directory.is_used() {
        return failed(3, format!("{path} is not empty; its volume id stays\n"));
    }
    directory.volume_id = None;
    silent()
}

/// Simulates `format-device DEVICE FILESYSTEM`.
pub fn format_device(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [device, kind] = call.args else { return failed(2, "format-device: DEVICE FILESYSTEM\n") };
    let node = world.node_mut(at);
    let Some(state) = node.devices.get_mut(*device) else {
        return failed(3, format!("{device} is not a block device\n"));
    };
    match *kind {
        "ext4" => {}
        "xfs" if node.packages.contains_key("xfsprogs") => {}
        "xfs" => return failed(127, "mkfs.xfs is not installed\n"),
        other => return failed(1, format!("{other} is not a file system for bricks\n")),
    }
    if let Some(filesystem) = state {
        return failed(3, format!("{device} is not blank, it holds: {}; it was not changed\n", filesystem.kind));
    }
    // Two clusters with the same spec must have the same files.
    let hex = digest(at.as_str()) + &digest(device);
    let uuid = [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-");
    *state = Some(LocalFilesystem { uuid: Some(uuid), ..LocalFilesystem::new(kind) });
    if let Some(size_kb) = node.disk_kb {
        node.grow_disks(size_kb);
    }
    silent()
}
