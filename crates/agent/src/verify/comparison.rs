//! Compares the replicas of one set while the clients change them.
//!
//! A change reaches the bricks at different moments. So a mismatch is only a suspect at first. It is dropped as soon as
//! the replicas are seen to agree, and is a difference only if nothing about the file changes during all rechecks.
//! A file that keeps changing, such as a shard of an image, differs if one of its pages stays different for a minute.
//! No change explains a read error, so that is a difference even in a busy file.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::mem::take;
use std::ops::ControlFlow;

use uuid::Uuid;

use super::contents::SMALL_FILE;
use super::mismatch::{Kind, Mismatch, Position, Value, ids, shared_directory, shared_id};
use super::names::Names;
use super::pace::ENTRY_COST;
use super::set::{Finding, Lookup, ReplicaSet};
use super::tree::Place;
use super::volume::Volume;
use super::walk::Walker;
use crate::error::Result;
use crate::system::time::seconds;

const RECHECK_PAUSES: [u64; 3] = [1, 2, 4];
/// A write that takes longer to reach a brick leaves a mark, which ends the comparison.
const BUSY_PAUSES: [u64; 5] = [2, 4, 9, 15, 30];
/// Further differences are only counted. This also limits the suspects that wait for a recheck.
pub const MOST_DIFFERENCES: usize = 10_000;

#[derive(Debug, Default)]
pub struct Findings {
    pub differences: Vec<Mismatch>,
    pub different: usize,
    pub busy: usize,
    /// The files that have differed in every check, but were changing. It is incomplete if it exceeds the limit.
    pub unsettled: Vec<Mismatch>,
    /// The hosts that have had a read error, even if a recheck has succeeded.
    pub unreadable: BTreeSet<String>,
}

/// Compares everything below the `roots`, and keeps at most `limit` differences.
pub fn compare(volume: &dyn Volume, set: &ReplicaSet, roots: Vec<Names>, limit: usize) -> Result<Findings> {
    volume.require_settled(&set.trees)?;
    let mut comparison = Comparison { volume, set, limit, roots, suspects: Vec::new(), found: Findings::default() };
    let mut walker = Walker::new(set);
    while let Some(root) = comparison.roots.pop() {
        comparison.compare_below(&mut walker, root)?;
        if comparison.roots.is_empty() {
            comparison.recheck()?;
        }
    }
    let mut found = comparison.found;
    find_extra_links(&mut walker, &mut found.differences)?;
    found.busy += walker.interrupted;
    Ok(found)
}

struct Comparison<'a> {
    volume: &'a dyn Volume,
    set: &'a ReplicaSet,
    limit: usize,
    roots: Vec<Names>,
    suspects: Vec<Mismatch>,
    found: Findings,
}

struct Suspect {
    mismatch: Mismatch,
    /// Whether all checks have seen the same.
    is_stable: bool,
}

impl Suspect {
    fn is_busy(&self) -> bool {
        !self.is_stable || self.mismatch.is_changing()
    }
}

