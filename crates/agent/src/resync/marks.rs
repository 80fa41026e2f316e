//! The marks on the bricks that give a resync its direction.
//!
//! A brick blames the other one for a file in an extended attribute, and lists such files in an index. A file that is being
//! changed is dirty, which is a second attribute and a second index.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use brick::Counters;
use rustix::fs::FileType;
use uuid::Uuid;

use super::replica::{Inode, Replica};
use crate::error::Result;
use crate::layout::{self, BLAMED_INDEX, DIRTY_INDEX, DIRTY_KEY, DISK, SHARDS, id_of, ids_in};
use crate::system::{files, time};

/// The client clears a dirty mark a second after the last write.
const LEFTOVER_SECONDS: i64 = 30;
/// The blame for contents that may differ anywhere. A client counts in steps of one, so a lower counter shows that the
/// marks of a shard are only its own.
pub const CONTENTS: Counters = Counters { data: 1 << 12, ..Counters::ZERO };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Index {
    Dirty,
    /// What the peer has missed.
    Blamed,
}

impl Index {
    pub const BOTH: [Self; 2] = [Self::Dirty, Self::Blamed];

    fn key(self, replica: &Replica) -> String {
        if self == Self::Dirty { DIRTY_KEY.to_owned() } else { replica.peer.blame_key() }
    }

    pub fn folder(self, replica: &Replica) -> PathBuf {
        replica.root.join(if self == Self::Dirty { DIRTY_INDEX } else { BLAMED_INDEX })
    }

    pub fn entry(self, replica: &Replica, file: Uuid) -> PathBuf {
        self.folder(replica).join(file.to_string())
    }

    pub fn counters(self, replica: &Replica, path: &Path) -> Result<Counters> {
        layout::counters(path, &self.key(replica))
    }

    fn add(self, replica: &Replica, file: Uuid, counters: Counters) -> Result<()> {
        Ok(replica.own.add_to_mark(file, &self.key(replica), counters)?)
    }

    /// `None` if the file is gone.
    pub fn read(self, replica: &Replica, file: Uuid) -> Result<Option<Mark>> {
        replica.locate(file)?.map(|file| Ok(Mark { counters: self.counters(replica, &file.path)?, file })).transpose()
    }

    /// An index can also list files that are clean again.
    fn entries(self, replica: &Replica) -> Result<impl Iterator<Item = Result<Mark>>> {
        Ok(ids_in(self.folder(replica))?.filter_map(move |file| file.and_then(|it| self.read(replica, it)).transpose()))
    }

    pub fn marks(self, replica: &Replica) -> Result<impl Iterator<Item = Result<Mark>>> {
        Ok(self.entries(replica)?.filter(|mark| !mark.as_ref().is_ok_and(|it| !it.counters.is_set())))
    }

    /// A power cut can keep an entry and lose its counter. For a shard, no comparison would make up for that.
    fn visit_unsettled(self, replica: &Replica, visit: impl Fn(Mark) -> Result<()>) -> Result<()> {
        for mark in self.entries(replica)? {
            let mark = mark?;
            if mark.counters.is_set() || replica.is_shard(&mark.file.status)? {
                visit(mark)?;
            }
        }
        Ok(())
    }
}

/// The status of the file is older than the counters.
pub struct Mark {
    pub file: Inode,
    pub counters: Counters,
}

pub fn everything(kind: FileType) -> Counters {
    let data = if kind.is_file() { CONTENTS.data } else { kind.is_dir().into() };
    Counters { data, metadata: 1, names: kind.is_dir().into() }
}

/// Only the contents of a shard matter.
pub fn all_of(replica: &Replica, status: &Metadata) -> Result<Counters> {
    Ok(if replica.is_shard(status)? { CONTENTS } else { everything(FileType::from_raw_mode(status.mode())) })
}

