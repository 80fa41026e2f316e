//! The worker of the lockstep daemon: all slow work on a brick. `README.md` lists its parts.

mod comparison;
mod contents;
mod files;
pub mod flush;
pub mod gaps;
mod handles;
mod heal_log;
mod healer;
mod leaks;
mod listing;
mod locked;
pub mod marks;
mod metadata;
mod names;
mod passes;
mod progress;
mod refill;
mod repair;
mod replica;
mod scans;
mod sectors;
mod space;
mod task;
mod tree;

use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

pub use self::comparison::Scope;
pub use self::repair::{OtherReplica, Sides};
pub use self::replica::Replica;
pub use self::task::Task;
use crate::error::{DAMAGE, Error, Kind, Result, fail};
use crate::layout::read_graph_at;
use crate::notes::{Defect, Note, Notes};
use crate::system::processes::Process;
use crate::system::time::seconds;

/// `FOLDER VOLFILE HOST PIDS TASK...` runs each task on the bricks of a host, whose processes are `PIDS`. `FOLDER` has
/// the notes.
pub fn main(arguments: &[&str]) -> Result<()> {
    let [folder, volfile, host, bricks, tasks @ ..] = arguments else {
        fail!("usage: resync FOLDER VOLFILE HOST PIDS TASK...")
    };
    let Ok(tasks) = tasks.iter().map(|it| it.parse()).collect::<std::result::Result<Vec<Task>, _>>() else {
        fail!("there is no such task: {}", tasks.join(" "));
    };
    let notes = Notes(folder.into());
    let run = || {
        let mut replicas = Replica::all(&read_graph_at(Path::new(volfile))?, host, &notes, &Process::listed(bricks))?;
        for replica in &mut replicas {
            replica.trusts_indices = tasks.contains(&Task::TrustIndices);
        }
        tasks.iter().try_for_each(|task| task.run(&replicas, &notes))
    };
    run().inspect_err(|error| report_failure(&notes, error)).map_err(|error| Kind::Reported(1).because(error))
}

pub fn report_damage(notes: &Notes, error: &Error) {
    if matches!(error.kind, Kind::Local(_)) && error.is(DAMAGE) {
        _ = notes.defects().add(Defect::Other);
    }
}

/// It also waits, because the daemon starts the work again at once.
pub fn report_failure(notes: &Notes, error: &Error) {
    report_damage(notes, error);
    notes.report_problem(error);
    pause_after_failure(notes, seconds(1));
}

/// While a block waits for the user, each attempt only reads the bad sector again.
fn pause_after_failure(notes: &Notes, usual: Duration) {
    sleep(if notes.read(Note::Undecided).is_empty() { usual } else { seconds(10) });
}
