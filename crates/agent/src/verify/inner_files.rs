//! Relates the shards of an image to the files inside it, and saves each replica's version of such a file.

use std::fmt::Display;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use rustix::fs::OFlags;

use super::contents::read_block;
use super::mismatch::Mismatch;
use super::names::Names;
use super::pace::BLOCK;
use super::saving::{disk_space, require_room};
use super::set::ReplicaSet;
use super::tree::Tree;
use crate::error::{Outcome, Result};
use crate::image::extents::MappedFile;
use crate::layout::{FOLDER, SHARD_BYTES, SHARDS};
use crate::system::files;

/// The id of the sharded file, and the number of the shard.
pub fn parse_shard(path: &Names) -> Option<(&str, u64)> {
    let [folder, name] = &path.0[..] else { return None };
    let (id, number) = str::from_utf8(name).ok()?.split_once('.')?;
    let is_id = !id.is_empty() && id.bytes().all(|it| matches!(it, b'-' | b'0'..=b'9' | b'a'..=b'f'));
    let is_shard = folder == SHARDS.as_bytes() && is_id && number.bytes().all(|it| it.is_ascii_digit());
    Some((id, number.parse().ok().filter(|_| is_shard)?))
}

pub fn shard_path(image: impl Display, number: u64) -> Names {
    Names::parse(&format!("{SHARDS}/{image}.{number}"))
}

/// The places in the image's file system, which begins with shard 1.
pub fn image_ranges(set: &ReplicaSet, difference: &Mismatch) -> Result<Vec<(u64, u64)>> {
    let base = parse_shard(&difference.path).and_then(|(_, number)| number.checked_sub(1)?.checked_mul(SHARD_BYTES));
    let Some(base) = base else { return Ok(Vec::new()) };
    for tree in &set.trees {
        if tree.find(&Names::parse(FOLDER))?.is_some() {
            return Ok(difference.evidence.ranges.iter().map(|(start, end)| (base + start, base + end)).collect());
        }
    }
    Ok(Vec::new())
}

/// Reads within one shard. Returns `None` if the replica lacks it, or cannot read it.
fn read_image(tree: &Tree, image: &str, place: u64, length: u64) -> Result<Option<Vec<u8>>> {
    let shard = shard_path(image, place / SHARD_BYTES + 1);
    let Some(found) = tree.find(&shard)? else { return Ok(None) };
    read_block(&*tree.replica, found.entry.id, place % SHARD_BYTES, length)
}

/// `inner_files` are those of the image that this node has mounted.
pub fn save_inner_files(
    set: &ReplicaSet,
    differences: &[Mismatch],
    inner_files: impl Iterator<Item = MappedFile>,
    folder: &Path,
) -> Result<()> {
    let (mut ranges, mut first_shard) = (Vec::new(), None);
    for difference in differences {
        ranges.extend(image_ranges(set, difference)?);
        first_shard = first_shard.or(parse_shard(&difference.path).filter(|_| !ranges.is_empty()));
    }
    let Some((image, _)) = first_shard else { return Ok(()) };
    for file in inner_files.filter(|it| it.is_verbatim && it.overlaps(&ranges)) {
        let path = file.path.strip_prefix("/").unwrap_or(&file.path);
        let copies = set.with_data().map(|(_, tree)| (tree, folder.join(&tree.host).join(path))).collect();
        save_file(set, image, &file, copies)?;
    }
    Ok(())
}

/// Reads each block from all replicas in turn, so that later writes of the service hardly add differences.
fn save_file(set: &ReplicaSet, image: &str, file: &MappedFile, mut copies: Vec<(&Tree, PathBuf)>) -> Result<()> {
    for (_, copy) in &copies {
        copy.parent().map_or(Ok(()), files::make_folder)?;
        files::touch(copy)?;
    }
    for extent in &file.extents {
        let mut done = 0;
        while done < extent.length {
            let place = extent.place + done;
            let size = BLOCK.min(extent.length - done).min(SHARD_BYTES - place % SHARD_BYTES);
            set.pace.spend(size);
            for (tree, copy) in std::mem::take(&mut copies) {
                let Some(block) = read_image(tree, image, place, size)? else {
                    files::remove(copy)?;
                    continue;
                };
                require_room(&copy, disk_space)?;
                files::open(&copy, OFlags::WRONLY)?.write_all_at(&block, extent.offset + done).at(&copy)?;
                copies.push((tree, copy));
            }
            done += size;
        }
    }
    copies.iter().try_for_each(|(_, copy)| files::open(copy, OFlags::WRONLY)?.set_len(file.size).at(copy))
}
