//! A file that takes up room for data and for metadata, so that a rollback has both on full storage.
//!
//! btrfs keeps the two apart. Once data has taken all of the device, metadata cannot grow, and a snapshot can fail although
//! much is free. The attributes of this file make it set enough aside early.

use std::path::{Path, PathBuf};

use rustix::fs::{OFlags, XattrFlags, fsetxattr};

use super::policy;
use super::store::Room;
use crate::error::{Outcome, Result};
use crate::layout::blanks;
use crate::system::commands::{Run, command};
use crate::system::files;

/// Each fills a block of metadata. Together, they have more than the 8 MiB with which btrfs begins.
const ATTRIBUTES: u32 = 600;
const ATTRIBUTE_BYTES: usize = 15_000;

fn path(top: &Path) -> PathBuf {
    top.join("reserve")
}

pub fn set_metadata_aside(top: &Path) -> Result<()> {
    let (path, key) = (path(top), |number| format!("trusted.{number}"));
    if files::attribute(&path, key(ATTRIBUTES))?.is_some() {
        return Ok(());
    }
    let file = files::open(&path, OFlags::WRONLY | OFlags::CREATE)?;
    (1..=ATTRIBUTES).try_for_each(|it| fsetxattr(&file, key(it), &[0; ATTRIBUTE_BYTES], XattrFlags::empty())).at(path)
}

/// Does nothing while the storage is short of room.
pub fn refill(top: &Path, Room { size, free }: Room) -> Result<()> {
    let (path, bytes) = (path(top), (size / 64).clamp(32 << 20, 1 << 30));
    let is_filled = files::status(&path)?.is_some_and(|it| it.len() >= bytes);
    if is_filled || policy::is_scarce(Room { size, free: free.saturating_sub(bytes) }) {
        return Ok(());
    }
    set_metadata_aside(top)?;
    blanks::reserve(&files::open(&path, OFlags::WRONLY)?, 0, bytes).at(path)
}

/// Returns whether there was a reserve.
pub fn spend(top: &Path) -> Result<bool> {
    let has_existed = files::remove(path(top))?;
    command!("btrfs", "filesystem", "sync", top).run().map(|_| has_existed)
}
