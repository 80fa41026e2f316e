//! Compares and repairs the replicas of a volume (`docs/verify.md`). `src/features/verify/README.md` describes the
//! command line, and the systemd units that run jobs.

mod checksums;
mod comparison;
mod contents;
mod evidence;
mod failed_reads;
mod inner_files;
mod job;
mod mismatch;
mod names;
mod pace;
mod repair;
mod replica;
mod request;
mod saving;
mod set;
mod store;
#[cfg(test)]
mod tests;
mod timer;
mod tree;
mod volume;
mod walk;

use std::sync::Arc;

use self::job::Job;
use self::pace::RealClock;
use self::request::{Request, USAGE};
use self::store::{Folders, Progress, read_json};
use self::volume::GlusterVolume;
use crate::error::{Result, fail};
use crate::image::corruption;
use crate::system::commands::PROGRAMS;
use crate::system::{files, units};

const JOB_PROPERTIES: &[&str] = &["Nice=10", "OOMScoreAdjust=500", "TimeoutStopSec=5"];

pub fn main(arguments: &[&str]) -> Result<()> {
    let folders = Folders::of_node();
    match *arguments {
        ["start", volume, ref rest @ ..] => start(&folders, volume, &Request::parse(rest)?),
        ["run", volume, ref rest @ ..] => {
            Job::new(&GlusterVolume(volume), &folders, &Request::parse(rest)?, Arc::new(RealClock)).run()
        }
        ["schedule", volume, period, offset, rate] => timer::install(&folders, volume, [period, offset, rate]),
        [corruption::REPAIR_COMMAND, volume] => failed_reads::repair(volume),
        ["tick", ..] => tick(&folders),
        _ => fail!("{USAGE}"),
    }
}

fn job_unit(volume: &str) -> String {
    format!("bricklayer-compare-{volume}.service")
}

/// Keeps a running job with the same arguments, and replaces any other comparison.
fn start(folders: &Folders, volume: &str, request: &Request) -> Result<()> {
    let unit = job_unit(volume);
    if units::is_active(&unit) {
        let running = read_json(&folders.job(volume))["arguments"].as_array().cloned().unwrap_or_default();
        if running == request.words {
            return Ok(());
        }
        if running.len() > 2 {
            fail!("volume {volume} is being saved or repaired in {unit}");
        }
        units::systemctl(&["stop", &unit])?;
    }
    Progress::new(folders.job(volume), request).report(|_| ())?;
    let command = [format!("{PROGRAMS}/verify"), "run".to_owned(), volume.to_owned()];
    units::start_transient(&unit, JOB_PROPERTIES, command.iter().chain(&request.words))
}

fn tick(folders: &Folders) -> Result<()> {
    let _lock = files::lock(&folders.volatile.join("verify.lock"))?;
    let running_jobs = || units::systemctl(&["list-units", "--no-legend", "--state=active", &job_unit("*")]);
    let Some((volume, rate)) = timer::next_comparison(folders, running_jobs)? else { return Ok(()) };
    // `volume verify` replaces this job, which may have passed a file before it was damaged.
    start(folders, &volume, &Request::parse(&["scheduled", &rate.to_string()])?)
}
