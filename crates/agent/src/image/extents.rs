//! Finds the files that are at certain places of a mounted image.

use std::ffi::{CString, OsStr};
use std::fmt::Write;
use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{io, iter};

use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags, StatxFlags, fstatfs, openat, statat, statx};

use super::btrfs_extents;
use super::places::Places;
use crate::error::{Outcome, Result};
use crate::layout::chunks::Chunks;
use crate::system::calls::{self, Extent};
use crate::system::time::seconds;
use crate::system::{files, say};

const BTRFS_MAGIC: u32 = 0x9123_683E;
const LAST_EXTENT: u32 = 0x1;
/// The extent has no place yet, is part of the file system's own data, or was never written.
const WITHOUT_DATA: u32 = 0x2 | 0x200 | 0x800;
const SEARCH_LIMIT: Duration = seconds(90);

pub struct MappedFile {
    pub path: PathBuf,
    pub size: u64,
    /// Whether it is a regular file whose extents have its contents as they are.
    pub is_verbatim: bool,
    pub extents: Vec<Extent>,
}

impl MappedFile {
    /// Each range has its first byte and its end.
    pub fn overlaps(&self, ranges: &[(u64, u64)]) -> bool {
        self.extents.iter().any(|it| ranges.iter().any(|&(start, end)| start < it.place + it.length && it.place < end))
    }
}

fn extents(file: &File) -> io::Result<Vec<Extent>> {
    let (mut all, mut start) = (Vec::new(), 0);
    loop {
        let next = calls::next_extents(file, start)?;
        all.extend(next.iter().filter(|it| it.flags & WITHOUT_DATA == 0));
        match next.last() {
            Some(last) if last.flags & LAST_EXTENT == 0 => start = last.offset + last.length,
            _ => return Ok(all),
        }
    }
}

/// Each name is opened relative to the descriptor of its directory, because the service can swap that for a link.
struct Walk {
    /// The device would not do, because each subvolume of btrfs has its own.
    mount: u64,
    /// Only btrfs has them.
    chunks: Option<Chunks>,
    /// From the root down.
    folders: Vec<Folder>,
}

struct Folder {
    path: PathBuf,
    file: File,
    unvisited: Vec<CString>,
}

impl Folder {
    fn open(&self, name: &CString) -> Option<(PathBuf, File)> {
        let kind = FileType::from_raw_mode(statat(&self.file, name, AtFlags::SYMLINK_NOFOLLOW).ok()?.st_mode);
        if !matches!(kind, FileType::RegularFile | FileType::Directory) {
            return None;
        }
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = openat(&self.file, name, flags, Mode::empty()).ok()?;
        Some((self.path.join(OsStr::from_bytes(name.as_bytes())), file.into()))
    }
}

fn mount_of(file: &File) -> Option<u64> {
    Some(statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::MNT_ID).ok()?.stx_mnt_id)
}

impl Walk {
    fn visit(&mut self, path: PathBuf, file: File) -> Option<MappedFile> {
        let status = file.metadata().ok().filter(|_| mount_of(&file) == Some(self.mount))?;
        let extents = match &mut self.chunks {
            Some(chunks) => btrfs_extents::extents(&file, chunks),
            None => extents(&file).map(|it| (it, true)),
        };
        if status.is_dir() {
            let names = Dir::read_from(&file).ok()?.map_while(|it| Some(it.ok()?.file_name().to_owned()));
            let unvisited = names.filter(|it| !matches!(it.as_bytes(), b"." | b"..")).collect();
            self.folders.push(Folder { path: path.clone(), file, unvisited });
        }
        let (extents, is_verbatim) = extents.ok()?;
        Some(MappedFile { path, size: status.len(), is_verbatim: is_verbatim && status.is_file(), extents })
    }

    fn next(&mut self) -> Option<MappedFile> {
        loop {
            let folder = self.folders.last_mut()?;
            let Some(name) = folder.unvisited.pop() else {
                self.folders.pop();
                continue;
            };
            if let Some(mapped) = folder.open(&name).and_then(|(path, file)| self.visit(path, file)) {
                return Some(mapped);
            }
        }
    }
}

/// All files and directories. It follows no link, enters no other mount, and skips what vanishes meanwhile.
pub fn mapped_files(root: &Path) -> impl Iterator<Item = MappedFile> + use<> {
    let mut walk = Walk { mount: 0, chunks: None, folders: Vec::new() };
    let top = files::open(root, OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW).ok().and_then(|top| {
        walk.mount = mount_of(&top)?;
        walk.chunks = (u32::try_from(fstatfs(&top).ok()?.f_type) == Ok(BTRFS_MAGIC)).then(Chunks::default);
        walk.visit(root.to_owned(), top)
    });
    top.into_iter().chain(iter::from_fn(move || walk.next()))
}

pub fn mounted_root(volume: &str) -> Option<PathBuf> {
    Places::of_service(volume).mounted_root()
}

/// Each group is a JSON list of ranges. Prints the paths for each, or null if the image is not mounted here.
pub(super) fn print_files(volume: &str, groups: &[&str]) -> Result<()> {
    let Some(root) = mounted_root(volume) else {
        say!("null");
        return Ok(());
    };
    let groups = groups.iter().map(|it| Ok(serde_json::from_str(it)?)).collect::<Result<Vec<Vec<(u64, u64)>>>>()?;
    // A file system that has shut down must not look empty.
    fs::metadata(&root).at(&root)?;
    let (mut found, began) = (vec![Vec::new(); groups.len()], Instant::now());
    let has_time = |_: &MappedFile| began.elapsed() <= SEARCH_LIMIT;
    for file in mapped_files(&root).take_while(has_time) {
        for (_, paths) in groups.iter().zip(&mut found).filter(|(ranges, _)| file.overlaps(ranges)) {
            paths.push(printable(&file.path));
        }
    }
    // Most snapshots share a block, so one of them is enough.
    let mut in_snapshots = mapped_files(&Places::of_service(volume).snapshots()).take_while(has_time);
    while groups.iter().zip(&found).any(|(ranges, paths)| !ranges.is_empty() && paths.is_empty())
        && let Some(file) = in_snapshots.next()
    {
        for (_, paths) in groups.iter().zip(&mut found).filter(|(ranges, it)| it.is_empty() && file.overlaps(ranges)) {
            paths.push(printable(&file.path));
        }
    }
    let is_complete = began.elapsed() <= SEARCH_LIMIT;
    for paths in &mut found {
        paths.sort();
    }
    let answers: Vec<_> = found.iter().map(|paths| (is_complete || !paths.is_empty()).then_some(paths)).collect();
    say!("{}", serde_json::to_string(&answers)?);
    Ok(())
}

/// A byte that is not UTF-8 becomes `\xNN`.
fn printable(path: &Path) -> String {
    let mut text = String::new();
    for chunk in path.as_os_str().as_bytes().utf8_chunks() {
        text.push_str(chunk.valid());
        for byte in chunk.invalid() {
            _ = write!(text, "\\x{byte:02x}");
        }
    }
    text
}
