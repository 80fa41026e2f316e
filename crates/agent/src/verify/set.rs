//! Compares one file on all replicas of a set, once.

use std::collections::{BTreeSet, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use sha2::{Digest, Sha256};
use uuid::Uuid;

use super::contents::{Versions, are_proven_equal, page_of, read_block};
use super::mismatch::{Entries, IDENTITY, Kind, METADATA, Mismatch, Position, Value, Values, differ};
use super::names::Names;
use super::pace::{BLOCK, Pace};
use super::replica::Entry;
use super::tree::{Place, Tree, unless_changed};
use crate::error::Result;
use crate::system::files::{self, PAGE};

/// A clone has connections of its own.
#[derive(Clone)]
pub struct ReplicaSet {
    pub trees: Vec<Tree>,
    pub pace: Arc<Pace>,
    /// False in a quick comparison.
    pub compares_contents: bool,
}

/// What the replicas have under one name.
#[derive(Default)]
pub struct Lookup {
    pub entries: Entries,
    /// One for each replica with data, if it has brought the contents of a small file.
    contents: Vec<Option<Vec<u8>>>,
}

pub enum Finding {
    Equal,
    /// No replica has the name any longer. The file may have moved to a directory that is already compared.
    Gone,
    Mismatch(Box<Mismatch>),
}

impl ReplicaSet {
    pub fn look_up(&self, place: &Place, most_bytes: u64) -> Result<Lookup> {
        let answers: Result<Vec<_>> = self.trees.iter().map(|it| it.look_up(place, most_bytes)).collect();
        let mut lookup = Lookup::default();
        for (tree, found) in self.trees.iter().zip(unless_changed(&place.path, answers)?.unwrap_or_default()) {
            let (entry, contents) = found.map(|it| (it.entry, it.contents)).unzip();
            lookup.entries.push(entry);
            lookup.contents.extend(tree.has_data.then_some(contents.flatten()));
        }
        Ok(lookup)
    }

    pub fn entries(&self, path: &Names) -> Result<Entries> {
        Ok(self.look_up(&Place::of(path), 0)?.entries)
    }

    pub fn hosts(&self, positions: impl IntoIterator<Item = usize>) -> Vec<String> {
        positions.into_iter().map(|at| self.trees[at].host.clone()).collect()
    }

    pub fn with_data(&self) -> impl Iterator<Item = (usize, &Tree)> {
        self.trees.iter().enumerate().filter(|it| it.1.has_data)
    }

    pub fn versions(&self, file: Uuid, includes: impl Fn(usize) -> bool) -> Versions<'_> {
        let replicas = self.with_data().filter(|it| includes(it.0)).map(|(at, tree)| (at, &*tree.replica)).collect();
        Versions { file, replicas, pace: &self.pace }
    }

    /// An arbiter has no size.
    pub fn has_property(&self, at: usize, kind: Kind) -> bool {
        kind != Kind::Size || self.trees[at].has_data
    }

    pub fn compare(&self, path: &Names, lookup: Lookup, from: &Position) -> Result<Finding> {
        let Lookup { entries, contents } = lookup;
        let changing = || Finding::Mismatch(Mismatch::new(path, Kind::Changing, Values::new(), Entries::new()).into());
        let Some(first) = entries.iter().flatten().next() else {
            return Ok(if entries.is_empty() { changing() } else { Finding::Gone });
        };
        if let Some((kind, values)) = self.compare_entries(&entries) {
            let position = if kind == Kind::Missing { Position::default() } else { from.clone() };
            return Ok(Finding::Mismatch(Mismatch { position, ..Mismatch::new(path, kind, values, entries) }.into()));
        }
        if !self.compares_contents || first.size == 0 {
            return Ok(Finding::Equal);
        }
        if are_proven_equal(&contents, first.size) {
            self.pace.spend(first.size);
            self.pace.progress.bytes.add(first.size);
            return Ok(Finding::Equal);
        }
        Ok(match unless_changed(path, self.compare_contents(path, first, from))? {
            Some(Some(found)) => Finding::Mismatch(Mismatch { entries, ..found }.into()),
            Some(None) => Finding::Equal,
            None => changing(),
        })
    }

    fn compare_entries(&self, entries: &[Option<Entry>]) -> Option<(Kind, Values)> {
        if entries.iter().any(Option::is_none) {
            return Some((Kind::Missing, entries.iter().map(|it| Value::HasName(it.is_some())).enumerate().collect()));
        }
        IDENTITY.into_iter().chain(METADATA).find_map(|(kind, value_of)| {
            let all = entries.iter().flatten().map(value_of).enumerate();
            let values: Values = all.filter(|it| self.has_property(it.0, kind)).collect();
            differ(values.values()).then_some((kind, values))
        })
    }

    /// The result has no entries.
    fn compare_contents(&self, path: &Names, file: &Entry, from: &Position) -> Result<Option<Mismatch>> {
        let (versions, size) = (self.versions(file.id, |_| true), file.size);
        let mut position = Position { offset: size, failed_blocks: Vec::new() };
        let (mut unreadable, mut digests) = (BTreeSet::new(), Values::new());
        let failed_before = from.failed_blocks.iter().copied().filter(|it| *it < size);
        for offset in failed_before.chain(versions.data_blocks(from.offset, size)) {
            let length = BLOCK.min(size - offset);
            match versions.unequal_blocks(offset, length)? {
                Some(blocks) if blocks.values().any(Option::is_none) => {
                    unreadable.extend(blocks.iter().filter(|it| it.1.is_none()).map(|it| *it.0));
                    position.failed_blocks.extend(digests.is_empty().then_some(offset));
                }
                // Only the search for bad sectors continues. A recheck compares these blocks.
                _ if !digests.is_empty() => {}
                Some(blocks) => {
                    position.offset = offset;
                    let digest =
                        |block: Option<Vec<u8>>| Value::Digest(Sha256::digest(block.unwrap_or_default()).into());
                    digests = blocks.into_iter().map(|(at, block)| (at, digest(block))).collect();
                    if unreadable.is_empty() {
                        return Ok(Some(Mismatch {
                            position,
                            ..Mismatch::new(path, Kind::Contents, digests, Entries::new())
                        }));
                    }
                }
                None => self.pace.progress.bytes.add(length),
            }
        }
        if unreadable.is_empty() {
            return Ok(None);
        }
        let values = self.with_data().map(|(at, _)| (at, Value::HasReadError(unreadable.contains(&at)))).collect();
        Ok(Some(Mismatch { position, digests, ..Mismatch::new(path, Kind::Unreadable, values, Entries::new()) }))
    }

    /// For each page that differs in the suspect's block, a hash of its place and its versions.
    pub fn different_pages(&self, suspect: &Mismatch) -> Result<HashSet<u64>> {
        let read = |tree: &Tree| read_block(&*tree.replica, tree.open(&suspect.path)?, suspect.position.offset, BLOCK);
        let blocks: Result<Vec<_>> = self.with_data().map(|it| read(it.1).map(Option::unwrap_or_default)).collect();
        let Some(blocks) = unless_changed(&suspect.path, blocks)? else { return Ok(HashSet::new()) };
        self.pace.spend(BLOCK);
        let versions_at = |start| (start, blocks.iter().map(|it| page_of(it, start)).collect::<Vec<_>>());
        let pages = (0..files::length(BLOCK)).step_by(PAGE).map(versions_at).filter(|it| differ(&it.1));
        Ok(pages.map(|it| BuildHasherDefault::<DefaultHasher>::default().hash_one(it)).collect())
    }
}
