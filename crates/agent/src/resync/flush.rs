//! Syncs the file system of a brick, and fails if the disk has lost a write.
//!
//! The kernel reports a lost write once to each descriptor that was open at the time, and otherwise only to the first
//! program that asks. That may belong to another volume. So this borrows the descriptor of the brick's process.

use std::fs::File;
use std::path::Path;

use rustix::fs::{OFlags, syncfs};

use crate::error::{Error, Result, fail};
use crate::notes::{Defect, Notes};
use crate::system::files;
use crate::system::processes::Process;

pub fn flush(root: &Path, bricks: &[Process], notes: &Notes) -> Result<()> {
    let directory = borrow(root, bricks).map_or_else(|| files::open(root, OFlags::RDONLY), Ok)?;
    if let Err(errno) = syncfs(directory) {
        notes.defects().add(Defect::Other)?;
        fail!("cannot sync {}: {}", root.display(), Error::from(errno));
    }
    Ok(())
}

/// A brick opens its directory when it starts, and keeps it open.
fn borrow(root: &Path, bricks: &[Process]) -> Option<File> {
    let root = root.canonicalize().ok()?;
    let descriptors = bricks.iter().flat_map(|brick| (0..64).map(move |it| (brick, it)));
    descriptors
        .filter(|(brick, it)| brick.target(*it).as_ref() == Some(&root))
        .find_map(|(brick, it)| brick.borrow(it).ok())
}
