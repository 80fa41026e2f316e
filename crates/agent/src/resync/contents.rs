//! Compares and copies the contents of a file. It reads this node's disk, and asks the other brick for checksums.
//!
//! It skips what neither brick has ever written.

use std::fs;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;

use brick::File;
use rustix::fs::{Advice, OFlags, fadvise};
use uuid::Uuid;

use super::progress::Progress;
use super::replica::Replica;
use crate::error::{Outcome, Result, fail};
use crate::layout::key_blocks::KeyBlock;
use crate::notes::Defect;
use crate::system::files::{self, is_zero, next_data};

pub const BLOCK: u64 = 1 << 20;
/// A copy fills the holes in each block that it writes.
const SPARSE_BLOCK: u64 = 1 << 16;
/// A brick reads ahead, and then counts the zeros in its cache as data. So this much is mapped before any of it is read.
const WINDOW: u64 = 1 << 24;
/// A block that differs is compared again in so many parts, down to this size.
const PARTS: usize = 8;
const LEAST_PART: usize = 1 << 14;

fn windows(size: u64) -> impl Iterator<Item = Range<u64>> {
    (0..size.div_ceil(WINDOW)).map(move |number| number * WINDOW..size.min((number + 1) * WINDOW))
}

/// A file on this node's disk. It is opened for each window, so that the work ends if the service deletes it.
struct Source<'a> {
    replica: &'a Replica,
    id: Uuid,
    file: fs::File,
}

impl<'a> Source<'a> {
    fn open(replica: &'a Replica, id: Uuid) -> Result<Self> {
        Ok(Self {
            replica,
            id,
            file: files::open(replica.handle(id), OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NOATIME)?,
        })
    }

    /// The blocks of at most `step` bytes in which a brick may have data.
    fn written(&self, window: &Range<u64>, step: u64) -> Result<Vec<Range<u64>>> {
        let (mut blocks, mut start, mut on_peer) = (Vec::new(), window.start, None);
        while start < window.end {
            let mut found = next_data(&self.file, start);
            if found >= start + SPARSE_BLOCK {
                let known = on_peer.filter(|it| *it >= start);
                found =
                    found.min(*on_peer.insert(known.map_or_else(|| self.replica.peer.next_data(self.id, start), Ok)?));
            }
            if found >= window.end {
                break;
            }
            start = found - found % SPARSE_BLOCK;
            let (mut end, limit) = (start + SPARSE_BLOCK, window.end.min(start + step));
            while end < limit && next_data(&self.file, end) < end + SPARSE_BLOCK {
                end += SPARSE_BLOCK;
            }
            blocks.push(start..end.min(limit));
            start = end;
        }
        if blocks.iter().map(|it| it.end - it.start).sum::<u64>() < window.end - window.start {
            fadvise(&self.file, 0, None, Advice::Random)?;
        }
        Ok(blocks)
    }

    /// It is short if the service has just shortened the file. `None` if the disk fails; the daemon then has it repaired.
    fn read(&self, block: &Range<u64>) -> Result<Option<Vec<u8>>> {
        let data = files::read_at(&self.file, block.start, files::length(block.end - block.start)).ok();
        if data.is_none() {
            self.replica.notes.defects().add(Defect::Read(self.id))?;
        }
        Ok(data)
    }

    /// A write also mends a sector that the stale replica cannot read, so a failure counts as a difference.
    fn is_on_peer(&self, offset: u64, data: &[u8]) -> Result<bool> {
        Ok(self.replica.peer.has_data(self.id, offset, data).attempt()?.unwrap_or(false))
    }

    /// For data that is not on the peer. If all its parts differ, it has most likely been rewritten as a whole.
    fn write_differences(&self, offset: u64, data: &[u8]) -> Result<()> {
        let (step, mut differing) = (LEAST_PART.max(data.len().next_power_of_two() / PARTS), Vec::new());
        for (start, part) in (offset..).step_by(step).zip(data.chunks(step)) {
            if part.len() == data.len() || !self.is_on_peer(start, part)? {
                differing.push((start, part));
            }
        }
        // No part differs if the peer has failed to read the whole.
        if differing.is_empty() || differing.len() == data.len().div_ceil(step) {
            return Ok(self.replica.peer.write(self.id, offset, data)?);
        }
        differing.into_iter().try_for_each(|(start, part)| self.write_differences(start, part))
    }

    /// Turns the data that the peer has in discarded parts of a shard into reserved space.
    fn pass_on_discards(&self, window: &Range<u64>) -> Result<()> {
        for (blank, _) in files::extents(&self.file, window).into_iter().filter(|it| !it.1) {
            if blank.end - blank.start >= BLOCK && self.replica.peer.next_data(self.id, blank.start)? < blank.end {
                self.replica.peer.zero(self.id, &blank)?;
            }
        }
        Ok(())
    }
}

