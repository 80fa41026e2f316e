//! Simulates bricklayer's scripts that find and delete what a removed service has left.

use super::disk::is_below;
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

const IMAGES: &str = "/var/lib/containers/";

/// Simulates `query-removed`.
pub fn query_removed(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let files = world.nodes[at].files.iter();
    let records = files.filter_map(|(path, file)| Some((path.strip_prefix("/var/lib/bricklayer/removed/")?, file)));
    printed(records.flat_map(|(name, file)| [name, "\t", file.text.trim_end(), "\n"]).collect::<String>())
}

/// Simulates `query-usage BRICK`. Each simulated file has 4 KiB.
pub fn query_usage(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some(brick) = call.args.first().and_then(|path| world.nodes[at].directory(path)) else { return silent() };
    let image = brick.reserved_bytes.max(brick.image.as_ref().map_or(0, |image| image.size));
    printed(format!("{}\n", brick.files * 4 + image / 1024))
}

/// Simulates `delete-brick PATH VOLUME_ID RECORD`.
pub fn delete_brick(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path, id, record] = call.args else { return failed(2, "delete-brick: parameter not set\n") };
    let node = world.node_mut(at);
    if let Some(brick) = node.directory(path) {
        if brick.volume_id.as_deref() != Some(id) {
            return failed(3, format!("{path} does not have the ID of the deleted volume; nothing was deleted\n"));
        }
        if node.glusterd.volumes.iter().any(|volume| volume.id == *id) {
            return failed(3, format!("glusterd still has the volume of {path}; nothing was deleted\n"));
        }
        let freed = brick.image.as_ref().map_or(0, |image| image.size / 1024);
        if let Some(filesystem) = node.filesystem_mut(path) {
            filesystem.directories.retain(|other, _| !is_below(path, other));
            filesystem.free_kb = filesystem.size_kb.min(filesystem.free_kb + freed);
        }
    }
    node.files.remove(*record);
    silent()
}

/// Simulates `query-leftovers SERVICE REPOSITORY KIND:PATH...`. Simulated containers have no networks.
pub fn query(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_, repository, items @ ..] = call.args else { return failed(2, "query-leftovers: parameter not set\n") };
    let (node, mut text) = (&world.nodes[at], String::new());
    let images = node.files.keys().filter_map(|path| path.strip_prefix(IMAGES));
    for name in images.filter(|name| name.rsplit_once(':').is_some_and(|(it, _)| it == *repository)) {
        text.extend(["image\t", name, "\t", name, "\t4194304\n"]);
    }
    for (kind, path) in items.iter().filter_map(|item| item.split_once(':')) {
        let exists = match kind {
            "folder" => node.is_directory(path),
            "immutable" => node.sealed.contains(path),
            _ => node.files.keys().any(|file| is_below(path, file)),
        };
        if exists {
            text.extend([kind, "\t", path, "\t-\t-\n"]);
        }
    }
    printed(text)
}

/// Simulates `remove-leftovers KIND:NAME...`.
pub fn remove(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let (node, items) = (world.node_mut(at), call.args.iter().filter_map(|item| item.split_once(':')));
    if let Some((_, path)) = items.clone().find(|(_, path)| node.mounts.keys().any(|it| is_below(path, it))) {
        return failed(75, format!("something is mounted at or below {path}; nothing was deleted\n"));
    }
    for (kind, name) in items {
        match kind {
            "image" => _ = node.files.remove(&format!("{IMAGES}{name}")),
            "folder" | "immutable" => _ = node.sealed.remove(name),
            _ => node.files.retain(|file, _| !is_below(name, file)),
        }
        if let Some(filesystem) = node.filesystem_mut(name).filter(|_| kind != "immutable") {
            filesystem.directories.retain(|other, _| !is_below(name, other));
        }
    }
    silent()
}
