//! Answers the kernel's requests for the one file of the server.

use std::ffi::OsStr;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, UNIX_EPOCH};

use fuser::{
    Errno, FallocateFlags, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo, KernelConfig,
    LockOwner, Notifier, OpenFlags, ReplyAttr, ReplyData, ReplyEmpty, ReplyEntry, ReplyOpen, ReplyWrite, Request,
    WriteFlags,
};
use parking_lot::Mutex;

use super::commits::{Commits, Way};
use super::shards::Shards;
use crate::error::{Outcome, Result};
use crate::system::calls::Transfers;
use crate::system::files::Pages;

const FILE: INodeNo = INodeNo(2);
pub const MOST_REQUEST_BYTES: u32 = 1 << 20;
/// The depth of a loop device's queue.
const MOST_REQUESTS: u16 = 128;
/// So `losetup` does not hang while the bricks stall.
const VALID_FOR: Duration = Duration::from_secs(1 << 30);

pub struct ImageFile {
    shards: Arc<Shards>,
    size: FileSize,
    commits: Mutex<Commits>,
    tools: Mutex<Vec<Tools>>,
}

impl ImageFile {
    pub fn new(shards: Arc<Shards>, commits: Commits, size: FileSize, threads: usize) -> Result<Self> {
        let tools = |_| {
            Ok(Tools { transfers: Transfers::new().at("io_setup")?, buffer: Pages::new(MOST_REQUEST_BYTES as usize) })
        };
        Ok(Self {
            shards,
            size,
            commits: Mutex::new(commits),
            tools: Mutex::new((0..threads).map(tools).collect::<Result<_>>()?),
        })
    }

    fn with_tools<T>(&self, length: usize, work: impl FnOnce(&mut Transfers, &mut [u8]) -> T) -> T {
        let mut tools = self.tools.lock().pop().expect("each thread has tools");
        let result = work(&mut tools.transfers, &mut tools.buffer.bytes()[..length]);
        self.tools.lock().push(tools);
        result
    }
}

#[derive(Clone)]
pub struct FileSize(Arc<AtomicU64>);

impl FileSize {
    pub fn new(bytes: u64) -> Self {
        Self(Arc::new(bytes.into()))
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }

    /// The kernel would ignore a new size in an answer while writes end. It always takes one from data beyond the end.
    pub fn raise(&self, bytes: u64, kernel: &Notifier) {
        if self.0.fetch_max(bytes, Ordering::SeqCst) < bytes {
            _ = kernel.store(FILE, bytes - 1, &[0]);
        }
    }
}

fn attributes(ino: INodeNo, size: u64) -> FileAttr {
    FileAttr {
        ino,
        size,
        blocks: 0,
        atime: UNIX_EPOCH,
        mtime: UNIX_EPOCH,
        ctime: UNIX_EPOCH,
        crtime: UNIX_EPOCH,
        kind: if ino == FILE { FileType::RegularFile } else { FileType::Directory },
        perm: 0o700,
        nlink: 1,
        uid: 0,
        gid: 0,
        rdev: 0,
        blksize: 0,
        flags: 0,
    }
}

/// What a thread needs for a request.
struct Tools {
    transfers: Transfers,
    /// The kernel cuts a request to GlusterFS at pages of its memory, and the direct I/O of a brick needs whole blocks.
    buffer: Pages,
}

impl Filesystem for ImageFile {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        config.set_max_write(MOST_REQUEST_BYTES).map_err(|_| io::ErrorKind::InvalidInput)?;
        _ = config.set_max_background(MOST_REQUESTS);
        Ok(())
    }

    fn lookup(&self, _: &Request, _: INodeNo, _: &OsStr, reply: ReplyEntry) {
        reply.entry(&VALID_FOR, &attributes(FILE, self.size.get()), Generation(0));
    }

    fn getattr(&self, _: &Request, ino: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        reply.attr(&VALID_FOR, &attributes(ino, self.size.get()));
    }

    fn open(&self, _: &Request, _: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        reply.opened(FileHandle(0), FopenFlags::FOPEN_DIRECT_IO);
    }

    fn read(
        &self,
        _: &Request,
        _: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        self.with_tools(size as usize, |transfers, data| match self.shards.read(transfers, offset, data) {
            Ok(()) => reply.data(data),
            Err(_) => reply.error(Errno::EIO),
        });
    }

    fn write(
        &self,
        _: &Request,
        _: INodeNo,
        _: FileHandle,
        offset: u64,
        data: &[u8],
        _: WriteFlags,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let (way, began) = (self.commits.lock().way_for(data.len()), Instant::now());
        let outcome = self.with_tools(data.len(), |transfers, copy| {
            copy.copy_from_slice(data);
            self.shards.write(transfers, offset, copy, way == Some(Way::SyncedWrite))
        });
        match (outcome, data.len().try_into()) {
            (Ok(()), Ok(length)) => reply.written(length),
            _ => reply.error(Errno::EIO),
        }
        if way == Some(Way::WriteThenSync) {
            // The flush waits for this, and reports its failure.
            _ = self.shards.flush();
        }
        if let Some(way) = way {
            self.commits.lock().note_time(way, began.elapsed());
        }
    }

    /// This is how a loop device discards. It would ask the same to zero a range, but XFS never needs that.
    fn fallocate(
        &self,
        _: &Request,
        _: INodeNo,
        _: FileHandle,
        offset: u64,
        length: u64,
        mode: FallocateFlags,
        reply: ReplyEmpty,
    ) {
        match usize::try_from(length) {
            Ok(length) if mode.contains(FallocateFlags::FALLOC_FL_PUNCH_HOLE) => {
                self.shards.discard(offset, length);
                reply.ok();
            }
            _ => reply.error(Errno::EOPNOTSUPP),
        }
    }

    /// Any error is `EIO`. After `ENOSYS`, the kernel would take each later flush for a success.
    fn fsync(&self, _: &Request, _: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        self.commits.lock().note_flush();
        match self.shards.flush() {
            Ok(()) => reply.ok(),
            Err(_) => reply.error(Errno::EIO),
        }
    }
}
