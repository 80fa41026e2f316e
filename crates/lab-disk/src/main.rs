//! `lab-disk FOLDER FILE` mounts over the file of a loop device, and makes it behave like a real disk.
//!
//! | in `FOLDER` | effect |
//! |---|---|
//! | `speed` | `FLUSH_MS MB_PER_S`: a flush takes that time, plus the time for the bytes since the last one. |
//! | `bad/KIND.POSITION` | The 4 KiB there are `unreadable`, `unwritable`, `unwritable-once` or `dead`. |
//! | `pid` | This program writes it. |
//!
//! `setfattr -n user.cut -v SEED FILE` loses writes since the last flush, as a power cut does. The disk has no seek time.

mod cache;
mod disk;

use std::ffi::OsStr;
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};
use std::{env, io, process};

use fuser::{
    Config, Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, INodeNo, LockOwner, OpenFlags, ReplyAttr,
    ReplyData, ReplyEmpty, ReplyOpen, ReplyWrite, Request, WriteFlags, XattrFlags,
};

use self::disk::Disk;

fn main() -> io::Result<()> {
    let Ok([folder, path]) = <[PathBuf; 2]>::try_from(env::args_os().skip(1).map(PathBuf::from).collect::<Vec<_>>())
    else {
        return Err(io::Error::other("usage: lab-disk FOLDER FILE"));
    };
    fs::write(folder.join("pid"), format!("{}\n", process::id()))?;
    let mut config = Config::default();
    config.n_threads = Some(2);
    fuser::mount(Disk::new(File::options().read(true).write(true).open(&path)?, folder), path, &config)
}

impl Filesystem for Disk {
    fn getattr(&self, _: &Request, _: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        let Ok(status) = self.file.metadata() else { return reply.error(Errno::EIO) };
        let attributes = FileAttr {
            // The lab recognises the loop device of a disk by this inode.
            ino: INodeNo(status.ino()),
            size: status.len(),
            blocks: 0,
            atime: UNIX_EPOCH,
            mtime: UNIX_EPOCH,
            ctime: UNIX_EPOCH,
            crtime: UNIX_EPOCH,
            kind: FileType::RegularFile,
            perm: 0o600,
            nlink: 1,
            uid: 0,
            gid: 0,
            rdev: 0,
            blksize: 0,
            flags: 0,
        };
        reply.attr(&Duration::from_secs(1), &attributes);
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
        match self.read(offset, size as usize) {
            Ok(data) => reply.data(&data),
            Err(_) => reply.error(Errno::EIO),
        }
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
        match (self.write(offset, data), data.len().try_into()) {
            (Ok(()), Ok(length)) => reply.written(length),
            _ => reply.error(Errno::EIO),
        }
    }

    fn fsync(&self, _: &Request, _: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        Disk::flush(self);
        reply.ok();
    }

    fn setxattr(
        &self,
        _: &Request,
        _: INodeNo,
        name: &OsStr,
        value: &[u8],
        _: XattrFlags,
        _: u32,
        _: bool,
        reply: ReplyEmpty,
    ) {
        let seed = String::from_utf8_lossy(value).parse().ok().filter(|_| name == "user.cut");
        match seed.map(|it| self.lose_cache(it)) {
            Some(Ok(())) => reply.ok(),
            Some(Err(_)) => reply.error(Errno::EIO),
            None => reply.error(Errno::EINVAL),
        }
    }
}
