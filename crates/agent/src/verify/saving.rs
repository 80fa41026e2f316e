//! Saves every version of the files that differ.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, PermissionsExt, lchown, symlink};
use std::path::Path;

use rustix::fs::{self as calls, AtFlags, CWD, FileType, Mode, Timespec, Timestamps, XattrFlags};
use uuid::Uuid;

use super::comparison::Findings;
use super::contents::read_block;
use super::names::Names;
use super::pace::{BLOCK, ENTRY_COST, Pace};
use super::repair::UnrepairedFile;
use super::replica::{Entry, Found};
use super::set::ReplicaSet;
use super::tree::{Place, Tree};
use crate::error::{Result, fail};
use crate::system::{files, say};

/// In bytes.
pub struct Space {
    pub total: u64,
    pub free: u64,
}

/// Measures the file system of a path.
pub type Gauge = fn(&Path) -> Result<Space>;

pub fn disk_space(path: &Path) -> Result<Space> {
    let disk = calls::statvfs(path)?;
    Ok(Space { total: disk.f_blocks * disk.f_frsize, free: disk.f_bavail * disk.f_frsize })
}

pub fn require_room(copy: &Path, gauge: Gauge) -> Result<()> {
    let Space { total, free } = gauge(copy)?;
    if free < (total / 10).min(2 << 30) {
        fs::remove_file(copy)?;
        fail!("the disk is nearly full; choose another with `--save-to`");
    }
    Ok(())
}

/// Also finds the read errors that a comparison misses, because it stops at the first difference in a file.
pub fn save_versions(
    set: &ReplicaSet,
    found: &mut Findings,
    folder: &Path,
    source: Option<usize>,
    gauge: Gauge,
) -> Result<Vec<UnrepairedFile>> {
    let mut skipped = Vec::new();
    for difference in &found.differences {
        let mut failed: BTreeMap<Names, Vec<usize>> = BTreeMap::new();
        for (at, tree) in set.with_data() {
            let copies = folder.join(&tree.host);
            let mut saver = Saver { tree, copies: &copies, pace: &set.pace, gauge, left_out: Vec::new() };
            if let Err(error) = saver.save(&Place::of(&difference.path), difference.kind.is_of_names()) {
                fail!("{} cannot be saved in {}: {error}", difference.path, copies.display());
            }
            for path in saver.left_out {
                say!("{path} cannot be read on {}, so that version is not saved", tree.host);
                found.unreadable.insert(tree.host.clone());
                failed.entry(path).or_default().push(at);
            }
        }
        for (path, positions) in failed {
            let is_saved = |at: &usize| path.below(&folder.join(&set.trees[*at].host)).is_file();
            let readers = set.hosts((0..set.trees.len()).filter(is_saved));
            // Without a reader, a heal could delete the only version, which is not saved.
            if source.is_some_and(|it| positions.contains(&it)) || readers.is_empty() {
                skipped.push(UnrepairedFile { difference: difference.clone(), path, readers });
            }
        }
    }
    Ok(skipped)
}

/// Copies the files of one replica.
struct Saver<'a> {
    tree: &'a Tree,
    copies: &'a Path,
    pace: &'a Pace,
    gauge: Gauge,
    /// The files that have had a read error.
    left_out: Vec<Names>,
}

impl Saver<'_> {
    fn save(&mut self, place: &Place, with_children: bool) -> Result<()> {
        self.pace.spend(ENTRY_COST);
        let Some(Found { entry, .. }) = self.tree.look_up(place, 0)? else { return Ok(()) };
        let copy = place.path.below(self.copies);
        if copy.ancestors().skip(1).any(Path::is_symlink) {
            fail!("its directory has changed");
        }
        copy.parent().map_or(Ok(()), fs::create_dir_all)?;
        match entry.kind {
            FileType::Directory => {
                if copy.is_symlink() || !copy.is_dir() {
                    fs::create_dir(&copy)?;
                }
                if with_children {
                    self.tree.children(place.path.clone(), entry.id)?.try_for_each(|child| self.save(&child?, true))?;
                }
            }
            FileType::RegularFile => {
                if !self.copy_contents(entry.id, &copy)? {
                    self.left_out.push(place.path.clone());
                    return Ok(());
                }
            }
            FileType::Symlink => symlink(OsStr::from_bytes(&entry.target), &copy)?,
            kind => calls::mknodat(CWD, &copy, kind, Mode::empty(), calls::makedev(entry.device.0, entry.device.1))?,
        }
        copy_metadata(&entry, &copy)
    }

    /// Returns false after a read error, and leaves no partial copy.
    fn copy_contents(&self, file: Uuid, copy: &Path) -> Result<bool> {
        let (output, mut offset) = (File::create_new(copy)?, 0);
        while let Some(block) = read_block(&*self.tree.replica, file, offset, BLOCK)? {
            if block.is_empty() {
                output.set_len(offset)?;
                return Ok(true);
            }
            self.pace.spend(block.len() as u64);
            require_room(copy, self.gauge)?;
            if !files::is_zero(&block) {
                output.write_all_at(&block, offset)?;
            }
            offset += block.len() as u64;
        }
        fs::remove_file(copy)?;
        Ok(false)
    }
}

fn copy_metadata(entry: &Entry, copy: &Path) -> Result<()> {
    lchown(copy, Some(entry.owner.0), Some(entry.owner.1))?;
    if !entry.kind.is_symlink() {
        for (key, value) in &entry.attributes {
            calls::lsetxattr(copy, &key[..], value, XattrFlags::empty())?;
        }
        fs::set_permissions(copy, Permissions::from_mode(entry.mode))?;
    }
    let time = Timespec { tv_sec: entry.modified.0, tv_nsec: entry.modified.1.into() };
    let times = Timestamps { last_access: time, last_modification: time };
    Ok(calls::utimensat(CWD, copy, &times, AtFlags::SYMLINK_NOFOLLOW)?)
}
