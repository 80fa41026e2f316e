//! Turns discarded blocks back into reserved space on the bricks.

use std::sync::atomic::Ordering::SeqCst;
use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::fs::{FallocateFlags, fallocate, fstatvfs};

use super::Shards;
use crate::error::Result;
use crate::system::files;
use crate::system::time::seconds;

/// A file system often uses freed space again at once.
const RELEASE_INTERVAL: Duration = seconds(5);

impl Shards {
    /// Leaves the disks to the service for three quarters of the time.
    pub fn keep_releasing(&self) {
        loop {
            let changed = self.discards.lock().take_changed();
            sleep(RELEASE_INTERVAL);
            for number in changed {
                let began = Instant::now();
                _ = self.release(number);
                sleep(RELEASE_INTERVAL.min(began.elapsed() * 3));
            }
        }
    }

    /// GlusterFS's FUSE mount cannot zero a range. So this frees it, and reserves it again. After a crash in between, the
    /// inspection of the brick does that.
    fn release(&self, number: u64) -> Result<()> {
        let shard = self.take(number);
        let mut slot = shard.file.write();
        if slot.is_some() {
            self.discards.lock().postpone(number);
            return Ok(());
        }
        let mut pieces = self.discards.lock().take(number);
        if pieces.is_empty() {
            return Ok(());
        }
        let file = slot.insert(self.open(number)?);
        // On a brick that is almost full, another program could take the space.
        let has_room = fstatvfs(&*file).is_ok_and(|it| it.f_bavail * 50 > it.f_blocks);
        pieces.retain(|it| has_room && files::next_data(file, it.bytes.start) < it.bytes.end);
        let outcome = pieces.iter().try_for_each(|piece| {
            let (start, length) = (piece.bytes.start, piece.bytes.end - piece.bytes.start);
            shard.is_unsynced.store(true, SeqCst);
            [FallocateFlags::PUNCH_HOLE, FallocateFlags::empty()].into_iter().try_for_each(|mode| {
                self.change(&shard, file, piece, || {
                    Ok(fallocate(&*file, mode | FallocateFlags::KEEP_SIZE, start, length)?)
                })
            })
        });
        self.close_slot(&shard, &mut slot).and(outcome)
    }
}
