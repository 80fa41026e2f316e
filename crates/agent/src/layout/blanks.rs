//! Creates empty shards of an image directly on a brick. A client needs dozens of requests for each one.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, FallocateFlags, IFlags, OFlags, XattrFlags};
use rustix::fs::{fallocate, fsetxattr, ioctl_getflags, ioctl_setflags, linkat};
use rustix::io::Errno;
use uuid::Uuid;

use super::{ID_KEY, SHARD_BYTES, SHARDS, SHARDS_ID, handle};
use crate::error::{Outcome, Result};
use crate::system::crew::Crew;
use crate::system::files;

/// With `dirsync`, each new name waits for the disk. Those in different folders share that wait.
const LINKING_THREADS: usize = 4;
/// GlusterFS ends this key with a hash of the value, but reads any key with the prefix.
const NAME_KEY: &str = "trusted.gfid2path.0000000000000000";

pub struct Blank {
    pub name: String,
    pub id: Uuid,
}

/// A new shard has no name yet, and so does not inherit the flag `chattr +S`. A service that release 0.3 has started
/// relies on it.
pub fn inherit_flag(root: &Path, shard: &File) -> Result<()> {
    if ioctl_getflags(files::open(root.join(SHARDS), OFlags::RDONLY)?)?.contains(IFlags::SYNC) {
        ioctl_setflags(shard, ioctl_getflags(shard)? | IFlags::SYNC)?;
    }
    Ok(())
}

pub fn reserve(file: &File, offset: u64, length: u64) -> Result<()> {
    Ok(fallocate(file, FallocateFlags::empty(), offset, length)?)
}

/// Calls `on_added` for each shard. It gets its name only when it is complete, so this can be interrupted.
pub fn add(root: &Path, blanks: impl IntoIterator<Item = Blank>, mut on_added: impl FnMut()) -> Result<()> {
    let unnamed = blanks.into_iter().map(|blank| Ok((create(root, &blank)?, blank)));
    let publish = |(): &(), (file, blank): &(File, Blank)| publish(root, file, blank);
    Crew::of(LINKING_THREADS, || ()).run(unnamed, publish, |_, outcome| outcome.map(|()| on_added()))
}

fn create(root: &Path, blank: &Blank) -> Result<File> {
    let file = files::open(root.join(".glusterfs"), OFlags::TMPFILE | OFlags::WRONLY)?;
    fsetxattr(&file, ID_KEY, blank.id.as_bytes(), XattrFlags::empty())?;
    fsetxattr(&file, NAME_KEY, format!("{SHARDS_ID}/{}", blank.name).as_bytes(), XattrFlags::empty())?;
    reserve(&file, 0, SHARD_BYTES)?;
    inherit_flag(root, &file)?;
    Ok(file)
}

/// The brick adds a missing handle by itself.
fn publish(root: &Path, file: &File, blank: &Blank) -> Result<()> {
    let path = root.join(SHARDS).join(&blank.name);
    let named = linkat(CWD, format!("/proc/self/fd/{}", file.as_raw_fd()), CWD, &path, AtFlags::SYMLINK_FOLLOW);
    if named.at(&path).unless(&[Errno::EXIST])?.is_some() {
        files::remove(handle(root, blank.id))?;
        add_handle(root, blank.id, &path)?;
    }
    Ok(())
}

/// For a file that is no directory.
pub fn add_handle(root: &Path, id: Uuid, path: &Path) -> Result<()> {
    let handle = handle(root, id);
    handle.parent().map_or(Ok(()), files::make_folder)?;
    fs::hard_link(path, &handle).at(&handle).unless(&[Errno::EXIST]).map(drop)
}
