//! Copies names and metadata from the current replica to the stale one, while the service goes on changing them.
//!
//! GlusterFS's own healer cannot be used for this. It keeps the old name of a file that it has put aside before, gives up a
//! directory at a blamed symbolic link, and merges the two sides of a dirty directory.
//!
//! Any step can be interrupted. A new file is blamed before it is created, and a counter is lowered only after the copy, by
//! what it was before. So whatever differs always has a mark.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use brick::{GONE, Name};
use rustix::io::Errno;
use uuid::Uuid;

use super::files::FileHealer;
use super::marks::{self, Index, Mark};
use super::progress::{FILE_COST, Progress};
use super::replica::Replica;
use super::{comparison, handles, heal_log, metadata, names, scans};
use crate::error::{Error, Outcome, Result};
use crate::system::crew::Crew;
use crate::system::files;

/// After so many passes, a file that is still missing is in a directory that differs without a mark.
const MOST_MISSES: u32 = 20;
/// Each change of a name waits for the disk, and those at the same time share that wait.
const THREADS: usize = 16;
/// The service can change a directory only between these batches.
const NAMES_PER_LOCK: usize = 64;

type Failures = BTreeMap<Uuid, Error>;

pub struct Healer<'a> {
    replica: &'a Replica,
    progress: &'a Progress,
    crew: Crew<Replica>,
    files: FileHealer,
    /// The directories for this pass.
    pending: Vec<Uuid>,
    /// In how many passes in a row the stale replica has lacked a file.
    misses: BTreeMap<Uuid, u32>,
}

impl<'a> Healer<'a> {
    pub fn new(replica: &'a Replica, progress: &'a Progress, copies_data: bool) -> Result<Self> {
        // This replica may have been stale before.
        names::empty_parking(replica, &replica.own, false)?;
        let (crew, files) = (Crew::of(THREADS, || replica.clone()), FileHealer { copies_data, backlog: 0 });
        Ok(Self { replica, progress, crew, files, pending: Vec::new(), misses: BTreeMap::new() })
    }

    pub fn find_work(&mut self) -> Result<bool> {
        let mut has_files = self.files.copies_data && self.files.backlog == 0;
        for mark in Index::Blamed.marks(self.replica)? {
            let mark = mark?;
            if mark.file.status.is_dir() {
                self.pending.push(mark.file.id);
            } else if !handles::remove_if_nameless(&mark.file)? {
                has_files = has_files || self.files.needs_work(self.replica, &mark)?;
            }
        }
        Ok(has_files || !self.pending.is_empty())
    }

    /// Makes one pass, and returns its failures. Most depend on another directory, and end with the next pass.
    pub fn work(&mut self) -> Result<Vec<String>> {
        let (replica, mut failures) = (self.replica, self.heal_directories()?);
        failures.append(&mut self.heal_files()?);
        failures.retain(|file, _| !matches!(replica.locate(*file), Ok(None)));
        let missing = failures.iter().filter(|(_, error)| error.is(GONE));
        self.misses = missing.map(|(file, _)| (*file, self.misses.get(file).map_or(1, |it| it + 1))).collect();
        if self.misses.values().any(|it| *it == MOST_MISSES) {
            scans::mend(replica)?;
            comparison::blame_all(replica, true)?;
        }
        // What the service has created during this pass is missing until the next one.
        failures.retain(|file, _| self.misses.get(file) != Some(&1));
        // Parked files use space, inodes and some of the 100 links that a file may have.
        let needs_room = failures.values().any(|it| it.is(&[Errno::MLINK, Errno::NOSPC]));
        if needs_room || failures.is_empty() {
            names::empty_parking(replica, &replica.peer, !needs_room)?;
        }
        Ok(failures
            .iter()
            .map(|(file, error)| format!("cannot heal {}: {error}", replica.handle(*file).display()))
            .collect())
    }

    pub fn finish(&self) -> Result<()> {
        names::empty_parking(self.replica, &self.replica.peer, false)
    }

