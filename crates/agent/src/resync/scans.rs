//! The tasks that look at each file of this node's brick. None of them reads contents.

use std::thread::sleep;

use brick::Counters;

use super::listing::Draft;
use super::replica::Replica;
use super::sectors::CAPABILITIES;
use super::tree::{self, Visitor};
use super::{handles, marks};
use crate::error::{Outcome, Result};
use crate::system::files;
use crate::system::time::millis;

/// This is slower than a walk by names, but no rename can hide a file.
fn visit_by_handles(replica: &Replica, visit: &mut Visitor<'_>) -> Result<()> {
    replica.visit_handles("checking", |file| match replica.locate(file)? {
        Some(inode) if !handles::remove_if_nameless(&inode)? => visit(&inode),
        _ => Ok(()),
    })
}

/// Mends the handle and the index entries of each file first. It repeats the files if a directory changes meanwhile.
pub fn visit_all(replica: &Replica, visit: &mut Visitor<'_>) -> Result<()> {
    let mut indexed = |inode: &_| marks::add_to_indices(replica, inode).and_then(|()| visit(inode));
    let before = tree::mend_directories(replica)?;
    // Two changes within one tick of the kernel can get the same ctime.
    sleep(millis(20));
    tree::walk(replica, false, &mut indexed)?;
    if tree::mend_directories(replica)? == before { Ok(()) } else { visit_by_handles(replica, &mut indexed) }
}

pub fn mend(replica: &Replica) -> Result<()> {
    visit_all(replica, &mut |_| Ok(()))
}

/// For the stale replica of a resync.
pub fn mend_and_list(replica: &Replica, resync: &str) -> Result<()> {
    // The folder of the listing may lack its handle too.
    tree::mend_directories(replica)?;
    let mut draft = Draft::begin(replica)?;
    visit_all(replica, &mut |inode| draft.add(inode))?;
    draft.publish(resync)
}

/// Finds marks that are in no index, and the capabilities that the kernel removes when a healer writes data.
pub fn recheck(replica: &Replica) -> Result<()> {
    tree::mend_directories(replica)?;
    visit_by_handles(replica, &mut |inode| {
        marks::add_to_indices(replica, inode)?;
        if let Ok(Some(own)) = files::attribute(&inode.path, CAPABILITIES)
            && let Ok(others) = replica.peer.attributes(inode.id).attempt()?
            && others.get(CAPABILITIES.as_bytes()) != Some(&own)
        {
            marks::blame(replica, inode.id, Counters::METADATA)?;
        }
        Ok(())
    })
}
