//! Reserves the space for a large growth directly on this node's brick. All bricks do that at the same time.
//!
//! They need no agreement, because the id of each shard follows from that of the image.

use std::collections::HashSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::OFlags;
use uuid::Uuid;

use super::jobs::report_share;
use crate::error::{Outcome, Result, fail};
use crate::layout::blanks::{self, Blank};
use crate::layout::{Image, SHARD_BYTES, SHARDS, handle, require_id};
use crate::system::files;

/// A brick has a folder of handles for the first two bytes of an id. So many shards share one, which saves creating it.
const SHARDS_PER_FOLDER: u64 = 1024;

/// Nodes with different releases can reserve at the same time, so these ids must never change.
fn blank_for(image: Image, number: u64) -> Blank {
    let name = image.shard(number);
    let group = Uuid::new_v5(&image.id, (number / SHARDS_PER_FOLDER).to_string().as_bytes());
    let mut id = Uuid::new_v5(&image.id, name.as_bytes()).into_bytes();
    id[..2].copy_from_slice(&group.as_bytes()[..2]);
    Blank { name, id: Uuid::from_bytes(id) }
}

/// An interrupted job can have left it short, or without its handle.
fn complete_shard(root: &Path, blank: &Blank) -> Result<()> {
    let path = root.join(SHARDS).join(&blank.name);
    let shard = files::open(&path, OFlags::WRONLY)?;
    let status = shard.metadata().at(&path)?;
    if status.len() < SHARD_BYTES {
        blanks::reserve(&shard, 0, SHARD_BYTES).at(&path)?;
    }
    if status.nlink() == 1 {
        // Unlike `blanks::add_handle`, this fails if another file has the handle.
        let handle = handle(root, require_id(&path)?);
        handle.parent().map_or(Ok(()), files::make_folder)?;
        fs::hard_link(&path, &handle).at(handle)?;
    }
    Ok(())
}

/// Never adds a shard that the file system has used. The last shard comes last, and so shows that all exist.
pub fn reserve(volume: &str, root: &Path, size: u64) -> Result<()> {
    let Some(image) = Image::of_brick(root)? else { fail!("brick {} has no image", root.display()) };
    let mut wanted: Vec<_> =
        (image.size / SHARD_BYTES..size / SHARD_BYTES).map(|it| blank_for(image, it + 1)).collect();
    let present: HashSet<_> = files::names(root.join(SHARDS))?.into_iter().collect();
    let (mut done, total) = (0, wanted.len() as u64);
    let last = wanted.pop().into_iter().collect();
    for part in [wanted, last] {
        let (old, new): (Vec<_>, Vec<_>) = part.into_iter().partition(|it| present.contains(it.name.as_bytes()));
        for blank in &old {
            complete_shard(root, blank)?;
            done += 1;
        }
        blanks::add(root, new, || {
            done += 1;
            if done % 256 == 0 {
                _ = report_share(volume, "reserving", done, total);
            }
        })?;
        files::sync_file_system(root)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ids_are_those_of_the_python_releases() {
        let image = Image { id: "0f8fad5b-d9cb-469f-a165-70867728950e".parse().unwrap(), size: 0 };
        for (number, id) in [
            (1, "c20809f8-69dd-568d-a7f2-9002c222d3e8"),
            (1023, "c2080d60-657b-5c7e-8bb8-2149ac02dca2"),
            (1024, "091d744e-d5d5-5fb2-aab0-e0d2e20e0ef8"),
            (70000, "8dfb0e30-b603-52cd-8670-19fdc608e8b5"),
        ] {
            assert_eq!(blank_for(image, number).id.to_string(), id);
        }
    }
}
