//! Releases the locks that GlusterFS's client has leaked, which would keep the healer waiting for good.
//!
//! If a write arrives while the same file is being closed, the client can take its lock twice, and release it once
//! (`afr_wakeup_same_fd_delayed_op`). A leaked lock looks like one in use, except in the pause, when none is in use.

use std::collections::BTreeSet;

use super::marks::Index;
use super::replica::Replica;
use crate::error::{Outcome, Result};
use crate::notes::{Note, Notes};
use crate::system::log;

/// Runs before the pause, which has no time for a request about each marked file.
pub fn find(replicas: &[Replica], notes: &Notes) -> Result<()> {
    let mut locked = Vec::new();
    for replica in replicas {
        let mut seen = BTreeSet::new();
        for mark in Index::Dirty.marks(replica)?.chain(Index::Blamed.marks(replica)?) {
            let file = mark?.file;
            // A request about a directory can cost it its handle.
            if file.status.is_file()
                && seen.insert(file.id)
                && replica.own.is_locked(file.id, &replica.replicate.name)?
            {
                locked.push(file.id.to_string());
            }
        }
    }
    notes.write(Note::Locks, locked.join(" "))
}

/// Only in the pause. The healer would overwrite the writes of a client that relies on its lock.
pub fn release(replica: &Replica) -> Result<()> {
    for file in replica.notes.read(Note::Locks).split_whitespace().filter_map(|it| it.parse().ok()) {
        // The service may have deleted it.
        if replica.has_handle(file)? && replica.own.break_lock(file).attempt()? == Ok(true) {
            log!("released a lock that the client has leaked on {}", replica.handle(file).display());
        }
    }
    Ok(())
}
