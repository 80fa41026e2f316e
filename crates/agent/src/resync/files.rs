//! Heals the marked files that are no directories, before the pause.
//!
//! Their data could wait until after it. But that needs locks, and the pause would have to read all their marks.

use brick::Counters;
use uuid::Uuid;

use super::marks::{self, Index, Mark};
use super::progress::{FILE_COST, Progress};
use super::replica::Replica;
use super::{contents, metadata};
use crate::error::{Outcome, Result};
use crate::layout::ids_in;
use crate::system::files;

/// So many entries in the index do not lengthen the pause, and so many by a fraction of a second.
const FEW: usize = 200;
const TOLERABLE: usize = 2000;

pub struct FileHealer {
    /// The copy takes no locks, so no client may write to the stale replica meanwhile.
    pub copies_data: bool,
    /// How many files were marked before the last pass.
    pub backlog: usize,
}

fn marked(replica: &Replica) -> Result<impl Iterator<Item = Result<Mark>>> {
    Ok(Index::Blamed.marks(replica)?.filter(|mark| !mark.as_ref().is_ok_and(|it| it.file.status.is_dir())))
}

impl FileHealer {
    /// The files for one pass. It leaves the data of a tolerable backlog that no longer shrinks.
    pub fn plan(&mut self, replica: &Replica, progress: &Progress) -> Result<Vec<Uuid>> {
        if self.copies_data {
            drop_deleted(replica)?;
            let before = std::mem::replace(&mut self.backlog, marked(replica)?.count());
            let shrinks = self.backlog > 0 && (before == 0 || self.backlog * 10 < before * 9);
            self.copies_data = self.backlog > TOLERABLE || shrinks;
        }
        progress.set_total(progress.done());
        // The index grows while it is read, so the pass needs a list.
        let mut files = Vec::new();
        for mark in marked(replica)? {
            let mark = mark?;
            if self.needs_work(replica, &mark)? {
                files.push(mark.file.id);
                progress.expect(FILE_COST + if self.takes_data(replica, &mark)? { mark.file.status.len() } else { 0 });
            }
        }
        Ok(files)
    }

    pub fn needs_work(&self, replica: &Replica, mark: &Mark) -> Result<bool> {
        Ok(mark.counters.metadata != 0 || self.takes_data(replica, mark)?)
    }

    fn takes_data(&self, replica: &Replica, Mark { file, counters }: &Mark) -> Result<bool> {
        if !self.copies_data || counters.data == 0 || !file.status.is_file() {
            return Ok(false);
        }
        // The service can change all of an image again and again, so its data waits until after the pause.
        if replica.is_shard(&file.status)? || !replica.key_blocks_in(&file.status).is_empty() {
            return Ok(false);
        }
        let is_in_use = Index::Dirty.counters(replica, &file.path)?.is_set();
        Ok(!is_in_use && (file.status.len() <= contents::BLOCK || self.backlog > FEW))
    }

    pub fn heal(&self, replica: &Replica, id: Uuid, progress: &Progress) -> Result<()> {
        let Some(mark) = Index::Blamed.read(replica, id)? else { return Ok(()) };
        let data = if self.takes_data(replica, &mark)? { mark.counters.data } else { 0 };
        let found = if data == 0 { replica.peer.get_id(id)? } else { contents::copy(replica, id, progress, false)? };
        metadata::copy(&replica.own, &replica.peer, id, &found)?;
        marks::blame(replica, id, -Counters { data, names: 0, ..mark.counters })?;
        // A late request of a killed healer can have lowered the counter too, and so have cancelled a newer blame.
        let (path, modified) = (&mark.file.path, mark.file.status.modified()?);
        let left = Index::Blamed.counters(replica, path)?.data;
        if left < 0 || (data != 0 && path.symlink_metadata().at(path)?.modified()? != modified) {
            marks::blame(replica, id, Counters { data: left.saturating_abs().saturating_add(1), ..Counters::ZERO })?;
        }
        progress.advance(FILE_COST);
        Ok(())
    }
}

/// A deleted file stays in the index. A directory that is being renamed lacks its handle only for a moment.
fn drop_deleted(replica: &Replica) -> Result<()> {
    let mut deleted = Vec::new();
    for file in ids_in(Index::Blamed.folder(replica))? {
        let file = file?;
        deleted.extend((!replica.has_handle(file)?).then_some(file));
    }
    for file in deleted.iter().filter(|_| deleted.len() > FEW) {
        if !replica.has_handle(*file)? {
            files::remove(Index::Blamed.entry(replica, *file))?;
        }
    }
    Ok(())
}
