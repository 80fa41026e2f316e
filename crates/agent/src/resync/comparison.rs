//! Marks what differs after a power cut. GlusterFS syncs neither its marks nor appended data, so they do not show that.
//!
//! The stale replica has synced its disk. A file that changes on the current one meanwhile gets a mark from the client, and
//! one that the stale replica lacks is found through its directory.

use std::iter;
use std::os::unix::fs::MetadataExt;

use brick::Counters;
use rustix::fs::FileType;
use sha2::{Digest, Sha256};
use uuid::Uuid;

use super::contents;
use super::listing::{self, BLANK_SHARD, Entry, USED_SHARD};
use super::marks::{self, Index};
use super::progress::{FILE_COST, Progress};
use super::replica::{Inode, Replica};
use crate::error::Result;
use crate::layout::{Image, SHARDS, id_of};
use crate::notes::Note;
use crate::system::crew::Crew;
use crate::system::files;

/// More would take the processors from the service.
const THREADS: usize = 3;
/// An interrupted comparison repeats a few batches.
const BATCH_COST: u64 = 1 << 25;

/// Which contents a comparison reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scope {
    /// The time of the checkpoint. A file with an earlier ctime is skipped, if the checkpoint covers it.
    pub time: i64,
    /// [`Self::CONFIRMED`], or the id of the comparison that is making the checkpoint true.
    pub proof: String,
}

impl Scope {
    pub const CONFIRMED: &str = "confirmed";

    pub fn without_checkpoint() -> Self {
        Self { time: 0, proof: Self::CONFIRMED.to_owned() }
    }
}

/// Unless the peer has confirmed a checkpoint, it covers only the entries that have been compared since.
///
/// Those are the first ones of the listing. A digest of their ids shows whether a later listing begins with them too.
#[derive(Default)]
struct Compared {
    count: usize,
    ids: Sha256,
}

impl Compared {
    fn add(&mut self, entry: &Entry) {
        self.count += 1;
        self.ids.update(entry.id);
    }

    fn line(&self, proof: &str) -> String {
        format!("{proof} {} {}", self.count, Uuid::from_bytes(self.ids.clone().finalize().as_chunks().0[0]))
    }

    /// Continues after the entries of an earlier `line`.
    fn resume(line: &str, proof: &str, entries: impl Iterator<Item = Result<Entry>>) -> Result<Self> {
        let mut compared = Self::default();
        for entry in entries.take(line.split(' ').nth(1).and_then(|it| it.parse().ok()).unwrap_or(0)) {
            compared.add(&entry?);
        }
        Ok(if compared.line(proof) == line { compared } else { Self::default() })
    }
}

struct Batch {
    entries: Vec<Entry>,
    is_covered: bool,
}

fn cost_of(entry: &Entry, is_covered: bool) -> u64 {
    FILE_COST + if is_covered || entry.digest == BLANK_SHARD { 0 } else { entry.size }
}

/// The checkpoint covers the first entries.
fn batches(
    mut entries: impl Iterator<Item = Result<Entry>>,
    mut covered: usize,
) -> impl Iterator<Item = Result<Batch>> {
    iter::from_fn(move || {
        let (mut batch, mut cost) = (Batch { entries: Vec::new(), is_covered: covered > 0 }, 0);
        while cost < BATCH_COST && batch.is_covered == (covered > 0) {
            match entries.next() {
                Some(Ok(entry)) => {
                    cost += cost_of(&entry, batch.is_covered);
                    covered = covered.saturating_sub(1);
                    batch.entries.push(entry);
                }
                Some(Err(error)) => return Some(Err(error)),
                None => break,
            }
        }
        (!batch.entries.is_empty()).then_some(Ok(batch))
    })
}

