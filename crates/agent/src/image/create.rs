//! Creates an image, and grows it.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use brick::{Brick, Name};
use rustix::fs::OFlags;

use super::claim::lock_disk;
use super::client::{brick_clients, image_id, sync_first_shard};
use super::filesystem::release_image;
use super::jobs::{report, report_share};
use super::places::Places;
use super::session::{with_device, with_files, with_sharded_volume};
use super::{header, loop_device};
use crate::error::{Outcome, Result, fail};
use crate::layout::header::{Header, ImageState};
use crate::layout::{FOLDER, Image, SHARD_BYTES, SHARDS, SHARDS_ID, blanks};
use crate::system::commands::{Run, command};
use crate::system::files;
use crate::system::time::seconds;

/// The service's writes wait while a piece is allocated.
const PIECE_BYTES: u64 = 4 * SHARD_BYTES;
/// XFS needs two groups of at least this size.
const LEAST_GROUP_BYTES: u64 = 16 << 20;
/// These are at the root of a volume, but belong to GlusterFS or to the image.
pub const INTERNAL: [&str; 3] = [FOLDER, SHARDS, ".trashcan"];

pub fn is_internal(name: &OsStr) -> bool {
    INTERNAL.iter().any(|it| name == *it)
}

/// The other names at the root of a volume.
pub fn user_files(root: &Path) -> Result<Vec<OsString>> {
    let names = fs::read_dir(root).at(root)?.map(|entry| Ok(entry.at(root)?.file_name()));
    names.filter(|name: &Result<OsString>| !name.as_ref().is_ok_and(|it| is_internal(it))).collect()
}

/// Whether `reserve` has ended on this brick.
fn has_reserved(brick: &Brick, size: u64) -> Result<bool> {
    let last = Name::new(SHARDS_ID, Image { id: image_id(brick)?, size }.shard(size / SHARD_BYTES));
    Ok(brick.find_id(SHARDS_ID)?.is_some() && brick.find(&last)?.is_some_and(|it| it.size == SHARD_BYTES))
}

/// Reserves the space on the bricks, so that no write of the service can find them full.
fn allocate(places: &Places, start: u64, end: u64) -> Result<()> {
    let mut is_reserved = true;
    for client in brick_clients(places)? {
        is_reserved = is_reserved && has_reserved(&Brick::new(client.settings), end)?;
    }
    let disk = files::open(places.disk(), OFlags::WRONLY)?;
    if !is_reserved {
        for offset in (start..end).step_by(files::length(PIECE_BYTES)) {
            report_share(&places.volume, "allocating", offset - start, end - start)?;
            blanks::reserve(&disk, SHARD_BYTES + offset, PIECE_BYTES.min(end - offset))?;
        }
    } else if disk.metadata()?.len() < SHARD_BYTES + end {
        disk.set_len(SHARD_BYTES + end)?;
    }
    sync_first_shard(places, &disk)
}

/// Formats only an image whose header says that it is new. Any earlier attempt may have been interrupted.
pub fn create(volume: &str, size: u64, state: ImageState) -> Result<()> {
    let places = Places::of_job(volume);
    let is_new = || header::read(&places).map(|it| it.state == ImageState::New);
    with_sharded_volume(&places, || {
        if state == ImageState::Live && !user_files(&places.sharded())?.is_empty() {
            fail!(Refused: "volume {volume} has files, which an empty image would hide");
        }
        files::make_folder(places.sharded().join(FOLDER))?;
        files::touch(places.disk())?;
        let lock = lock_disk(&places, seconds(0))?;
        if fs::metadata(places.disk()).at(places.disk())?.len() == 0 {
            header::write(&places, Header::new())?;
        }
        if !is_new()? {
            return Ok(());
        }
        allocate(&places, 0, size)?;
        drop(lock);
        with_device(&places, || {
            if is_new()? {
                make_file_system(&places, size, state)?;
            }
            release_image(&places, false)
        })
    })
}

fn make_file_system(places: &Places, size: u64, state: ImageState) -> Result<()> {
    report(&places.volume, "formatting")?;
    let (root, layout) = (fs::metadata(places.sharded()).at(places.sharded())?, places.run.join("root.proto"));
    // The root directory gets the owner and the mode that the volume's has.
    files::write(&layout, format!("-\n0 0\nd--{:03o} {} {}\n$\n", root.mode() & 0o777, root.uid(), root.gid()))?;
    // XFS keeps the size of its groups when it grows, and a mount reads each one. So the first is as large as it can be.
    let geometry = format!("size={size},agsize={}", size.saturating_sub(LEAST_GROUP_BYTES).min(1 << 39));
    let mut mkfs = command!("mkfs.xfs", "-q", "-f", "-K", "-d", geometry, "-l", "agnum=0", "-p", layout);
    // Newer features would keep an older node from mounting it.
    mkfs.args(common_features(places)).arg(&places.device).run()?;
    header::change(places, |header| (header.state, header.size) = (state, size))
}

/// xfsprogs has a file with the features of each long-term kernel. Debian 12 cannot read its own, and needs none.
fn common_features(places: &Places) -> &'static [&'static str] {
    let options = &["-c", "options=/usr/share/xfsprogs/mkfs/lts_5.15.conf"];
    if command!("mkfs.xfs", "-N", "-f").args(options).arg(&places.device).run().is_ok() { options } else { &[] }
}

pub fn adjust(volume: &str, size: u64, outline: &[&str]) -> Result<()> {
    with_files(volume, |places, root| {
        let old_size = header::read(places)?.size;
        if old_size < size {
            allocate(places, old_size, size)?;
            loop_device::follow_size(places)?;
            command!("xfs_growfs", "-d", root).run()?;
            files::sync_file_system(root)?;
        }
        header::change(places, |header| {
            header.size = header.size.max(size);
            header.outline = outline.iter().map(ToString::to_string).collect();
        })
    })
}