    fn heal_files(&mut self) -> Result<Failures> {
        let (replica, progress, mut failures) = (self.replica, self.progress, Failures::new());
        let planned = self.files.plan(replica, progress)?;
        let count = planned.len();
        self.crew.run(
            planned.into_iter().map(Ok),
            |own, file| self.files.heal(own, *file, progress),
            |file, outcome| {
                let Err(error) = outcome else { return Ok(()) };
                failures.insert(file, error);
                replica.locate(file)?.as_ref().map(handles::remove_if_nameless).transpose().map(drop)
            },
        )?;
        if count > failures.len() {
            heal_log::add(&replica.notes.heal_log(), replica, format_args!("{} files", count - failures.len()));
        }
        Ok(failures)
    }

    /// Nothing lists the files below a missing directory. Each counts twice: for its name, and for the rest.
    fn estimate_total(&self) -> Result<u64> {
        let (own, peer) = (self.replica.own.usage()?, self.replica.peer.usage()?);
        Ok(self.progress.done()
            + 2 * FILE_COST * own.inodes.saturating_sub(peer.inodes)
            + own.bytes.saturating_sub(peer.bytes))
    }

    fn heal_directories(&mut self) -> Result<Failures> {
        let (replica, mut failures) = (self.replica, Failures::new());
        self.progress.set_total(if self.files.copies_data { self.estimate_total()? } else { 0 });
        while let Some(directory) = self.pending.pop() {
            let Some(mark) = Index::Blamed.read(replica, directory)? else { continue };
            if directory == replica.parking {
                marks::blame(replica, directory, -mark.counters)?;
            } else if mark.counters.is_set() {
                match handles::keep(replica, directory, || self.heal_directory(&mark)).attempt()? {
                    Ok(()) => failures.remove(&directory),
                    Err(error) => failures.insert(directory, error),
                };
            }
        }
        Ok(failures)
    }

    fn heal_directory(&mut self, Mark { file, counters }: &Mark) -> Result<()> {
        let (replica, progress, directory) = (self.replica, self.progress, file.id);
        replica.peer.get_id(directory)?;
        let changes = changes_of(replica, directory);
        let mut texts = BTreeSet::from_iter(files::names(&changes)?);
        let is_complete = replica.replicate.is_on("granular-entry-heal") && changes.is_dir();
        if counters.data != 0 || (counters.names != 0 && !is_complete) {
            texts.extend(differing_names(replica, directory)?);
        }
        let (mut texts, mut result) = (texts.into_iter(), Ok(()));
        while texts.len() > 0 {
            // A client lists a name before it changes it, and holds this lock until it has raised the mark.
            let _lock = replica.lock_names(directory)?;
            let batch = texts.by_ref().take(NAMES_PER_LOCK).map(|text| Ok(Name::new(directory, text)));
            self.crew.run(batch, names::heal, |name, outcome| {
                match outcome {
                    Ok(added) => {
                        self.pending.extend(added.filter(brick::File::is_directory).map(|it| it.id));
                        files::remove(files::child(&changes, &name.text))?;
                        progress.advance(FILE_COST);
                    }
                    Err(error) => result = Err(error),
                }
                Ok(())
            })?;
        }
        result?;
        metadata::copy(&replica.own, &replica.peer, directory, &replica.peer.get_id(directory)?)?;
        // The brick drops its list of changed names if the mark becomes zero.
        let _lock = replica.lock_names(directory)?;
        marks::blame(replica, directory, -*counters)
    }
}

/// The folder in which the brick lists the names that have changed in a directory.
fn changes_of(replica: &Replica, directory: Uuid) -> PathBuf {
    replica.root.join(format!(".glusterfs/indices/entry-changes/{directory}"))
}

fn differing_names(replica: &Replica, directory: Uuid) -> Result<Vec<Vec<u8>>> {
    let entries = replica.own.entries(directory)?.map(|entry| entry.map(|(name, file)| (name.text, file.id)));
    let (mut wanted, mut differing) = (entries.collect::<brick::Result<BTreeMap<_, _>>>()?, Vec::new());
    for entry in replica.peer.entries(directory)? {
        let (name, file) = entry?;
        if wanted.remove(&name.text) != Some(file.id) || file.id.is_nil() {
            differing.push(name.text);
        }
    }
    differing.extend(wanted.into_keys());
    Ok(differing)
}
