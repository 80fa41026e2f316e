//! Walks through a brick by its names, which is about the order on the disk, and mends missing handles on its way.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use brick::{Name, ROOT};
use rustix::io::Errno;

use super::handles::{self, NAME_AND_HANDLE};
use super::progress::Progress;
use super::replica::{Inode, Replica, count_inodes, is_internal};
use crate::error::{NO_SUCH_PATH, Outcome, Result};
use crate::layout::{SHARDS_ID, id_of};
use crate::system::files;

pub type Visitor<'a> = dyn FnMut(&Inode) -> Result<()> + 'a;

/// `None` if the name is gone, or has no id.
fn read(replica: &Replica, name: &Name, path: &Path) -> Result<Option<Inode>> {
    let Some(id) = id_of(path).unless(&[Errno::NAMETOOLONG])? else {
        let _lock = replica.lock_names(name.directory)?;
        return replica.own.find(name)?.map_or(Ok(None), |it| replica.locate(it.id));
    };
    Ok(id.zip(files::status(path)?).map(|(id, status)| Inode { id, path: path.to_owned(), status }))
}

fn visit_children(replica: &Replica, directory: &Inode, only_directories: bool, visit: &mut Visitor<'_>) -> Result<()> {
    let skips_files = replica.trusts_indices && directory.id == SHARDS_ID;
    for entry in files::entries(&directory.path)? {
        let Some(entry) = entry.unless(NO_SUCH_PATH)? else { break };
        let is_directory = entry.file_type().is_ok_and(|it| it.is_dir());
        let name = Name::new(directory.id, entry.file_name().into_vec());
        if if is_directory { is_internal(&name) && name != replica.parking_name } else { only_directories } {
            continue;
        }
        if skips_files && entry.metadata().is_ok_and(|it| it.is_file() && it.nlink() == NAME_AND_HANDLE) {
            continue;
        }
        let mut inode = read(replica, &name, &entry.path())?;
        if !inode.as_ref().is_some_and(|it| handles::is_intact(replica, &name, it)) {
            handles::complete(replica, &name)?;
            inode = read(replica, &name, &entry.path())?;
        }
        inode.as_ref().map_or(Ok(()), &mut *visit)?;
    }
    Ok(())
}

/// Visits each file once. It can miss one that is renamed meanwhile.
pub fn walk(replica: &Replica, only_directories: bool, visit: &mut Visitor<'_>) -> Result<()> {
    let root = replica.root.join(".");
    let mut pending = vec![Inode { id: ROOT, status: root.metadata().at(&root)?, path: root }];
    let progress =
        Progress::new(&replica.notes, "checking", if only_directories { 0 } else { count_inodes(&replica.root) });
    let mut linked = HashSet::new();
    while let Some(directory) = pending.pop() {
        if directory.id != replica.parking {
            visit(&directory)?;
        }
        visit_children(replica, &directory, only_directories, &mut |inode| {
            progress.advance(1);
            if inode.status.is_dir() {
                pending.push(inode.clone());
            } else if inode.status.nlink() <= NAME_AND_HANDLE || linked.insert(inode.id) {
                visit(inode)?;
            }
            Ok(())
        })?;
    }
    Ok(())
}

/// Returns a number that changes with each directory.
pub fn mend_directories(replica: &Replica) -> Result<u64> {
    let mut sum = 0_u64;
    walk(replica, true, &mut |inode| {
        let mut hasher = DefaultHasher::new();
        (inode.id, inode.status.ctime(), inode.status.ctime_nsec()).hash(&mut hasher);
        sum = sum.wrapping_add(hasher.finish());
        Ok(())
    })?;
    Ok(sum)
}
