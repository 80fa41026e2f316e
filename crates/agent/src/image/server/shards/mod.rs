//! Reads, writes and syncs the shards, as ordinary files of the volume.
//!
//! A shard is never closed with unsynced writes, because GlusterFS then clears its dirty mark.

mod release;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::mem;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::thread::sleep;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, RwLock, RwLockWriteGuard};
use rustix::fs::{FlockOperation, OFlags, flock};

use super::Guard;
use super::blocks::Piece;
use super::changes::Changes;
use super::closing::{self, Age, MOST_OPEN};
use super::discards::Discards;
use super::socket::Answer;
use crate::error::{Error, Outcome, Result, fail};
use crate::image::client;
use crate::system::calls::Transfers;
use crate::system::crew::Crew;
use crate::system::files;
use crate::system::time::millis;

/// A brick has as many threads for them.
const PARALLEL_SYNCS: usize = 16;
const TICK: Duration = millis(100);

pub struct Settings {
    /// The path of a shard without its number.
    pub prefix: String,
    pub guard: Guard,
    pub failure_note: PathBuf,
    pub is_paused: Arc<AtomicUsize>,
}

#[derive(Default)]
struct Shard {
    number: u64,
    /// Requests share it. Opening and closing exclude them.
    file: RwLock<Option<File>>,
    is_unsynced: AtomicBool,
    /// How many changes have begun, and how many have returned.
    begun: AtomicUsize,
    returned: AtomicUsize,
    /// Whether this descriptor has made GlusterFS mark it.
    is_dirty: Mutex<bool>,
}

struct Entry {
    shard: Arc<Shard>,
    opened: Instant,
    /// Reads do not count, because they do not keep GlusterFS from clearing the dirty mark.
    written: Instant,
}

pub struct Shards {
    settings: Settings,
    table: Mutex<BTreeMap<u64, Entry>>,
    /// Those with a write since the last flush began.
    written: Mutex<BTreeSet<u64>>,
    flushing: Mutex<()>,
    has_lost_writes: AtomicBool,
    changes: Mutex<Changes>,
    discards: Mutex<Discards>,
    /// When each shard was last read. A block that has failed its checksum is in one of them.
    reads: Mutex<BTreeMap<u64, Instant>>,
}

impl Shards {
    pub fn new(settings: Settings, changes: Changes) -> Self {
        let (table, written, flushing, has_lost_writes, discards, reads) = Default::default();
        Self { settings, table, written, flushing, has_lost_writes, changes: Mutex::new(changes), discards, reads }
    }

    pub fn read(&self, transfers: &mut Transfers, offset: u64, data: &mut [u8]) -> Result<()> {
        Piece::all(offset, data.len()).try_for_each(|(Piece { shard, bytes }, part)| {
            self.reads.lock().insert(shard, Instant::now());
            self.with_file(shard, |_, file| Ok(transfers.read_exact_at(file, &mut data[part.clone()], bytes.start)?))
        })
    }

    pub fn write(&self, transfers: &mut Transfers, offset: u64, data: &[u8], is_synced: bool) -> Result<()> {
        Piece::all(offset, data.len()).try_for_each(|(piece, part)| {
            self.with_file(piece.shard, |shard, file| {
                self.table.lock().entry(piece.shard).and_modify(|it| it.written = Instant::now());
                self.discards.lock().cancel(&piece);
                let write =
                    || transfers.write_all_at(file, &data[part.clone()], piece.bytes.start, is_synced).at("write");
                let outcome = self.change(shard, file, &piece, write);
                if is_synced {
                    outcome.inspect_err(|error| self.note_loss(error))?;
                    self.changes.lock().note_sync(&piece);
                    return Ok(());
                }
                outcome?;
                shard.is_unsynced.store(true, SeqCst);
                self.written.lock().insert(piece.shard);
                Ok(())
            })
        })
    }

    pub fn discard(&self, offset: u64, length: usize) {
        Piece::all(offset, length).for_each(|(piece, _)| self.discards.lock().add(&piece));
    }

    pub fn changes_of(&self, name: &str) -> Answer {
        // No request gets past these, so a deadlock leaves the question without an answer.
        let (_table, changes) = (self.table.lock(), self.changes.lock());
        changes.of(name.strip_prefix(&self.settings.prefix)?.parse().ok()?)
    }

    pub fn take_reads(&self) -> Vec<Range<u64>> {
        let mut reads = Vec::from_iter(mem::take(&mut *self.reads.lock()));
        reads.sort_by_key(|it| Reverse(it.1));
        reads.into_iter().map(|(shard, _)| shard..shard + 1).collect()
    }

    /// Covers each write that has returned.
    pub fn flush(&self) -> Result<()> {
        let _turn = self.flushing.lock();
        let written = mem::take(&mut *self.written.lock());
        // A shard that is being closed is synced once its lock is free.
        self.for_each(written, |shard| self.sync(shard, shard.file.read().as_ref()))?;
        self.require_no_loss()
    }

    pub fn close_all(&self) -> Result<()> {
        let all = self.table.lock().keys().copied().collect();
        self.close_each(all)
    }

    pub fn keep_closing(&self) {
        loop {
            sleep(TICK);
            let keeps_warm = self.settings.guard == Guard::Daemon && self.changes.lock().is_together();
            let age = |it: &Entry| Age { idle: it.written.elapsed(), open: it.opened.elapsed() };
            let ages = self.table.lock().iter().map(|(number, it)| (*number, age(it))).collect();
            _ = if self.is_paused() {
                self.close_all()
            } else {
                self.close_each(closing::due(ages, keeps_warm).collect())
            };
            let table = self.table.lock();
            self.changes.lock().forget_all_but(|it| table.contains_key(&it));
        }
    }

