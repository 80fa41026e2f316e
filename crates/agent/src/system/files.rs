//! Reads, replaces and locks files.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata, Permissions};
use std::io::Write;
use std::ops::Range;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::{self as calls, Mode, OFlags, SeekFrom};
use rustix::io::Errno;

use crate::error::{NO_SUCH_PATH, Outcome, Result};

/// The block size of disks, of the kernel's cache and of an image.
pub const PAGE: usize = 4096;

/// A new file belongs only to root.
pub fn open(path: impl AsRef<Path>, flags: OFlags) -> Result<File> {
    Ok(calls::open(path.as_ref(), flags | OFlags::CLOEXEC, Mode::RUSR | Mode::WUSR).at(path)?.into())
}

/// `None` if it does not exist. A symbolic link is not followed.
pub fn status(path: &Path) -> Result<Option<Metadata>> {
    fs::symlink_metadata(path).at(path).unless(NO_SUCH_PATH)
}

/// Empty if the file cannot be read.
pub fn read_text(path: impl AsRef<Path>) -> String {
    String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned()
}

pub fn write(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) -> Result<()> {
    open(&path, OFlags::WRONLY | OFlags::CREATE | OFlags::TRUNC)?.write_all(contents.as_ref()).at(path)
}

/// Creates an empty file, unless there is one.
pub fn touch(path: impl AsRef<Path>) -> Result<()> {
    open(path, OFlags::WRONLY | OFlags::CREATE).map(drop)
}

/// Returns whether there was such a file.
pub fn remove(path: impl AsRef<Path>) -> Result<bool> {
    Ok(fs::remove_file(&path).at(path).unless(NO_SUCH_PATH)?.is_some())
}

pub fn remove_tree(path: &Path) -> Result<()> {
    match status(path)? {
        Some(status) if status.is_dir() => fs::remove_dir_all(path).at(path),
        _ => remove(path).map(drop),
    }
}

pub fn make_folder(path: impl AsRef<Path>) -> Result<()> {
    fs::create_dir_all(&path).at(path)
}

/// Empty if the folder does not exist.
pub fn entries(folder: impl AsRef<Path>) -> Result<impl Iterator<Item = Result<fs::DirEntry>>> {
    let listing = fs::read_dir(&folder).at(&folder).unless(NO_SUCH_PATH)?;
    Ok(listing.into_iter().flatten().map(move |entry| entry.at(&folder)))
}

pub fn names(folder: impl AsRef<Path>) -> Result<Vec<Vec<u8>>> {
    entries(folder)?.map(|entry| Ok(entry?.file_name().into_vec())).collect()
}

/// The name can have any bytes.
pub fn child(folder: &Path, name: &[u8]) -> PathBuf {
    folder.join(OsStr::from_bytes(name))
}

pub fn read_link(path: &Path) -> Result<Vec<u8>> {
    Ok(fs::read_link(path).at(path)?.into_os_string().into_vec())
}

pub fn sync(path: impl AsRef<Path>) -> Result<()> {
    open(&path, OFlags::RDONLY | OFlags::NONBLOCK)?.sync_all().at(path)
}

/// Also fails if a write has failed since the last call.
pub fn sync_file_system(path: impl AsRef<Path>) -> Result<()> {
    calls::syncfs(open(&path, OFlags::RDONLY)?).at(path)
}

/// Creates it so that it outlasts a power cut.
pub fn make_durable_folder(folder: &Path) -> Result<()> {
    let Some(parent) = folder.parent().filter(|_| !folder.is_dir()) else { return Ok(()) };
    make_durable_folder(parent)?;
    make_folder(folder)?;
    sync(parent)
}

/// A reader, and a power cut, leave the old or the new text.
pub fn replace(path: &Path, text: &str, mode: u32) -> Result<()> {
    let folder = path.parent().unwrap_or(path);
    let mut draft = tempfile::Builder::new().suffix(".new").tempfile_in(folder).at(path)?;
    draft.as_file().set_permissions(Permissions::from_mode(mode))?;
    draft.write_all(text.as_bytes()).and_then(|()| draft.as_file().sync_all()).at(path)?;
    draft.persist(path).map_err(|it| it.error).at(path)?;
    sync(folder)
}