pub fn compare(replica: &Replica, resync: &str, scope: &Scope) -> Result<()> {
    marks::restore_blame(replica)?;
    let (notes, proof) = (&replica.notes, &scope.proof);
    let Some(listing) = listing::find(replica, resync)? else {
        notes.write(Note::Reason, "the other node has no space to list its files, or has another version")?;
        return blame_all(replica, false);
    };
    let entries = || listing::read(replica, &listing);
    let (note, all) = (format!("compared.{}", replica.own.client().name), format!("{proof} all"));
    let mut compared = Compared::resume(&notes.read(&note), proof, entries())?;
    let covered = if proof == Scope::CONFIRMED || notes.read(&note) == all { usize::MAX } else { compared.count };
    let progress = Progress::new(notes, "comparing", 0);
    for (number, entry) in entries().enumerate() {
        progress.expect(cost_of(&entry?, number < covered));
    }
    let work = |own: &Replica, batch: &Batch| {
        batch.entries.iter().try_for_each(|stale| compare_entry(own, stale, batch.is_covered, scope, &progress))
    };
    Crew::of(THREADS, || replica.clone()).run(batches(entries(), covered), work, |batch, outcome| {
        outcome?;
        if batch.is_covered {
            return Ok(());
        }
        batch.entries.iter().for_each(|it| compared.add(it));
        notes.write(&note, compared.line(proof))
    })?;
    if replica.trusts_indices && scope.time != 0 {
        compare_recent_shards(replica, scope, &progress)?;
    }
    notes.write(&note, all)
}

/// No index lists what the peer has lost by going back to a snapshot, and no generation shows one after the checkpoint.
fn compare_recent_shards(replica: &Replica, scope: &Scope, progress: &Progress) -> Result<()> {
    let recent_id = |name| {
        let path = replica.root.join(SHARDS).join(name);
        if files::status(&path)?.is_some_and(|it| it.ctime() >= scope.time) { id_of(&path) } else { Ok(None) }
    };
    let shards = Image::of_brick(&replica.root)?.into_iter().flat_map(Image::shards);
    let work = |own: &Replica, shard: &Uuid| match (own.locate(*shard)?, own.peer.find_id(*shard)?) {
        (Some(inode), Some(_)) => {
            progress.expect(inode.status.len());
            compare_contents(own, &inode, progress)
        }
        _ => Ok(()),
    };
    Crew::of(THREADS, || replica.clone()).run(shards.map(recent_id).filter_map(Result::transpose), work, |_, it| it)
}

fn compare_entry(replica: &Replica, stale: &Entry, is_covered: bool, scope: &Scope, progress: &Progress) -> Result<()> {
    let blame = |counters| marks::blame(replica, stale.id, counters);
    progress.advance(FILE_COST);
    let Some(inode) = replica.locate(stale.id)? else {
        // A directory cannot be found while it is being renamed.
        return if replica.has_handle(stale.id)? { blame(marks::everything(FileType::Directory)) } else { Ok(()) };
    };
    let own = Entry::of(replica, &inode)?;
    let is_about_data = replica.is_shard(&inode.status)? || inode.status.is_dir();
    if own.size != stale.size || (is_about_data && !own.matches(stale)) {
        return blame(marks::all_of(replica, &inode.status)?);
    }
    if own.digest == BLANK_SHARD || (own.digest == USED_SHARD && replica.trusts_indices) {
        progress.advance(cost_of(&own, is_covered) - FILE_COST);
        return Ok(());
    }
    if !own.matches(stale) {
        blame(Counters::METADATA)?;
    }
    if is_covered {
        if inode.status.ctime() < scope.time {
            return Ok(());
        }
        progress.expect(own.size);
    }
    if own.size == 0 { Ok(()) } else { compare_contents(replica, &inode, progress) }
}

fn compare_contents(replica: &Replica, Inode { id, path, status }: &Inode, progress: &Progress) -> Result<()> {
    let may_differ = if Index::Blamed.counters(replica, path)?.data == 0 {
        !contents::are_equal(replica, *id, status.len(), progress)?
    } else {
        progress.advance(status.len());
        // Otherwise, the healer might copy only the blocks that the server has changed.
        replica.is_shard(status)?
    };
    if may_differ { marks::blame(replica, *id, marks::CONTENTS) } else { Ok(()) }
}

pub fn blame_all(replica: &Replica, only_directories: bool) -> Result<()> {
    replica.visit_handles("comparing", |file| {
        let kind = replica.locate(file)?.map_or(FileType::Directory, |it| FileType::from_raw_mode(it.status.mode()));
        if kind.is_dir() || !only_directories { marks::blame(replica, file, marks::everything(kind)) } else { Ok(()) }
    })
}