    fn change(&self, shard: &Shard, file: &File, piece: &Piece, work: impl FnOnce() -> Result<()>) -> Result<()> {
        self.require_no_loss()?;
        shard.begun.fetch_add(1, SeqCst);
        self.changes.lock().add(piece);
        let outcome = self.mark(shard, file).and_then(|()| work()).inspect_err(|_| self.changes.lock().note_failure());
        shard.returned.fetch_add(1, SeqCst);
        outcome
    }

    fn is_paused(&self) -> bool {
        self.settings.is_paused.load(SeqCst) != 0
    }

    fn require_no_loss(&self) -> Result<()> {
        if self.has_lost_writes.load(SeqCst) {
            fail!("a sync has failed");
        }
        Ok(())
    }

    /// A descriptor with a lock can have lost the bricks one after the other, so it gets a second attempt with a new one.
    fn with_file(&self, number: u64, mut work: impl FnMut(&Shard, &File) -> Result<()>) -> Result<()> {
        let shard = self.take(number);
        let mut attempt = || {
            let mut file = shard.file.read();
            if file.is_none() {
                drop(file);
                let mut slot = shard.file.write();
                if slot.is_none() {
                    *slot = Some(self.open(number)?);
                }
                file = RwLockWriteGuard::downgrade(slot);
            }
            file.iter().try_for_each(|file| work(&shard, file))
        };
        match attempt() {
            Err(_) if self.settings.guard == Guard::Locks => self.close(&shard).and_then(|()| attempt()),
            outcome => outcome,
        }
    }

    fn take(&self, number: u64) -> Arc<Shard> {
        while self.is_paused() {
            sleep(millis(5));
        }
        loop {
            let (mut table, now) = (self.table.lock(), Instant::now());
            if table.len() < MOST_OPEN || table.contains_key(&number) {
                let new = || Entry { shard: Arc::new(Shard { number, ..Shard::default() }), opened: now, written: now };
                return Arc::clone(&table.entry(number).or_insert_with(new).shard);
            }
            let oldest = table.iter().min_by_key(|it| it.1.written).map(|it| *it.0);
            drop(table);
            _ = self.close_each(oldest.into_iter().collect());
        }
    }

    /// A power cut can keep the entry in a brick's index and lose its counter. Without lockstep, GlusterFS's healer would
    /// then drop the entry. So a sync sets and stores the counter before the first write.
    fn mark(&self, shard: &Shard, file: &File) -> Result<()> {
        let mut is_dirty = shard.is_dirty.lock();
        if !*is_dirty && self.settings.guard == Guard::Locks {
            file.sync_all()?;
        }
        *is_dirty = true;
        Ok(())
    }

    fn open(&self, number: u64) -> Result<File> {
        // With direct I/O, a brick reports a failed write at once, and not to whichever sync comes first.
        let file = files::open(format!("{}{number}", self.settings.prefix), OFlags::RDWR | OFlags::DIRECT)?;
        if self.settings.guard == Guard::Locks {
            flock(&file, FlockOperation::LockShared)?;
        }
        Ok(file)
    }

    fn sync(&self, shard: &Shard, file: Option<&File>) -> Result<()> {
        let Some(file) = file.filter(|_| shard.is_unsynced.swap(false, SeqCst)) else { return Ok(()) };
        let covered = shard.returned.load(SeqCst);
        file.sync_data().at("sync").inspect_err(|error| self.note_loss(error))?;
        let mut changes = self.changes.lock();
        if shard.begun.load(SeqCst) == covered {
            changes.note_sync(&Piece::whole(shard.number));
        }
        Ok(())
    }

    /// A second sync could succeed although the writes are lost. So a failure lasts.
    fn note_loss(&self, error: &Error) {
        self.has_lost_writes.store(true, SeqCst);
        self.changes.lock().note_failure();
        _ = files::write(&self.settings.failure_note, error.to_string());
    }

    fn close(&self, shard: &Shard) -> Result<()> {
        self.close_slot(shard, &mut shard.file.write())
    }

    fn close_slot(&self, shard: &Shard, slot: &mut Option<File>) -> Result<()> {
        let Some(file) = slot.take() else { return Ok(()) };
        self.sync(shard, Some(&file))?;
        if mem::take(&mut *shard.is_dirty.lock()) {
            client::end_changes(&file);
            self.changes.lock().forget(shard.number);
        }
        Ok(())
    }

    fn close_each(&self, due: BTreeSet<u64>) -> Result<()> {
        let outcome = self.for_each(due.clone(), |shard| self.close(shard));
        let mut table = self.table.lock();
        for number in due {
            let Some(entry) = table.get_mut(&number) else { continue };
            // A request may have opened it again, or be about to.
            if Arc::get_mut(&mut entry.shard).is_some_and(|it| it.file.get_mut().is_none()) {
                table.remove(&number);
            } else {
                entry.opened = Instant::now();
            }
        }
        outcome
    }

    /// Works on all of them, also after a failure. A commit has only one, and must not wait for a new thread.
    fn for_each(&self, numbers: BTreeSet<u64>, work: impl Fn(&Shard) -> Result<()> + Sync) -> Result<()> {
        let find = |number| Some(Arc::clone(&self.table.lock().get(&number)?.shard));
        let shards: Vec<_> = numbers.into_iter().filter_map(find).collect();
        if shards.len() < 2 {
            return shards.iter().try_for_each(|it| work(it));
        }
        let mut result = Ok(());
        let keep_failure = |_, outcome: Result<()>| {
            result = result.clone().and(outcome);
            Ok(())
        };
        Crew::of(PARALLEL_SYNCS, || ()).run(shards.into_iter().map(Ok), |(), it| work(it), keep_failure)?;
        result
    }
}