impl Comparison<'_> {
    fn compare_below(&mut self, walker: &mut Walker<'_>, root: Names) -> Result<()> {
        let most_bytes = if self.set.compares_contents { SMALL_FILE } else { 0 };
        let compare = |set: &ReplicaSet, path: &Names, lookup| {
            set.pace.progress.entries.add(1);
            set.compare(path, lookup, &Position::default())
        };
        walker.walk(root, most_bytes, compare, |_, finding| {
            let suspect = self.record(finding);
            self.suspects.extend(suspect);
            if self.suspects.len() >= self.limit {
                self.recheck()?;
            }
            Ok(ControlFlow::Continue(()))
        })
    }

    fn record(&mut self, finding: Finding) -> Option<Mismatch> {
        self.found.busy += usize::from(matches!(finding, Finding::Gone));
        let Finding::Mismatch(mismatch) = finding else { return None };
        self.found.unreadable.extend(self.set.hosts(mismatch.replicas_with(&Value::HasReadError(true))));
        Some(*mismatch)
    }

    fn pause_for<T>(&self, suspects: &[T], duration: u64) -> Result<()> {
        if suspects.is_empty() {
            return Ok(());
        }
        self.set.pace.clock.pause(seconds(duration));
        self.volume.require_settled(&self.set.trees)
    }

    /// Gives lockstep time to rewrite the blocks. A mismatch that shows up then still gets all its rechecks.
    fn recheck_unreadable(&mut self) -> Result<Vec<Mismatch>> {
        let mut unreadable: Vec<_> = self.suspects.extract_if(.., |it| it.kind == Kind::Unreadable).collect();
        for duration in RECHECK_PAUSES {
            self.pause_for(&unreadable, duration)?;
            for old in take(&mut unreadable) {
                match self.compare_again(&old)? {
                    Some(new) if new.kind == Kind::Unreadable => unreadable.push(new),
                    new => self.suspects.extend(new),
                }
            }
        }
        Ok(unreadable)
    }

    fn recheck(&mut self) -> Result<()> {
        let stable = |mismatch| Suspect { mismatch, is_stable: true };
        let unreadable = self.recheck_unreadable()?;
        let mut suspects: Vec<_> = take(&mut self.suspects).into_iter().map(stable).collect();
        for duration in RECHECK_PAUSES {
            self.pause_for(&suspects, duration)?;
            for old in take(&mut suspects) {
                let new = self.compare_again(&old.mismatch)?;
                suspects
                    .extend(new.map(|new| Suspect { is_stable: old.is_stable && new == old.mismatch, mismatch: new }));
            }
        }
        self.volume.require_settled(&self.set.trees)?;
        let lasting = self.with_lasting_page(&suspects)?;
        for suspect in unreadable.into_iter().map(stable).chain(suspects) {
            let (is_busy, mismatch, found) = (suspect.is_busy(), suspect.mismatch, &mut self.found);
            if is_busy && mismatch.kind != Kind::Unreadable && !lasting.contains(&mismatch.path) {
                found.busy += 1;
                found.unsettled.extend((found.unsettled.len() <= self.limit).then_some(mismatch));
            } else {
                found.different += 1;
                found.differences.extend((found.differences.len() < self.limit).then_some(mismatch));
            }
        }
        Ok(())
    }

    /// The busy files in which the replicas keep the same different versions of a page.
    fn with_lasting_page(&self, suspects: &[Suspect]) -> Result<HashSet<Names>> {
        let busy =
            suspects.iter().filter(|it| it.mismatch.kind == Kind::Contents && it.is_busy()).map(|it| &it.mismatch);
        let mut left = busy.map(|it| Ok((it, self.set.different_pages(it)?))).collect::<Result<Vec<_>>>()?;
        left.retain(|(_, pages)| !pages.is_empty());
        for duration in BUSY_PAUSES {
            self.pause_for(&left, duration)?;
            for (suspect, pages) in &mut left {
                *pages = &*pages & &self.set.different_pages(suspect)?;
            }
            left.retain(|(_, pages)| !pages.is_empty());
        }
        Ok(left.into_iter().map(|(suspect, _)| suspect.path.clone()).collect())
    }

    fn compare_again(&mut self, old: &Mismatch) -> Result<Option<Mismatch>> {
        self.set.pace.spend(ENTRY_COST);
        let lookup = self.set.look_up(&Place::of(&old.path), 0)?;
        if shared_directory(&lookup.entries).is_some() && shared_directory(&old.entries).is_none() {
            self.roots.push(old.path.clone());
            return Ok(None);
        }
        let is_same_file = ids(&lookup.entries) == ids(&old.entries);
        let from = if is_same_file { &old.position } else { &Position::default() };
        let Some(new) = self.record(self.set.compare(&old.path, lookup, from)?) else { return Ok(None) };
        // Writes to the file through another name do not explain a missing name, but repeated renames do.
        let is_still_missing = new.kind == Kind::Missing && old.kind == Kind::Missing && is_same_file;
        Ok(Some(if is_still_missing && new != *old && self.stays_missing(old)? { old.clone() } else { new }))
    }

    fn stays_missing(&self, old: &Mismatch) -> Result<bool> {
        for _ in 0..10 {
            for (tree, entry) in self.set.trees.iter().zip(&old.entries) {
                if tree.find(&old.path)?.is_some() != entry.is_some() {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }
}

/// Finds the names that only one replica has, for a file that all replicas have under another name.
///
/// The number of links cannot show that, because GlusterFS keeps links of its own.
fn find_extra_links(walker: &mut Walker<'_>, differences: &mut [Mismatch]) -> Result<()> {
    let mut candidates: HashMap<Uuid, Vec<usize>> = HashMap::new();
    for (index, difference) in differences.iter().enumerate() {
        if let [entry] = difference.entries.iter().flatten().collect::<Vec<_>>()[..]
            && !entry.kind.is_dir()
            && entry.links > 1
        {
            candidates.entry(entry.id).or_default().push(index);
        }
    }
    if candidates.is_empty() {
        return Ok(());
    }
    let identify = |_: &ReplicaSet, _: &Names, lookup: Lookup| Ok(shared_id(&lookup.entries));
    walker.walk(Names::default(), 0, identify, |path, id| {
        for index in id.and_then(|it| candidates.remove(&it)).unwrap_or_default() {
            (differences[index].kind, differences[index].shared_path) = (Kind::ExtraLink, path.clone());
        }
        Ok(if candidates.is_empty() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })
}
