//! Lets the checksums of btrfs choose between the versions of a block in an image, and repairs the wrong ones.
//!
//! The service can free a block and write it again at any time. So the versions are read before the checksum, and again
//! afterwards. If they are still the same, the checksum is theirs. A repair reads them a last time under the lock of the
//! clients, when no write is under way, and so never undoes one.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use brick::Counters;
use uuid::Uuid;

use super::contents::{DISK_ERRORS, page_of};
use super::inner_files::{parse_shard, shard_path};
use super::mismatch::{differ, shared_id};
use super::names::Names;
use super::pace::BLOCK;
use super::set::ReplicaSet;
use super::tree::Tree;
use crate::error::{Outcome, Result, fail};
use crate::layout::checksums::{Commit, is_btrfs};
use crate::layout::{DISK, SHARD_BYTES};
use crate::system::files::{self, PAGE};
use crate::system::say;

/// A search in the trees fails only if two commits overtake it.
const ATTEMPTS: usize = 5;

/// By the position of each replica that can read it.
type Versions = BTreeMap<usize, Vec<u8>>;

/// A block that passes its checksum on some replicas, and fails it on others.
pub struct Verdict {
    /// In the shard.
    pub bytes: Range<u64>,
    pub failing: BTreeSet<usize>,
    right: Vec<u8>,
    versions: Versions,
}

/// What the disks of the replicas have in a part of a shard. A brick's cache could hide damage that the service gets.
struct Pages {
    start: u64,
    /// `None` for a bad sector.
    replicas: BTreeMap<usize, Vec<Option<Vec<u8>>>>,
}

impl Pages {
    fn versions(&self, bytes: &Range<u64>) -> Versions {
        let index = |at: u64| Some(files::length(at.checked_sub(self.start)?) / PAGE);
        let join = |pages: &[Option<Vec<u8>>]| {
            let pages = pages.get(index(bytes.start)?..index(bytes.end)?)?.iter().map(Option::as_deref);
            Some(pages.collect::<Option<Vec<_>>>()?.concat())
        };
        self.replicas.iter().filter_map(|(at, pages)| Some((*at, join(pages)?))).collect()
    }
}

fn read_pages(tree: &Tree, file: Uuid, bytes: &Range<u64>) -> Result<Vec<Option<Vec<u8>>>> {
    let length = files::length(bytes.end - bytes.start);
    let read = |at, length| tree.replica.read_disk(file, at, length).unless(DISK_ERRORS);
    match read(bytes.start, length)?.filter(|it| it.len() == length) {
        Some(all) => Ok((0..length).step_by(PAGE).map(|at| Some(page_of(&all, at).to_vec())).collect()),
        None => bytes.clone().step_by(PAGE).map(|at| read(at, PAGE)).collect(),
    }
}

pub struct Shard<'a> {
    set: &'a ReplicaSet,
    path: Names,
    image: Uuid,
    /// Its place in the file system.
    base: u64,
    file: Uuid,
}

/// The id in the names of the shards, if the volume has an image.
pub fn image_id(set: &ReplicaSet) -> Result<Option<Uuid>> {
    Ok(set.entries(&Names::parse(DISK))?.into_iter().flatten().next().map(|it| it.id))
}

impl<'a> Shard<'a> {
    /// `None` unless it is a shard of an image, and all replicas have it.
    pub fn at(set: &'a ReplicaSet, path: &Names) -> Result<Option<Self>> {
        let Some((name, number)) = parse_shard(path) else { return Ok(None) };
        let Some(base) = number.checked_sub(1).and_then(|it| it.checked_mul(SHARD_BYTES)) else { return Ok(None) };
        let Some(image) = image_id(set)?.filter(|it| it.to_string() == name) else { return Ok(None) };
        Ok(shared_id(&set.entries(path)?).map(|file| Self { set, path: path.clone(), image, base, file }))
    }

    fn read(&self, bytes: &Range<u64>) -> Result<Pages> {
        let replicas = self.set.with_data().map(|(at, tree)| Ok((at, read_pages(tree, self.file, bytes)?)));
        Ok(Pages { start: bytes.start, replicas: replicas.collect::<Result<_>>()? })
    }

    /// No block of btrfs spans two shards.
    fn read_device(&self, places: &Range<u64>) -> Result<Vec<Vec<u8>>> {
        let (path, mut versions) = (shard_path(self.image, places.start / SHARD_BYTES + 1), Vec::new());
        let (offset, length) = (places.start % SHARD_BYTES, files::length(places.end - places.start));
        for (_, tree) in self.set.with_data() {
            let Some(found) = tree.find(&path)? else { continue };
            versions.extend(tree.replica.read_disk(found.entry.id, offset, length).unless(DISK_ERRORS)?);
        }
        Ok(versions)
    }

