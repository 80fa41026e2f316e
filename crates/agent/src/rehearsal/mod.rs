//! Does all that the start of each service needs on this node, short of using its data. `README.md` lists the exercises.

mod exercises;
mod memory;
mod ports;
mod programs;
mod storage;
mod units;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::time::Duration;

use self::exercises::{Exercise, Needs};
use self::memory::Memory;
use crate::error::{Outcome, Result, fail};
use crate::system::time::{seconds, uptime};
use crate::system::{files, say};

const FOLDER: &str = "/run/bricklayer/rehearsal";
/// Pacemaker stores its configuration here after each change.
const CIB: &str = "/var/lib/pacemaker/cib/cib.xml";
/// The supervisor repeats the rehearsal each minute, so a report rarely has to.
const OLDEST_REPORTED: Duration = seconds(150);
/// The time for one program.
const LIMIT: Duration = seconds(15);

pub fn main(arguments: &[&str]) -> Result<()> {
    match arguments {
        ["run"] => rehearse(Duration::ZERO).map(drop),
        ["report"] => rehearse(OLDEST_REPORTED).map(|failures| failures.lines().for_each(|it| say!("{it}"))),
        ["reach", targets @ ..] => ports::report(targets),
        _ => fail!("usage: rehearse run|report|reach ADDRESS:PORT..."),
    }
}

/// Returns a line for each service that would not start, which the notifier reads too.
fn rehearse(oldest: Duration) -> Result<String> {
    let folder = Path::new(FOLDER);
    let _only_one = files::lock(&folder.join("lock"))?;
    let node = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let cib = fs::read_to_string(CIB).at(CIB)?;
    let needs = Needs::of(&cib, &node)?;
    let all: BTreeSet<&Exercise> = needs.by_service.values().flatten().collect();

    let mut memory = Memory::load(&folder.join("passed"));
    let mut failed = BTreeMap::new();
    for exercise in memory.take_due(&all, oldest, uptime()) {
        match exercise.run(&needs.storage) {
            Ok(()) => memory.note_pass(exercise, uptime()),
            Err(error) => _ = failed.insert(exercise, error.to_string().replace(['\t', '\n'], " ")),
        }
    }
    memory.save(&folder.join("passed"))?;

    let mut lines = String::new();
    for (service, exercises) in &needs.by_service {
        if let Some(reason) = exercises.iter().find_map(|it| failed.get(it)) {
            _ = writeln!(lines, "{service}\t{reason}");
        }
    }
    files::replace(&folder.join("failures"), &lines, 0o644)?;
    Ok(lines)
}
