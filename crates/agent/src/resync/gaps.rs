//! Finds the shards that a brick has lost, as after `xfs_repair`, and damaged blocks of an image.
//!
//! A client would read such a gap as zeros, and a resync would delete the shard from the other replica too.

use std::collections::HashSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::OFlags;

use super::replica::Replica;
use crate::error::{Result, fail};
use crate::layout::key_blocks::find_damage;
use crate::layout::{DEAD_BLOCKS, DISK, FOLDER, Image, SHARD_BYTES, SHARDS, blanks, require_id};
use crate::notes::{Defect, Note, Notes};
use crate::system::files;

/// A thorough search also finds short shards.
pub(super) fn missing_shards(root: &Path, image: Image, is_thorough: bool) -> Result<Vec<String>> {
    let (present, mut missing) = (HashSet::<_>::from_iter(files::names(root.join(SHARDS))?), Vec::new());
    for name in image.shards() {
        let is_short =
            || files::status(&root.join(SHARDS).join(&name)).map(|it| it.is_none_or(|it| it.len() < SHARD_BYTES));
        if !present.contains(name.as_bytes()) || (is_thorough && is_short()?) {
            missing.push(name);
        }
    }
    Ok(missing)
}

/// The header is the first file of an image, and the last one to go.
pub(super) fn has_lost_header(root: &Path) -> Result<bool> {
    Ok(root.join(FOLDER).is_dir() && !root.join(DISK).exists() && files::entries(root.join(SHARDS))?.next().is_some())
}

pub(super) fn has_gaps(root: &Path, is_thorough: bool) -> Result<bool> {
    let missing = Image::of_brick(root)?.map(|image| missing_shards(root, image, is_thorough)).transpose()?;
    // The removal of an image may have begun meanwhile.
    Ok((missing.is_some_and(|it| !it.is_empty()) && Image::of_brick(root)?.is_some()) || has_lost_header(root)?)
}

pub fn inspect(root: &Path, notes: &Notes, is_thorough: bool) -> Result<()> {
    if Image::of_brick(root).is_err() {
        notes.defects().add(Defect::Header(require_id(&root.join(DISK))?))?;
    } else if has_gaps(root, is_thorough)? {
        notes.defects().add(Defect::Gaps)?;
    }
    if is_thorough {
        _ = reserve_holes(root);
    }
    if files::entries(root.join(DEAD_BLOCKS))?.next().is_some() {
        notes.defects().add(Defect::Dead)?;
    }
    Ok(())
}

/// The server of an image frees discarded blocks for a moment. Reserving them again changes no contents.
fn reserve_holes(root: &Path) -> Result<()> {
    for name in Image::of_brick(root)?.into_iter().flat_map(Image::shards) {
        let path = root.join(SHARDS).join(name);
        if files::status(&path)?.is_some_and(|it| it.len() == SHARD_BYTES && it.blocks() * 512 < SHARD_BYTES) {
            blanks::reserve(&files::open(path, OFlags::WRONLY)?, 0, SHARD_BYTES)?;
        }
    }
    Ok(())
}

pub fn check_key_blocks(root: &Path, notes: &Notes) -> Result<()> {
    find_damage(root).map_or(Ok(()), |_| notes.defects().add(Defect::Damaged))
}

pub(super) fn require_none(replica: &Replica) -> Result<()> {
    if has_gaps(&replica.root, true)? {
        replica.notes.set(Note::Doubt)?;
        fail!("the resync has left a gap in the image");
    }
    _ = reserve_holes(&replica.root);
    replica.notes.defects().remove(Defect::Gaps)
}
