//! Lists the blocks in which the server may have made the replicas differ, so that a resync copies only those.
//!
//! The list is only in memory. Without it, the resync compares each marked shard.

use std::ops::Range;
use std::path::PathBuf;

use super::blocks::{Blocks, Piece};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reach {
    /// The list has each change since the replicas were last equal.
    Complete,
    /// They may have differed before it began.
    Partial,
    /// A change has failed, perhaps on only one brick. The note cannot show whether a resync has covered that.
    Broken,
}

pub struct Changes {
    /// The path of [`crate::notes::Note::Together`].
    note: PathBuf,
    reach: Reach,
    blocks: Blocks,
}

impl Changes {
    pub fn new(note: PathBuf) -> Self {
        let mut changes = Self { note, reach: Reach::Partial, blocks: Blocks::default() };
        changes.forget_all_but(|_| false);
        changes
    }

    /// Precedes the change.
    pub fn add(&mut self, piece: &Piece) {
        self.blocks.insert(piece);
    }

    pub fn note_failure(&mut self) {
        self.reach = Reach::Broken;
    }

    /// No change of that piece may be under way. Its shard is still dirty, so the list goes on explaining its mark.
    pub fn note_sync(&mut self, piece: &Piece) {
        if self.may_forget() {
            self.blocks.remove(piece);
        }
    }

    /// For a shard that is synced and closed.
    pub fn forget(&mut self, shard: u64) {
        if self.may_forget() {
            self.blocks.remove_shard(shard);
        }
    }

    pub fn forget_all_but(&mut self, may_be_unsynced: impl Fn(u64) -> bool) {
        if self.may_forget() {
            self.blocks.retain_shards(may_be_unsynced);
        }
    }

    /// The daemon removes its note before the client may write to one brick alone.
    pub fn is_together(&self) -> bool {
        self.note.exists()
    }

    fn may_forget(&mut self) -> bool {
        let is_together = self.is_together();
        if is_together && self.reach == Reach::Partial {
            self.reach = Reach::Complete;
        }
        is_together || self.reach != Reach::Complete
    }

    /// `None` if the list does not explain a mark of this shard.
    pub fn of(&self, shard: u64) -> Option<Vec<Range<u64>>> {
        self.blocks.runs(shard).filter(|_| self.reach == Reach::Complete)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// `+` and `-` set and remove the note, a digit writes that block, `s` syncs the shard, `c` closes it, and
    /// `!` is a failure.
    fn listed_after(before: &str, events: &str) -> Option<Vec<u64>> {
        let folder = tempfile::tempdir().unwrap();
        let note = folder.path().join("together");
        if before == "+" {
            fs::write(&note, "").unwrap();
        }
        let mut changes = Changes::new(note.clone());
        for event in events.chars() {
            match (event, event.to_digit(10).map(|it| u64::from(it) * 4096)) {
                (_, Some(start)) => changes.add(&Piece { shard: 1, bytes: start..start + 4096 }),
                ('+', _) => fs::write(&note, "").unwrap(),
                ('-', _) => fs::remove_file(&note).unwrap(),
                ('s', _) => changes.note_sync(&Piece::whole(1)),
                ('c', _) => changes.forget(1),
                _ => changes.note_failure(),
            }
        }
        Some(changes.of(1)?.iter().map(|it| it.start / 4096).collect())
    }

    #[test]
    fn it_keeps_the_blocks_that_were_not_synced_on_both_bricks_until_the_resync_has_ended() {
        assert_eq!(listed_after("+", "1c3-c5c"), Some(vec![3, 5]));
        assert_eq!(listed_after("+", "1-c+c3-c"), Some(vec![3]));
        assert_eq!(listed_after("+", "1s3-s5s"), Some(vec![3, 5]));
        assert_eq!([listed_after("+", "1s-"), listed_after("+", "1c-")], [Some(vec![]), None]);
    }

    #[test]
    fn a_server_that_has_started_with_one_brick_knows_nothing_until_the_resync_has_ended() {
        assert_eq!(listed_after("-", "1c3"), None);
        assert_eq!(listed_after("-", "1c+c3-c"), Some(vec![3]));
    }

    #[test]
    fn a_failure_voids_the_list_for_good() {
        assert_eq!(listed_after("+", "1!c3-c5"), None);
        assert_eq!(listed_after("+", "1!-c+c3-c"), None);
    }
}
