//! Sets of the blocks of an image. A terabyte takes at most 32 MiB.

use std::collections::BTreeMap;
use std::iter;
use std::ops::Range;

use fixedbitset::FixedBitSet;

use crate::layout::SHARD_BYTES;
use crate::system::files::{self, PAGE};

/// The bytes of one shard that a request touches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    pub shard: u64,
    pub bytes: Range<u64>,
}

impl Piece {
    /// Cuts a range of the file system. Each piece comes with its part of that range.
    pub fn all(offset: u64, length: usize) -> impl Iterator<Item = (Self, Range<usize>)> {
        let mut done = 0;
        iter::from_fn(move || {
            let (start, position) = (done, offset + done as u64);
            let (shard, first) = (position / SHARD_BYTES + 1, position % SHARD_BYTES);
            done = length.min(start + files::length(SHARD_BYTES - first));
            (start < done).then(|| (Self { shard, bytes: first..first + (done - start) as u64 }, start..done))
        })
    }

    pub fn whole(shard: u64) -> Self {
        Self { shard, bytes: 0..SHARD_BYTES }
    }

    /// A loop device sends only whole blocks.
    fn blocks(&self) -> Range<usize> {
        files::length(self.bytes.start) / PAGE..files::length(self.bytes.end).div_ceil(PAGE)
    }
}

#[derive(Default)]
pub struct Blocks(BTreeMap<u64, FixedBitSet>);

impl Blocks {
    pub fn insert(&mut self, piece: &Piece) {
        let none = || FixedBitSet::with_capacity(files::length(SHARD_BYTES) / PAGE);
        self.0.entry(piece.shard).or_insert_with(none).insert_range(piece.blocks());
    }

    /// The shard stays in the set, even without a block.
    pub fn remove(&mut self, piece: &Piece) {
        if let Some(blocks) = self.0.get_mut(&piece.shard) {
            blocks.remove_range(piece.blocks());
        }
    }

    pub fn remove_shard(&mut self, shard: u64) {
        self.0.remove(&shard);
    }

    pub fn retain_shards(&mut self, is_kept: impl Fn(u64) -> bool) {
        self.0.retain(|shard, _| is_kept(*shard));
    }

    /// The bytes of a shard that are in the set, in the fewest ranges.
    pub fn runs(&self, shard: u64) -> Option<Vec<Range<u64>>> {
        let mut runs: Vec<Range<u64>> = Vec::new();
        for start in self.0.get(&shard)?.ones().map(|it| (it * PAGE) as u64) {
            match runs.last_mut() {
                Some(last) if last.end == start => last.end += PAGE as u64,
                _ => runs.push(start..start + PAGE as u64),
            }
        }
        Some(runs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_cut_at_the_end_of_a_shard() {
        let cut =
            |offset, length| Piece::all(offset, length).map(|it| (it.0.shard, it.0.bytes, it.1)).collect::<Vec<_>>();
        assert_eq!(cut(0, 4096), [(1, 0..4096, 0..4096)]);
        assert_eq!(cut(SHARD_BYTES - 4096, 4096), [(1, SHARD_BYTES - 4096..SHARD_BYTES, 0..4096)]);
        assert_eq!(cut(3 * SHARD_BYTES - 8, 24), [(3, SHARD_BYTES - 8..SHARD_BYTES, 0..8), (4, 0..16, 8..24)]);
    }

    #[test]
    fn neighbours_join_and_a_removal_splits_them() {
        let mut blocks = Blocks::default();
        for bytes in [8192..16384, 0..8192, SHARD_BYTES - 4096..SHARD_BYTES] {
            blocks.insert(&Piece { shard: 2, bytes });
        }
        assert_eq!((blocks.runs(1), blocks.runs(2)), (None, Some(vec![0..16384, SHARD_BYTES - 4096..SHARD_BYTES])));
        blocks.remove(&Piece { shard: 2, bytes: 4096..8192 });
        assert_eq!(blocks.runs(2).unwrap()[..2], [0..4096, 8192..16384]);
    }
}
