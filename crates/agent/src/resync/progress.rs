//! How far a phase of a resync has come, for `bricklayer status`.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use crate::notes::{Note, Notes};

/// Each file counts like so many bytes.
pub const FILE_COST: u64 = 1 << 17;

/// Several threads can share it.
pub struct Progress {
    notes: Notes,
    phase: &'static str,
    began: Instant,
    done: AtomicU64,
    /// 0 if it is unknown.
    total: AtomicU64,
    /// The second in which the note was last written.
    written: AtomicU64,
}

impl Progress {
    pub fn new(notes: &Notes, phase: &'static str, total: u64) -> Self {
        Self {
            notes: notes.clone(),
            phase,
            began: Instant::now(),
            done: 0.into(),
            total: total.into(),
            written: 0.into(),
        }
    }

    pub fn done(&self) -> u64 {
        self.done.load(Relaxed)
    }

    pub fn set_total(&self, total: u64) {
        self.total.store(total, Relaxed);
    }

    pub fn expect(&self, more: u64) {
        self.total.fetch_add(more, Relaxed);
    }

    pub fn advance(&self, amount: u64) {
        let (done, seconds) = (self.done.fetch_add(amount, Relaxed) + amount, self.began.elapsed().as_secs());
        if self.written.fetch_max(seconds, Relaxed) < seconds {
            let total = Some(self.total.load(Relaxed)).filter(|it| *it > 0).map_or(0, |it| it.max(done));
            _ = self.notes.write(Note::Progress, format_args!("{} {done} {total} {seconds}", self.phase));
        }
    }
}
