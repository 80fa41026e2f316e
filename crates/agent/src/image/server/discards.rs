//! Lists the blocks that the file system no longer needs, until the server has turned them back into reserved space.
//! No resync or comparison reads that.
//!
//! A discard is only a hint, so it is answered at once, and the list may be lost.

use std::collections::BTreeSet;
use std::mem;
use std::ops::Range;

use super::blocks::{Blocks, Piece};

/// Smaller pieces would fragment the bricks. They stay in the list until their neighbours follow.
const UNIT: u64 = 1 << 20;

#[derive(Default)]
pub struct Discards {
    blocks: Blocks,
    changed: BTreeSet<u64>,
}

impl Discards {
    pub fn add(&mut self, piece: &Piece) {
        self.blocks.insert(piece);
        self.postpone(piece.shard);
    }

    /// Precedes each write.
    pub fn cancel(&mut self, piece: &Piece) {
        self.blocks.remove(piece);
    }

    pub fn postpone(&mut self, shard: u64) {
        self.changed.insert(shard);
    }

    /// The shards that may have got a whole unit since the last call.
    pub fn take_changed(&mut self) -> BTreeSet<u64> {
        mem::take(&mut self.changed)
    }

    /// No write to that shard may begin until they are released.
    pub fn take(&mut self, shard: u64) -> Vec<Piece> {
        let whole_units = |run: Range<u64>| run.start.next_multiple_of(UNIT)..run.end - run.end % UNIT;
        let runs = self.blocks.runs(shard).into_iter().flatten().map(whole_units).filter(|it| !it.is_empty());
        let pieces = runs.map(|bytes| Piece { shard, bytes }).inspect(|it| self.blocks.remove(it)).collect();
        if self.blocks.runs(shard).is_some_and(|it| it.is_empty()) {
            self.blocks.remove_shard(shard);
        }
        pieces
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_units_without_a_later_write_are_released_and_each_only_once() {
        let (mut discards, piece) = (Discards::default(), |bytes| Piece { shard: 1, bytes });
        discards.add(&piece(4096..4 * UNIT));
        discards.cancel(&piece(2 * UNIT + 4096..2 * UNIT + 8192));
        assert_eq!(discards.take(1), [piece(UNIT..2 * UNIT), piece(3 * UNIT..4 * UNIT)]);
        discards.add(&piece(0..4096));
        assert_eq!((discards.take(1), discards.take(1)), (vec![piece(0..UNIT)], vec![]));
    }
}
