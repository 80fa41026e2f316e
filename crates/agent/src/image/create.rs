//! Creates an image, and grows it.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::Path;

use brick::{Brick, Name, ROOT};
use rustix::fs::OFlags;
use uuid::Uuid;

use super::claim::lock_disk;
use super::client::{brick_clients, image_id, shard_path};
use super::filesystem::end_claim;
use super::jobs::{report, report_share};
use super::places::Places;
use super::server::Server;
use super::session::{with_device, with_files, with_sharded_volume};
use super::{btrfs, header, loop_device, xfs};
use crate::error::{Outcome, Result, fail};
use crate::layout::header::{Filesystem, Header, ImageState, SnapshotCounts};
use crate::layout::{FOLDER, Image, SHARD_BYTES, SHARDS, SHARDS_ID, blanks};
use crate::system::commands::{Run, command};
use crate::system::crew::Crew;
use crate::system::files;
use crate::system::time::seconds;

/// Each new shard waits for the disks several times.
const THREADS: usize = 4;
/// These are at the root of a volume, but belong to GlusterFS or to the image.
pub const INTERNAL: [&str; 3] = [FOLDER, SHARDS, ".trashcan"];

/// What the spec says about an image.
pub struct Shape<'a> {
    pub size: u64,
    /// A new image has btrfs with them, and XFS without.
    pub snapshots: Option<SnapshotCounts>,
    pub outline: &'a [&'a str],
}

pub fn is_internal(name: &OsStr) -> bool {
    INTERNAL.iter().any(|it| name == *it)
}

/// The other names at the root of a volume.
pub fn user_files(root: &Path) -> Result<Vec<OsString>> {
    let names = fs::read_dir(root).at(root)?.map(|entry| Ok(entry.at(root)?.file_name()));
    names.filter(|name: &Result<OsString>| !name.as_ref().is_ok_and(|it| is_internal(it))).collect()
}

/// Whether the last shard exists on this brick. It comes last, also in `reserve`.
fn has_reserved(brick: &Brick, image: Image) -> Result<bool> {
    let last = Name::new(SHARDS_ID, image.shard(image.size / SHARD_BYTES));
    Ok(brick.find(&last)?.is_some_and(|it| it.size == SHARD_BYTES))
}

/// A client could not give the folder of the shards its fixed id.
fn add_folder(places: &Places) -> Result<()> {
    for client in brick_clients(places)? {
        let brick = Brick::new(client.settings);
        if brick.find_id(SHARDS_ID)?.is_none() {
            brick.make_directory(&Name::new(ROOT, SHARDS), SHARDS_ID)?;
        }
    }
    Ok(())
}

/// Reserves the space on the bricks, so that no write of the service can find them full.
fn allocate(places: &Places, start: u64, end: u64) -> Result<()> {
    let (id, mut is_reserved) = (image_id(places)?, true);
    for client in brick_clients(places)? {
        is_reserved = is_reserved && has_reserved(&Brick::new(client.settings), Image { id, size: end })?;
    }
    if !is_reserved {
        add_shards(places, id, start, end)?;
    }
    header::raise_allocated(places, end)
}

fn add_shards(places: &Places, id: Uuid, start: u64, end: u64) -> Result<()> {
    let add = |(): &(), number: &u64| {
        let path = shard_path(places, id, *number);
        blanks::reserve(&files::open(&path, OFlags::WRONLY | OFlags::CREATE)?, 0, SHARD_BYTES).at(path)
    };
    let last = end / SHARD_BYTES;
    Crew::of(THREADS, || ()).run((start / SHARD_BYTES + 1..last).map(Ok), add, |number, outcome| {
        outcome.and_then(|()| report_share(&places.volume, "allocating", number * SHARD_BYTES - start, end - start))
    })?;
    add(&(), &last)
}

/// Formats only an image whose header says that it is new. Any earlier attempt may have been interrupted.
pub fn create(volume: &str, &Shape { size, snapshots, .. }: &Shape<'_>, state: ImageState) -> Result<()> {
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
        add_folder(&places)?;
        allocate(&places, 0, size)?;
        drop(lock);
        with_device(&places, || {
            if is_new()? {
                make_file_system(&places, size, snapshots, state)?;
            }
            end_claim(&places, false)
        })
    })
}

fn make_file_system(places: &Places, size: u64, snapshots: Option<SnapshotCounts>, state: ImageState) -> Result<()> {
    report(&places.volume, "formatting")?;
    // The root directory gets the owner and the mode that the volume's has.
    let owner = fs::metadata(places.sharded()).at(places.sharded())?;
    (if snapshots.is_some() { btrfs::format } else { xfs::format })(places, size, &owner)?;
    header::change(places, |header| (header.state, header.size, header.snapshots) = (state, size, snapshots))
}

pub fn adjust(volume: &str, &Shape { size, snapshots, outline }: &Shape<'_>) -> Result<()> {
    with_files(volume, |places, root| {
        let (old_size, kind) = header::read(places).map(|it| (it.size, it.filesystem()))?;
        if old_size < size {
            if loop_device::lacks_server(places)? {
                fail!(Refused: "release 0.3 has mounted the image on volume {volume}, which grows only after `bricklayer service restart`");
            }
            allocate(places, old_size, size)?;
            let allocated = header::allocated(places)?;
            Server::grow(places, allocated)?;
            loop_device::await_size(places, allocated)?;
            match kind {
                Filesystem::Xfs => command!("xfs_growfs", "-d", root).run()?,
                Filesystem::Btrfs => command!("btrfs", "filesystem", "resize", "max", root).run()?,
            };
            files::sync_file_system(root)?;
        }
        header::change(places, |header| {
            header.size = header.size.max(size);
            header.snapshots = header.snapshots.map(|before| snapshots.unwrap_or(before));
            header.outline = outline.iter().map(ToString::to_string).collect();
        })
    })
}