pub fn are_equal(replica: &Replica, file: Uuid, size: u64, progress: &Progress) -> Result<bool> {
    for window in windows(size) {
        let Ok(source) = Source::open(replica, file) else { return Ok(false) };
        for block in source.written(&window, BLOCK)? {
            match source.read(&block)? {
                Some(data) if data.is_empty() || source.is_on_peer(block.start, &data)? => {}
                _ => return Ok(false),
            }
        }
        progress.advance(window.end - window.start);
    }
    Ok(true)
}

fn require_key_blocks(replica: &Replica, status: &fs::Metadata) -> Result<()> {
    if replica.key_blocks_in(status).iter().any(KeyBlock::is_damaged) {
        replica.notes.defects().add(Defect::Damaged)?;
        fail!("this node's disk has damaged a block of the image");
    }
    Ok(())
}

/// Writes only these ranges of a shard, under the lock of the client, and waits for the disk.
pub fn copy_blocks(replica: &Replica, shard: Uuid, ranges: &[Range<u64>]) -> Result<()> {
    let (lock, source, mut is_complete) = (replica.lock_data(shard)?, Source::open(replica, shard)?, true);
    require_key_blocks(replica, &source.file.metadata()?)?;
    fadvise(&source.file, 0, None, Advice::Random)?;
    for (part, has_data) in ranges.iter().flat_map(|it| files::extents(&source.file, it)) {
        if !has_data {
            replica.peer.zero(shard, &part)?;
            continue;
        }
        for start in part.clone().step_by(files::length(BLOCK)) {
            let data = source.read(&(start..part.end.min(start + BLOCK)))?;
            is_complete &= data.is_some();
            data.map_or(Ok(()), |it| replica.peer.write(shard, start, &it))?;
        }
    }
    drop(lock);
    if !is_complete {
        fail!("this node's disk cannot read all of a file");
    }
    Ok(replica.peer.sync(shard).map(drop)?)
}

/// Writes the blocks that differ, and waits for the disk. Returns the status of the copy.
///
/// While a client writes to both bricks, this needs its lock. It takes that for a moment at a time.
pub fn copy(replica: &Replica, file: Uuid, progress: &Progress, takes_locks: bool) -> Result<File> {
    let (peer, lock) = (&replica.peer, || takes_locks.then(|| replica.lock_data(file)).transpose());
    let first_lock = lock()?;
    let handle = replica.handle(file);
    let (status, old_size) = (handle.symlink_metadata().at(&handle)?, peer.get_id(file)?.size);
    require_key_blocks(replica, &status)?;
    let (size, is_dense) = (status.len(), status.blocks() * 512 >= status.len());
    // This saves a request for each small file of a new replica.
    let is_one_write = !takes_locks && old_size == 0 && is_dense && size <= BLOCK;
    if size != old_size && !is_one_write {
        peer.truncate(file, size)?;
    }
    // Zeros are not sent, but the space that a file has reserved must be reserved for its copy too.
    if is_dense && size > old_size + BLOCK {
        peer.allocate(file, size)?;
    }
    drop(first_lock);

    let (is_shard, mut is_complete, mut end) = (replica.is_shard(&status)?, true, 0);
    for window in windows(size) {
        let (_lock, source) = (lock()?, Source::open(replica, file)?);
        if is_shard {
            source.pass_on_discards(&window)?;
        }
        // Before its first data, the stale replica would only compute checksums of zeros.
        let blank_end =
            if window.start + BLOCK < old_size { peer.next_data(file, window.start)? } else { window.start };
        for block in source.written(&window, if is_dense { BLOCK } else { SPARSE_BLOCK })? {
            let data = source.read(&block)?;
            is_complete &= data.is_some();
            let Some(data) = data.filter(|it| !it.is_empty()) else { continue };
            let is_blank = block.start >= old_size || block.start + data.len() as u64 <= blank_end;
            if is_one_write || (is_blank && !is_zero(&data)) {
                peer.write(file, block.start, &data)?;
                end = block.start + data.len() as u64;
            } else if !is_blank && !source.is_on_peer(block.start, &data)? {
                source.write_differences(block.start, &data)?;
            }
        }
        progress.advance(window.end - window.start);
    }
    if is_one_write && end < size {
        peer.truncate(file, size)?;
    }
    if !is_complete {
        fail!("this node's disk cannot read all of a file");
    }
    Ok(peer.sync(file)?)
}