/// Waits for a lock, which ends with the result. No child inherits it.
pub fn lock(path: &Path) -> Result<File> {
    path.parent().map_or(Ok(()), make_folder)?;
    let file = open(path, OFlags::RDWR | OFlags::CREATE)?;
    file.lock().at(path)?;
    Ok(file)
}

/// `None` if the file or its attribute does not exist. A symbolic link is not followed.
pub fn attribute(path: &Path, key: impl AsRef<[u8]>) -> Result<Option<Vec<u8>>> {
    let value = read_sized(|buffer| calls::lgetxattr(path, key.as_ref(), buffer));
    value.at(path).unless(&[Errno::NOENT, Errno::NOTDIR, Errno::NODATA])
}

pub fn attribute_names(path: &Path) -> Result<Vec<Vec<u8>>> {
    let list = read_sized(|buffer| calls::llistxattr(path, buffer)).at(path)?;
    Ok(list.split(|it| *it == 0).filter(|it| !it.is_empty()).map(<[u8]>::to_vec).collect())
}

/// Few attributes are large, and none has more than 64 KiB.
fn read_sized(read: impl Fn(&mut [u8]) -> rustix::io::Result<usize>) -> rustix::io::Result<Vec<u8>> {
    let with_room = |room| {
        let mut buffer = vec![0; room];
        let length = read(&mut buffer)?;
        buffer.truncate(length);
        Ok(buffer)
    };
    with_room(512).or_else(|errno| if errno == Errno::RANGE { with_room(1 << 16) } else { Err(errno) })
}

/// Where the first byte from this offset on is that may have been written, or `u64::MAX`.
pub fn next_data(file: &File, offset: u64) -> u64 {
    calls::seek(file, SeekFrom::Data(offset))
        .unwrap_or_else(|errno| if errno == Errno::NXIO { u64::MAX } else { offset })
}

/// Cuts a range into the parts that may have been written, and the holes or reserved parts, for which the flag is false.
pub fn extents(file: &File, range: &Range<u64>) -> Vec<(Range<u64>, bool)> {
    let (mut parts, mut start) = (Vec::new(), range.start);
    while start < range.end {
        let data = next_data(file, start);
        let hole = || calls::seek(file, SeekFrom::Hole(start)).ok().filter(|it| *it > start).unwrap_or(range.end);
        let end = range.end.min(if data > start { data } else { hole() });
        parts.push((start..end, data == start));
        start = end;
    }
    parts
}

/// It stops short only at the end of the file. One read would also stop before a bad sector.
pub fn read_at(file: &File, offset: u64, length: usize) -> Result<Vec<u8>> {
    let (mut data, mut done) = (vec![0; length], 0);
    while done < length {
        match file.read_at(&mut data[done..], offset + done as u64)? {
            0 => break,
            more => done += more,
        }
    }
    data.truncate(done);
    Ok(data)
}

pub fn is_zero(data: &[u8]) -> bool {
    data.chunks(PAGE).all(|page| *page == [0; PAGE][..page.len()])
}

/// Whole pages of zeros, at an address that direct I/O accepts.
pub struct Pages {
    memory: Vec<u8>,
    start: usize,
}

impl Pages {
    pub fn new(least_bytes: usize) -> Self {
        let mut memory = vec![0; least_bytes.next_multiple_of(PAGE) + PAGE];
        let start = memory.as_ptr().align_offset(PAGE);
        memory.truncate(start + least_bytes.next_multiple_of(PAGE));
        Self { memory, start }
    }

    pub fn bytes(&mut self) -> &mut [u8] {
        &mut self.memory[self.start..]
    }
}

/// One read from a file that is open for direct I/O.
pub fn read_direct(file: &File, offset: u64, length: usize) -> Result<Vec<u8>> {
    let mut pages = Pages::new(length);
    let done = file.read_at(pages.bytes(), offset)?;
    Ok(pages.bytes()[..done.min(length)].to_vec())
}

/// The length of a piece that is in memory.
pub fn length(bytes: u64) -> usize {
    bytes.try_into().expect("a piece has at most a few MiB")
}
