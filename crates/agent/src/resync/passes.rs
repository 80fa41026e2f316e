//! Repeats the passes of the healer, and notices if the service makes work faster than they do it. The daemon then
//! slows the service down.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use lockstep::Names;

use super::healer::Healer;
use super::pause_after_failure;
use super::progress::{FILE_COST, Progress};
use super::replica::{Replica, count_inodes};
use crate::error::Result;
use crate::notes::{Note, Notes};
use crate::system::processes::exit_on_termination;
use crate::system::time::{millis, seconds};

/// If a pass is shorter, the next one is expected to fit into the pause of the service.
const SHORT_PASS: Duration = seconds(2);
/// Fewer failed passes in a row are normal while the service changes names.
const MOST_FAILED_PASSES: u32 = 5;
/// The service may create so many files before it has to keep to half the healer's rate.
const HEAD_START: u64 = 200;

/// Runs until the daemon ends it, and keeps the fact `names` up to date.
pub fn heal(replicas: &[Replica], notes: &Notes, copies_data: bool) -> Result<()> {
    exit_on_termination(0, brick::finish_requests)?;
    let progress = Arc::new(Progress::new(notes, "copying", 0));
    let mut healers = replicas.iter().map(|it| Healer::new(it, &progress, copies_data)).collect::<Result<Vec<_>>>()?;
    let race = Race::watch(replicas, notes.clone(), progress.clone());
    let mut failed_passes = 0;
    loop {
        let has_work = healers.iter_mut().map(Healer::find_work).collect::<Result<Vec<_>>>()?;
        let (began, mut failures) = (Instant::now(), Vec::new());
        for (healer, _) in healers.iter_mut().zip(&has_work).filter(|it| *it.1) {
            failures.extend(healer.work()?);
        }
        failed_passes = if failures.is_empty() { 0 } else { failed_passes + 1 };
        let (took, is_stuck) = (began.elapsed(), failed_passes > MOST_FAILED_PASSES);
        race.lock().unwrap_or_else(PoisonError::into_inner).end_pass(took, is_stuck);
        if !has_work.contains(&true) {
            healers.iter().try_for_each(Healer::finish)?;
            notes.write(Note::Names, Names::None)?;
            sleep(millis(500));
            continue;
        }
        notes.write(Note::Names, if failures.is_empty() && took <= SHORT_PASS { Names::Few } else { Names::Many })?;
        match failures.first().filter(|_| is_stuck) {
            Some(failure) => {
                notes.report_problem(failure);
                pause_after_failure(notes, millis(500));
            }
            None => sleep(millis(20)),
        }
    }
}

struct Race {
    roots: Vec<PathBuf>,
    inodes_before: u64,
    pass_is_due: Option<Instant>,
    has_been_late: bool,
}

impl Race {
    fn new(roots: Vec<PathBuf>) -> Self {
        Self {
            inodes_before: roots.iter().map(|it| count_inodes(it)).sum(),
            roots,
            pass_is_due: None,
            has_been_late: false,
        }
    }

    fn watch(replicas: &[Replica], notes: Notes, progress: Arc<Progress>) -> Arc<Mutex<Self>> {
        let race = Arc::new(Mutex::new(Self::new(replicas.iter().map(|it| it.root.clone()).collect())));
        let watched = race.clone();
        thread::spawn(move || {
            loop {
                sleep(seconds(1));
                _ = notes.write(Note::Behind, watched.lock().is_ok_and(|mut it| it.is_behind(&progress)));
            }
        });
        race
    }

    /// Each pass must take half as long as the one before. A slower service does not help a healer that is stuck.
    fn end_pass(&mut self, took: Duration, is_stuck: bool) {
        if is_stuck {
            *self = Self::new(std::mem::take(&mut self.roots));
        } else {
            self.pass_is_due = Some(Instant::now() + SHORT_PASS.max(took / 2));
        }
    }

    fn is_behind(&mut self, progress: &Progress) -> bool {
        self.has_been_late |= self.pass_is_due.is_some_and(|it| Instant::now() > it);
        // A new file counts twice: for its name, and for the rest.
        let healed = progress.done() / FILE_COST / 2;
        let inodes: u64 = self.roots.iter().map(|it| count_inodes(it)).sum();
        self.has_been_late || inodes > self.inodes_before + HEAD_START + healed / 2
    }
}