    /// The verdicts for the [`BLOCK`] at this offset.
    pub fn judge(&self, offset: u64) -> Result<Vec<Verdict>> {
        // With XFS, this spares the bricks the reads.
        if !is_btrfs(&|places| self.read_device(&places))? {
            return Ok(Vec::new());
        }
        self.judge_btrfs(&(offset..offset + BLOCK))
    }

    fn judge_btrfs(&self, bytes: &Range<u64>) -> Result<Vec<Verdict>> {
        self.set.pace.spend(BLOCK);
        let (pages, read_device) = (self.read(bytes)?, |places| self.read_device(&places));
        let differs = |at: &u64| differ(pages.versions(&(*at..at + PAGE as u64)).values());
        let different: Vec<u64> = bytes.clone().step_by(PAGE).filter(differs).collect();
        if different.is_empty() {
            return Ok(Vec::new());
        }
        for _ in 0..ATTEMPTS {
            let Some(mut commit) = Commit::last(&read_device)? else { return Ok(Vec::new()) };
            let mut verdicts = Vec::<Verdict>::new();
            for offset in &different {
                if verdicts.last().is_none_or(|it| !it.bytes.contains(offset)) {
                    verdicts.extend(self.verdict(&mut commit, &pages, *offset)?);
                }
            }
            if !commit.is_overtaken()? {
                return self.still_true(verdicts);
            }
        }
        fail!("the image changes too quickly to read its checksums")
    }

    fn verdict(&self, commit: &mut Commit<'_>, pages: &Pages, offset: u64) -> Result<Option<Verdict>> {
        let Some((places, expected)) = commit.expected_at(self.base + offset)? else { return Ok(None) };
        let bytes = places.start.saturating_sub(self.base)..places.end - self.base;
        let versions = pages.versions(&bytes);
        let (passing, failing): (Vec<_>, Vec<_>) = versions.iter().partition(|it| expected.holds(it.1));
        // Two superblocks of one generation can both be valid.
        let is_clear = !failing.is_empty() && !differ(passing.iter().map(|it| it.1));
        let Some(right) = passing.first().filter(|_| is_clear).map(|it| it.1.clone()) else { return Ok(None) };
        let failing = failing.into_iter().map(|it| *it.0).collect();
        Ok(Some(Verdict { bytes, failing, right, versions }))
    }

    /// Drops the verdicts for blocks that have changed on any replica.
    fn still_true(&self, mut verdicts: Vec<Verdict>) -> Result<Vec<Verdict>> {
        if let Some((first, last)) = verdicts.first().zip(verdicts.last()) {
            let pages = self.read(&(first.bytes.start..last.bytes.end))?;
            verdicts.retain(|it| pages.versions(&it.bytes) == it.versions);
        }
        Ok(verdicts)
    }

    /// Replaces each block that fails its checksum with a version that passes it. Returns the number of blocks.
    pub fn repair(&self) -> Result<usize> {
        let mut repaired = 0;
        for offset in self.set.versions(self.file, |_| true).data_blocks(0, SHARD_BYTES) {
            let verdicts = self.judge_btrfs(&(offset..offset + BLOCK))?;
            if verdicts.is_empty() {
                continue;
            }
            let written = self.overwrite(verdicts)?;
            for (tree, count) in written.into_iter().map(|(at, count)| (&self.set.trees[at], count)) {
                tree.replica.sync(self.file)?;
                tree.replica.note_damage()?;
                say!("repaired {count} blocks of {} on {}, which had failed their checksum", self.path, tree.host);
                repaired += count;
            }
        }
        Ok(repaired)
    }

    /// Returns the number of blocks for each replica. The service waits meanwhile, if it writes to this shard.
    fn overwrite(&self, verdicts: Vec<Verdict>) -> Result<BTreeMap<usize, usize>> {
        // The clients lock the bricks in this order too.
        let locks = self.set.with_data().map(|(_, tree)| tree.replica.lock_data(self.file, &tree.lock_domain));
        let (_locks, mut written) = (locks.collect::<Result<Vec<_>>>()?, BTreeMap::new());
        if self.is_blamed()? {
            fail!("a heal of {} is due", self.path);
        }
        for verdict in self.still_true(verdicts)? {
            for at in verdict.failing {
                self.set.trees[at].replica.write(self.file, verdict.bytes.start, &verdict.right)?;
                *written.entry(at).or_default() += 1;
            }
        }
        Ok(written)
    }

    /// A resync writes to a stale replica without a lock.
    fn is_blamed(&self) -> Result<bool> {
        for tree in &self.set.trees {
            let marks = tree.find(&self.path)?.map(|it| it.marks).unwrap_or_default();
            let mut counters =
                self.set.trees.iter().filter_map(|it| Counters::decode(marks.get(it.blame_key.as_bytes())?));
            if counters.any(|it| it.data != 0) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
