//! Mends the handles of a brick, on which a resync relies.
//!
//! A brick needs several steps to change a name, its id and its handle, so a crash can leave that half done. It also loses
//! the handle of a directory whose rename fails.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, symlink};

use brick::Name;
use rustix::io::Errno;
use uuid::Uuid;

use super::replica::{Inode, Replica};
use crate::error::{Outcome, Result};
use crate::layout::blanks::add_handle;
use crate::system::files;

/// The number of links of a file with one name.
pub const NAME_AND_HANDLE: u64 = 2;

fn target_for(name: &Name) -> Vec<u8> {
    let [first, second, ..] = name.directory.into_bytes();
    [format!("../../{first:02x}/{second:02x}/{}/", name.directory).as_bytes(), &name.text].concat()
}

pub fn is_intact(replica: &Replica, name: &Name, inode: &Inode) -> bool {
    if inode.status.is_dir() {
        return files::read_link(&replica.handle(inode.id)).is_ok_and(|it| it == target_for(name));
    }
    // A file gets no second name without a handle. Looking at each handle would mean seeking all over the disk.
    inode.status.nlink() == NAME_AND_HANDLE
        || replica.handle(inode.id).symlink_metadata().is_ok_and(|it| it.ino() == inode.status.ino())
}

pub fn complete(replica: &Replica, name: &Name) -> Result<()> {
    try_to_complete(replica, name).unless(&[Errno::EXIST, Errno::NOENT, Errno::STALE]).map(drop)
}

fn try_to_complete(replica: &Replica, name: &Name) -> Result<()> {
    // Without the lock, this could give another id to a file that a client is creating.
    let _lock = replica.lock_names(name.directory)?;
    // This adds an id and a handle, but only if the brick has not cached the name.
    let file = replica.own.find(name)?.filter(|it| !it.id.is_nil());
    let Some((file, parent)) = file.zip(replica.locate(name.directory)?) else { return Ok(()) };
    if let Some(inode) = replica.locate(file.id)? {
        remove_if_nameless(&inode)?;
    }
    if !file.is_directory() {
        return add_handle(&replica.root, file.id, &files::child(&parent.path, &name.text));
    }
    let handle = replica.handle(file.id);
    handle.parent().map_or(Ok(()), files::make_folder)?;
    if replica.name_of(file.id)?.is_some_and(|it| it != *name) {
        files::remove(&handle)?;
    }
    symlink(OsStr::from_bytes(&target_for(name)), &handle).at(&handle)
}

/// A brick deletes the handle of a directory that is looked up by its id while a client renames its parent.
pub fn keep(replica: &Replica, directory: Uuid, work: impl FnOnce() -> Result<()>) -> Result<()> {
    let name = replica.name_of(directory)?;
    let outcome = work().attempt()?;
    if let (Err(_), Some(name)) = (&outcome, name) {
        complete(replica, &name)?;
    }
    outcome
}

/// Such a file would never appear on the other brick, so its heal would never end. Returns whether it was one.
pub fn remove_if_nameless(inode: &Inode) -> Result<bool> {
    let is_nameless = inode.status.nlink() <= 1 && !inode.status.is_dir();
    if is_nameless {
        files::remove(&inode.path)?;
    }
    Ok(is_nameless)
}
