//! What each round reads from the disk of a brick. A helper does that, because the disk can hang.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, IFlags, OFlags, StatxFlags, ioctl_getflags, statvfs, statx};
use serde::{Deserialize, Serialize};

use crate::error::{Outcome, Result};
use crate::layout::{BLAMED_INDEX, FOLDER, GENERATION, SHARDS, ids_in};
use crate::system::{files, mounts};

#[derive(Serialize, Deserialize)]
pub struct Inspection {
    pub stamp: String,
    pub free_blocks: u64,
    pub blocks: u64,
    /// Whether its index lists a file that the peer may have missed a change of.
    pub has_marks: bool,
    /// The text of the file. Empty if that cannot be read.
    pub generation: String,
    /// When a shard was last added or removed.
    pub shards_changed: Option<(i64, i64)>,
}

/// Fails if the file system is not mounted, or has shut down.
pub fn inspect(root: &Path) -> Result<Inspection> {
    let stamp = stamp(root)?;
    restore_deferred(root)?;
    let space = statvfs(root).at(root)?;
    Ok(Inspection {
        stamp,
        free_blocks: space.f_bavail,
        blocks: space.f_blocks,
        has_marks: ids_in(root.join(BLAMED_INDEX))?.next().transpose()?.is_some(),
        generation: files::read_text(root.join(GENERATION)).trim_end().to_owned(),
        shards_changed: root.join(SHARDS).metadata().ok().map(|it| (it.mtime(), it.mtime_nsec())),
    })
}

/// It differs for a brick that was emptied or formatted since.
pub fn stamp(root: &Path) -> Result<String> {
    let path = root.join(".glusterfs");
    let status = statx(CWD, &path, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::INO | StatxFlags::BTIME).at(&path)?;
    let has_birth = StatxFlags::from_bits_retain(status.stx_mask).contains(StatxFlags::BTIME);
    Ok(format!("{}.{}", status.stx_ino, if has_birth { status.stx_btime.tv_sec } else { 0 }))
}

/// An earlier release kept a part of the brick's index in another folder during a resync.
pub fn restore_deferred(root: &Path) -> Result<()> {
    let deferred = root.join(".glusterfs/indices/deferred");
    if !deferred.is_dir() {
        return Ok(());
    }
    for name in files::names(&deferred)? {
        fs::rename(files::child(&deferred, &name), files::child(&root.join(BLAMED_INDEX), &name)).at(&deferred)?;
    }
    fs::remove_dir(&deferred).at(deferred)
}

/// Whether the brick lists each shard in which the replicas can differ, also after a power cut.
///
/// A brick adds a shard to its index before it writes to it, and `dirsync` or `chattr +D` puts that entry on the disk at
/// once. The server of an image lets the entry end only after it has synced the shard.
pub fn has_durable_index(root: &Path) -> bool {
    let flags =
        files::open(root.join(FOLDER), OFlags::RDONLY | OFlags::DIRECTORY).ok().and_then(|it| ioctl_getflags(it).ok());
    let mount = || mounts::containing(&root.canonicalize().ok()?);
    let has_dirsync = || mount().is_some_and(|it| it.options.split(',').any(|it| it == "dirsync"));
    flags.is_some_and(|it| it.contains(IFlags::DIRSYNC) || has_dirsync())
}
