//! Frees space on a stale brick that is too full for a resync.

use brick::ROOT;

use super::marks;
use super::replica::Replica;
use crate::error::Result;

/// Deletes and shortens files as the service has done on the current replica. That needs no space.
pub fn trim(replica: &Replica) -> Result<()> {
    let mut pending = vec![ROOT];
    while let Some(directory) = pending.pop() {
        for entry in replica.peer.entries(directory)? {
            let (name, file) = entry?;
            if file.id.is_nil() {
                continue;
            }
            if file.is_directory() {
                pending.push(file.id);
                continue;
            }
            match replica.locate(file.id)? {
                None => replica.peer.unlink(&name)?,
                Some(own) if file.kind().is_file() && own.status.len() < file.size => {
                    marks::blame(replica, file.id, marks::CONTENTS)?;
                    replica.peer.truncate(file.id, own.status.len())?;
                }
                Some(_) => {}
            }
        }
    }
    Ok(())
}