/// What a mark in this index turns into. Only a client makes a shard dirty.
fn blame_for(replica: &Replica, index: Index, status: &Metadata) -> Result<Counters> {
    if index == Index::Dirty && replica.is_shard(status)? { Ok(Counters::DATA) } else { all_of(replica, status) }
}

pub fn blame(replica: &Replica, file: Uuid, counters: Counters) -> Result<()> {
    Index::Blamed.add(replica, file, counters)
}

/// A brick stores a mark without listing it while its disk is full.
pub fn add_to_indices(replica: &Replica, inode: &Inode) -> Result<()> {
    for index in Index::BOTH {
        let is_unlisted = || -> Result<bool> {
            Ok(index.counters(replica, &inode.path)?.is_set() && !index.entry(replica, inode.id).exists())
        };
        if is_unlisted()? {
            index.add(replica, inode.id, Counters::ZERO)?;
            // The brick reports no failure to add the entry. This does.
            if is_unlisted()? {
                files::touch(index.entry(replica, inode.id))?;
            }
        }
    }
    Ok(())
}

pub fn restore_blame(replica: &Replica) -> Result<()> {
    let restore = |mark: Mark| if mark.counters.is_set() { Ok(()) } else { blame(replica, mark.file.id, CONTENTS) };
    Index::Blamed.visit_unsettled(replica, restore)
}

/// A file is only dirty, and not blamed, until a second after its last write, or for good if its client fails.
pub fn blame_dirty(replica: &Replica) -> Result<()> {
    Index::Dirty.visit_unsettled(replica, |mark| {
        blame(replica, mark.file.id, blame_for(replica, Index::Dirty, &mark.file.status)?)
    })
}

/// Only while no client changes the brick, because its counters would go below zero.
pub fn clear_dirty(replica: &Replica) -> Result<()> {
    Index::Dirty.visit_unsettled(replica, |mark| Index::Dirty.add(replica, mark.file.id, -mark.counters))
}

/// Turns marks of a stale replica into blame by the current one, which may never have seen the failed change.
pub fn hand_over(replica: &Replica, index: Index) -> Result<()> {
    index.visit_unsettled(replica, |Mark { file, counters }| {
        if file.id != replica.parking {
            replica.peer.add_to_mark(file.id, &replica.own.blame_key(), blame_for(replica, index, &file.status)?)?;
        }
        if replica.is_shard(&file.status)? && replica.peer.find_id(file.id)?.is_some() {
            replica.peer.sync(file.id)?;
        }
        index.add(replica, file.id, -counters)
    })
}

pub fn hand_over_blame(replica: &Replica) -> Result<()> {
    hand_over(replica, Index::Blamed)?;
    for file in ids_in(Index::Blamed.folder(replica))? {
        let file = file?;
        // The brick remembers its entries, and would never add one again that was deleted behind its back.
        blame(replica, file, Counters::ZERO)?;
        if !Index::Blamed.read(replica, file)?.is_some_and(|it| it.counters.is_set()) {
            files::remove(Index::Blamed.entry(replica, file))?;
        }
    }
    Ok(())
}

/// No mark shows why the image on a stale replica does not mount, so the current one blames it for each piece.
pub fn request_image(replica: &Replica) -> Result<()> {
    let shards = files::entries(replica.root.join(SHARDS))?.map(|it| Ok(it?.path()));
    for path in shards.chain([Result::Ok(replica.root.join(DISK))]) {
        if let Some(file) = id_of(&path?)? {
            replica.peer.add_to_mark(file, &replica.own.blame_key(), CONTENTS)?;
        }
    }
    Ok(())
}

/// Whether a change has stayed unfinished. The status is read after the mark, which can be of a write that has just begun.
pub fn has_leftovers(replica: &Replica) -> Result<bool> {
    for mark in Index::Dirty.marks(replica)? {
        if replica.locate(mark?.file.id)?.is_some_and(|it| time::file_time() - it.status.ctime() > LEFTOVER_SECONDS) {
            return Ok(true);
        }
    }
    Ok(false)
}
