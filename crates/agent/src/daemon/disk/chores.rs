//! The regular work on a brick that no decision waits for.

use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, OFlags, fallocate, removexattr, statvfs};
use serde::{Deserialize, Serialize};

use super::logs;
use crate::error::Result;
use crate::layout::{DAMAGE_KEY, blanks, read_graph};
use crate::notes::{Defect, Note, Notes};
use crate::resync::{self, Replica, gaps, marks};
use crate::system::files;

pub const BALLAST: &str = ".glusterfs/bricklayer-ballast";

#[derive(Serialize, Deserialize)]
pub struct Chores {
    pub host: String,
    pub finds_leftovers: bool,
    pub reserves_logs: bool,
    pub checks_key_blocks: bool,
}

impl Chores {
    pub fn run(&self, volume: &str, bricks: &[PathBuf], notes: &Notes) {
        for root in bricks {
            _ = keep_ballast(root);
            _ = report_repaired_blocks(root, notes);
            if self.reserves_logs {
                _ = reserve_log(root);
            }
            if self.checks_key_blocks {
                _ = gaps::check_key_blocks(root, notes);
            }
        }
        if self.finds_leftovers
            && let Err(error) = self.find_leftovers(volume, notes)
        {
            resync::report_damage(notes, &error);
        }
    }

    fn find_leftovers(&self, volume: &str, notes: &Notes) -> Result<()> {
        for replica in Replica::all(&read_graph(volume)?, &self.host, notes, &[])? {
            if marks::has_leftovers(&replica)? {
                notes.set(Note::Suspect)?;
            }
        }
        Ok(())
    }
}

/// The node that repairs a block by its checksum need not be the one whose disk has damaged it.
fn report_repaired_blocks(root: &Path, notes: &Notes) -> Result<()> {
    if files::attribute(root, DAMAGE_KEY)?.is_some() {
        notes.defects().add(Defect::Damaged)?;
        removexattr(root, DAMAGE_KEY)?;
    }
    Ok(())
}

/// Keeps a little space on the brick for the day it fills up.
///
/// A brick refuses writes below 1 % of free space, but checks that only every 5 s. If a program takes the last block
/// meanwhile, the brick cannot store a mark, and even deleting a file fails. The file is smaller than that 1 %, so no
/// program gets its space. It shrinks by halves, because the brick may not have noticed yet.
fn keep_ballast(root: &Path) -> Result<()> {
    let (path, space) = (root.join(BALLAST), statvfs(root.join(".glusterfs"))?);
    let (free, total) = (space.f_bavail * space.f_frsize, space.f_blocks * space.f_frsize);
    let (size, wanted) = (path.metadata().map_or(0, |it| it.len()), (total / 200).min(64 << 20));
    if free < 1 << 20 && size > 0 {
        files::open(&path, OFlags::WRONLY)?.set_len(size / 2)?;
    } else if free > total / 20 && size < wanted {
        blanks::reserve(&files::open(&path, OFlags::WRONLY | OFlags::CREATE)?, 0, wanted)?;
    }
    Ok(())
}

/// A brick must be able to log an error on a full system disk too.
fn reserve_log(root: &Path) -> Result<()> {
    let name = format!("{}.log", root.display()).trim_start_matches('/').replace('/', "-");
    let log = files::open(Path::new(logs::FOLDER).join(name), OFlags::WRONLY)?;
    Ok(fallocate(&log, FallocateFlags::KEEP_SIZE, log.metadata()?.len(), 4 << 20)?)
}

#[cfg(test)]
mod tests {
    use rustix::fs::{XattrFlags, setxattr};

    use super::*;

    #[test]
    #[ignore = "needs root"]
    fn a_repaired_block_becomes_a_defect_of_the_disk_once() {
        let folder = tempfile::tempdir().unwrap();
        let (root, notes) = (folder.path(), Notes(folder.path().to_owned()));
        files::make_folder(notes.defects().0).unwrap();
        setxattr(root, DAMAGE_KEY, b"1", XattrFlags::empty()).unwrap();
        for expected in [vec![Defect::Damaged], vec![]] {
            report_repaired_blocks(root, &notes).unwrap();
            assert_eq!(Vec::from_iter(notes.defects().new_ones()), expected);
            notes.defects().remove(Defect::Damaged).unwrap();
        }
    }
}
