//! Simulates the scripts that read and prepare a brick with an image.

use serde_json::json;

use super::{StoredImage, free_bytes, has_mounted, has_plain_files, jobs, read, server_note, snapshots};
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// Simulates the script `query-image VOLUME BRICK`.
pub(crate) fn query(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [volume, brick] = call.args else { return failed(2, "query-image: VOLUME BRICK\n") };
    let (node, mut lines) = (&world.nodes[at], Vec::from_iter(jobs::line(world, at, volume)));
    lines.extend(free_bytes(world, at, volume).map(|bytes| format!("free\t{bytes}")));
    let with_btrfs =
        read(world, at, volume).filter(|it| it.snapshot_counts.is_some()).zip(free_bytes(world, at, volume));
    lines.extend(with_btrfs.map(|(image, free)| format!("snapshots\t{}", snapshots::report(world, &image, free))));
    let lacks_server = has_mounted(node, volume) && !node.files.contains_key(&server_note(volume));
    lines.extend(lacks_server.then(|| "serverless\t-".to_owned()));
    if let Some(directory) = node.directory(brick) {
        if let Some(StoredImage {
            serial,
            is_live,
            size,
            has_copy,
            equal_at,
            needs_check,
            outline,
            snapshot_counts,
            ..
        }) = &directory.image
        {
            let mut header = json!({
                "format": 1, "serial": serial, "state": if *is_live { "live" } else { "spare" }, "size": size,
                "has_copy": has_copy, "equal_at": equal_at, "claim": "", "needs_check": needs_check
            });
            if let Some([hourly, daily, weekly]) = snapshot_counts {
                (header["format"], header["snapshots"]) =
                    (2.into(), json!({"hourly": hourly, "daily": daily, "weekly": weekly}));
            }
            lines.extend([format!("header\t{header} "), format!("outline\t{} ", outline.join(" "))]);
        }
        let reserved = directory.reserved_bytes.max(directory.image.as_ref().map_or(0, |image| image.size));
        lines.extend((reserved > 0).then(|| format!("shards\t{}", reserved >> 24)));
        lines.extend(has_plain_files(directory).then(|| "files\t-".to_owned()));
        lines.extend(directory.syncs_shards.then(|| "synced\tall".to_owned()));
    }
    printed(lines.into_iter().map(|line| line + "\n").collect::<String>())
}

pub(crate) fn sync_shards(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    set_synced(world, at, call, true)
}

pub(crate) fn unsync_shards(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    set_synced(world, at, call, false)
}

fn set_synced(world: &mut World, at: &NodeName, call: &Call<'_>, is_synced: bool) -> Output {
    let Some(directory) = call.args.first().and_then(|path| world.node_mut(at).directory_mut(path)) else {
        return failed(1, "chattr: No such file or directory while trying to stat the brick\n");
    };
    directory.syncs_shards = is_synced;
    silent()
}
