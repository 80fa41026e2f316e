//! Visits each name that any replica has, in several threads. It enters only the directories that all replicas share.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};
use std::ops::ControlFlow;

use uuid::Uuid;

use super::mismatch::shared_directory;
use super::names::Names;
use super::pace::ENTRY_COST;
use super::set::{Lookup, ReplicaSet};
use super::tree::{Place, unless_changed};
use crate::error::Result;
use crate::system::crew::Crew;

const THREADS: usize = 4;
const LARGEST_BATCH: usize = 256;

pub struct Walker<'a> {
    set: &'a ReplicaSet,
    crew: Crew<ReplicaSet>,
    /// The number of directories that have vanished while they were listed.
    pub interrupted: usize,
}

impl<'a> Walker<'a> {
    pub fn new(set: &'a ReplicaSet) -> Self {
        Self { set, crew: Crew::of(THREADS, || set.clone()), interrupted: 0 }
    }

    /// `visit` runs in any thread, and gets the contents of a file of at most `most_bytes`. `finish` runs in this one.
    pub fn walk<T: Send>(
        &mut self,
        root: Names,
        most_bytes: u64,
        visit: impl Fn(&ReplicaSet, &Names, Lookup) -> Result<T> + Sync,
        mut finish: impl FnMut(&Names, T) -> Result<ControlFlow<()>>,
    ) -> Result<()> {
        let root = Some(Place { path: root, directory: None });
        let frontier =
            RefCell::new(Frontier { set: self.set, root, directories: Vec::new(), taken: 0, interrupted: 0 });
        let is_over = Cell::new(false);
        let visit_one = |set: &ReplicaSet, place: &Place| {
            let lookup = set.look_up(place, most_bytes)?;
            Ok((shared_directory(&lookup.entries), visit(set, &place.path, lookup)?))
        };
        // The last batches of a run can find more directories.
        while !is_over.get() && !frontier.borrow().is_empty() {
            self.crew.run(
                std::iter::from_fn(
                    || if is_over.get() { None } else { frontier.borrow_mut().next_batch().transpose() },
                ),
                |set, batch| batch.iter().map(|place| visit_one(set, place)).collect::<Result<Vec<_>>>(),
                |batch, outcomes| {
                    for (place, (directory, outcome)) in batch.into_iter().zip(outcomes?) {
                        is_over.set(is_over.get() || finish(&place.path, outcome)?.is_break());
                        frontier.borrow_mut().directories.extend(directory.map(|id| Directory::new(place.path, id)));
                    }
                    Ok(())
                },
            )?;
        }
        self.interrupted += frontier.borrow().interrupted;
        Ok(())
    }
}

/// The names that are still to be visited.
struct Frontier<'a> {
    set: &'a ReplicaSet,
    root: Option<Place>,
    /// The last one is listed first. So a large directory waits for its subdirectories, and they do not pile up.
    directories: Vec<Directory<'a>>,
    taken: usize,
    interrupted: usize,
}

impl Frontier<'_> {
    fn is_empty(&self) -> bool {
        self.root.is_none() && self.directories.is_empty()
    }

    fn next_batch(&mut self) -> Result<Option<Vec<Place>>> {
        // The first batches are small, so that all threads have work in a volume with a few large files.
        let size = (self.taken / (8 * THREADS)).clamp(1, LARGEST_BATCH);
        let mut batch = Vec::from_iter(self.root.take());
        while batch.len() < size
            && let Some(directory) = self.directories.last_mut()
        {
            let next = directory.next_child(self.set);
            match unless_changed(&directory.path, next)? {
                Some(Some(child)) => batch.push(child),
                end => {
                    self.interrupted += usize::from(end.is_none());
                    self.directories.pop();
                }
            }
        }
        self.taken += batch.len();
        Ok(Some(batch).filter(|it| !it.is_empty()))
    }
}

/// Lists a directory on one replica after the other.
struct Directory<'a> {
    path: Names,
    id: Uuid,
    /// The position of the replica that is being listed.
    at: usize,
    listing: Option<Box<dyn Iterator<Item = Result<Place>> + 'a>>,
    /// The hashes of the names so far. The key is random, so no user can hide a name behind another.
    seen: HashSet<u64>,
    hasher: RandomState,
}

impl<'a> Directory<'a> {
    fn new(path: Names, id: Uuid) -> Self {
        Self { path, id, at: 0, listing: None, seen: HashSet::new(), hasher: RandomState::new() }
    }

    fn next_child(&mut self, set: &'a ReplicaSet) -> Result<Option<Place>> {
        while let Some(tree) = set.trees.get(self.at) {
            let listing = match &mut self.listing {
                Some(listing) => listing,
                none => none.insert(Box::new(tree.children(self.path.clone(), self.id)?)),
            };
            for child in listing {
                let child = child?;
                set.pace.spend(ENTRY_COST / set.trees.len() as u64);
                if self.seen.insert(self.hasher.hash_one(child.path.0.last())) {
                    return Ok(Some(child));
                }
            }
            (self.at, self.listing) = (self.at + 1, None);
        }
        Ok(None)
    }
}
