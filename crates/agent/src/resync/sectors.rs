//! Reads and writes the blocks of a file on this node's disk itself, and not in the kernel's cache.

use std::fs::{File, FileTimes};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use rustix::fs::{Advice, OFlags, XattrFlags, fadvise, fsetxattr};

use crate::error::{Result, fail};
use crate::system::calls;
use crate::system::files::{self, PAGE, Pages};

pub const SECTOR: u64 = PAGE as u64;
pub const CAPABILITIES: &str = "security.capability";

/// The process must not end while a thread has this, because the status of a file is then wrong.
static CHANGING: Mutex<()> = Mutex::new(());
static IS_ENDING: AtomicBool = AtomicBool::new(false);

/// Makes [`require_time`] fail, and waits until the status of each file is right.
pub fn finish_changes() -> impl Sized {
    IS_ENDING.store(true, Relaxed);
    CHANGING.lock()
}

/// A failing disk can need seconds for each sector.
pub fn require_time() -> Result<()> {
    if IS_ENDING.load(Relaxed) {
        fail!(Busy: "the repair was stopped");
    }
    Ok(())
}

pub struct DiskFile {
    path: PathBuf,
    pub cached: File,
    direct: File,
}

impl DiskFile {
    pub fn open(path: &Path) -> Result<Self> {
        let cached = files::open(path, OFlags::RDWR | OFlags::NOFOLLOW | OFlags::NOATIME)?;
        let flags = OFlags::RDWR | OFlags::NOATIME | OFlags::DIRECT | OFlags::DSYNC;
        let direct = files::open(format!("/proc/self/fd/{}", cached.as_raw_fd()), flags)?;
        fadvise(&cached, 0, None, Advice::Random)?;
        Ok(Self { path: path.to_owned(), cached, direct })
    }

    pub fn size(&self) -> Result<u64> {
        Ok(self.cached.metadata()?.len())
    }

    pub fn read_disk(&self, offset: u64, length: u64) -> Option<Vec<u8>> {
        files::read_direct(&self.direct, offset, files::length(length)).ok()
    }

    /// The cache comes first, because only it has the data of a write that the disk has lost.
    pub fn read(&self, offset: u64, length: u64) -> Option<Vec<u8>> {
        let mut data = vec![0; files::length(length)];
        if self.cached.read_at(&mut data, offset).is_ok_and(|it| it == data.len()) {
            Some(data)
        } else {
            self.read_disk(offset, length)
        }
    }

    /// Returns whether the disk has the data now. The first attempt can get the error of an earlier write.
    pub fn write(&self, offset: u64, data: &[u8]) -> bool {
        let mut pages = Pages::new(data.len());
        pages.bytes()[..data.len()].copy_from_slice(data);
        let is_on_disk = || self.read_disk(offset, data.len() as u64).as_deref() == Some(data);
        (0..2).any(|_| self.direct.write_at(pages.bytes(), offset).is_ok() && is_on_disk())
    }

    /// Lets a new file share a block, so that the next write goes to another one. XFS and btrfs can do that.
    pub fn set_aside(&self, offset: u64, path: &Path) -> Result<bool> {
        path.parent().map_or(Ok(()), files::make_folder)?;
        let keeper = files::open(path, OFlags::WRONLY | OFlags::CREATE | OFlags::TRUNC)?;
        let shared = calls::share_range(&self.cached, offset, SECTOR.min(self.size()?.saturating_sub(offset)), &keeper);
        // A block that was never written cannot be shared.
        let is_kept =
            shared.and_then(|()| keeper.sync_all()).and_then(|()| keeper.metadata()).is_ok_and(|it| it.blocks() > 0);
        if !is_kept {
            files::remove(path)?;
        }
        Ok(is_kept)
    }

    /// Undoes what `work` does to the status of the file. A write of its last block can also make it longer.
    pub fn keep_status(&self, work: impl FnOnce() -> Result<()>) -> Result<()> {
        let _changing = CHANGING.lock();
        let (status, capabilities) = (self.cached.metadata()?, files::attribute(&self.path, CAPABILITIES)?);
        let result = work();
        if self.size()? != status.len() {
            self.cached.set_len(status.len())?;
        }
        if let Some(value) = capabilities {
            fsetxattr(&self.cached, CAPABILITIES, &value, XattrFlags::empty())?;
        }
        self.cached.set_times(FileTimes::new().set_accessed(status.accessed()?).set_modified(status.modified()?))?;
        result
    }
}
