//! Reads the contents of files, which can have holes and bad sectors.

use std::collections::BTreeMap;
use std::ops::Range;

use brick::Seek;
use rustix::io::Errno;
use uuid::Uuid;

use super::mismatch::differ;
use super::pace::{BLOCK, Pace};
use super::replica::Replica;
use crate::error::{Outcome, Result};
use crate::system::files::{self, PAGE};

/// Direct I/O passes on the disk's own error instead of `EIO`.
pub const DISK_ERRORS: &[Errno] = &[Errno::IO, Errno::NODATA, Errno::REMOTEIO, Errno::ILSEQ, Errno::TIMEDOUT];
/// Less than a block, so each bad sector is part of a failed read in the brick's log.
const ERROR_STEP: u64 = 64 << 10;
/// The lookup of a file of at most this size brings its contents.
pub const SMALL_FILE: u64 = 64 << 10;

/// What each replica has, by its position in the set. `None` after a disk error.
pub type Blocks = BTreeMap<usize, Option<Vec<u8>>>;

/// Returns `None` after a disk error, but still reads the rest of the block.
pub fn read_block(replica: &dyn Replica, file: Uuid, mut offset: u64, length: u64) -> Result<Option<Vec<u8>>> {
    let (mut block, end, mut has_failed) = (Vec::new(), offset + length, false);
    while offset < end {
        // A read that reaches a bad sector can be short. Only the next read fails.
        let Some(part) = replica.read(file, offset, files::length(end - offset)).unless(DISK_ERRORS)? else {
            has_failed = true;
            offset += ERROR_STEP - offset % ERROR_STEP;
            continue;
        };
        if part.is_empty() {
            break;
        }
        offset += part.len() as u64;
        if block.is_empty() { block = part } else { block.extend(part) }
    }
    Ok((!has_failed).then_some(block))
}

/// Whether the contents that the lookups have brought prove that a file is equal and readable.
pub fn are_proven_equal(versions: &[Option<Vec<u8>>], size: u64) -> bool {
    let Some(Some(first)) = versions.first() else { return false };
    // Zeros at the end may stand in for a bad sector. One in the first page fails the whole read.
    let may_be_padded = first.len() > PAGE && first.chunks(PAGE).next_back().is_some_and(files::is_zero);
    first.len() as u64 == size && !may_be_padded && !differ(versions)
}

/// The ranges that have been written, rounded to whole blocks.
fn data_ranges(replica: &dyn Replica, file: Uuid, mut start: u64, size: u64) -> Vec<Range<u64>> {
    let mut ranges = Vec::new();
    while start < size {
        let data = replica.seek(file, start, Seek::Data);
        match data.and_then(|begin| Ok((begin, replica.seek(file, begin, Seek::Hole)?))) {
            Ok((begin, end)) => {
                start = end.next_multiple_of(BLOCK).max(start + BLOCK);
                ranges.push(begin - begin % BLOCK..start.min(size));
            }
            // `ENXIO` means that only a hole is left. After any other error, the rest is read.
            Err(error) => {
                ranges.extend((!error.is(&[Errno::NXIO])).then_some(start..size));
                break;
            }
        }
    }
    ranges
}

/// One file on several replicas, each with its position in the set.
pub struct Versions<'a> {
    pub file: Uuid,
    pub replicas: Vec<(usize, &'a dyn Replica)>,
    pub pace: &'a Pace,
}

impl Versions<'_> {
    /// The offsets of the blocks that have data in any of the versions.
    pub fn data_blocks(&self, mut start: u64, size: u64) -> impl Iterator<Item = u64> {
        // Find all ranges before the first read: readahead fills the page cache, and makes unwritten extents look like
        // data. Reading a single block takes fewer requests than the search.
        let mut ranges: Vec<_> = if size <= BLOCK {
            std::iter::once(0..size).collect()
        } else {
            self.replicas.iter().flat_map(|it| data_ranges(it.1, self.file, start, size)).collect()
        };
        ranges.sort_by_key(|it| (it.start, it.end));
        ranges.into_iter().flat_map(move |range| {
            let offsets = (range.start.max(start)..range.end).step_by(files::length(BLOCK));
            start = start.max(range.end);
            offsets
        })
    }

    /// `None` if all replicas can read the block, and agree.
    pub fn unequal_blocks(&self, offset: u64, length: u64) -> Result<Option<Blocks>> {
        let read =
            |&(at, replica): &(usize, &dyn Replica)| read_block(replica, self.file, offset, length).map(|it| (at, it));
        let Some((first, others)) = self.replicas.split_first() else { return Ok(None) };
        let mut blocks = Blocks::new();
        // Each block has to agree only once, so a file that is always being written can be compared too.
        for attempt in 0..3 {
            self.pace.spend(length);
            let first = read(first)?;
            // The checksum of a short block would not cover the rest on the other replicas.
            if let Some(data) = first.1.as_ref().filter(|it| attempt == 0 && it.len() as u64 == length)
                && others.iter().all(|it| it.1.has_data(self.file, offset, data) == Ok(true))
            {
                return Ok(None);
            }
            blocks = std::iter::once(Ok(first)).chain(others.iter().map(read)).collect::<Result<_>>()?;
            if blocks.values().any(Option::is_none) {
                break;
            }
            if !differ(blocks.values()) {
                return Ok(None);
            }
        }
        Ok(Some(blocks))
    }
}

/// It is short or empty at the end of the block.
pub fn page_of(block: &[u8], start: usize) -> &[u8] {
    &block[start.min(block.len())..(start + PAGE).min(block.len())]
}
