//! Installs the timer of a volume, and finds the comparison that is due.

use std::cmp::Reverse;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use jiff::Timestamp;
use jiff::tz::Offset;

use super::store::{Folders, read_json, store};
use crate::error::Result;
use crate::system::time::unix_time;
use crate::system::{files, units};

/// A comparison without a result is repeated after this many times its duration, so that it cannot run all the time.
const RETRY_FACTOR: u64 = 4;
const DAY: i64 = 86400;
/// This period stands for the months of the calendar.
const MONTHLY: i64 = 31 * DAY;

/// The spec's `schedule`, as a node stores it: in seconds and in UTC.
#[derive(Clone, Copy)]
pub struct Schedule {
    pub period: i64,
    pub offset: i64,
}

impl Schedule {
    /// The last scheduled time that is not after `now`. `None` if the schedule is invalid.
    pub fn last_time(self, now: i64) -> Option<i64> {
        let at = now.checked_sub(self.offset)?;
        let since = if self.period == MONTHLY {
            i64::from(Offset::UTC.to_datetime(Timestamp::from_second(at).ok()?).day() - 1) * DAY + at.rem_euclid(DAY)
        } else {
            at.checked_rem_euclid(self.period)?
        };
        now.checked_sub(since)
    }
}

/// The timer only checks whether a comparison is due, so one that was missed or had no result is made up for.
pub fn install(folders: &Folders, volume: &str, settings: [&str; 3]) -> Result<()> {
    store(&folders.schedule(volume), &settings.join(" "))?;
    let folder = Path::new(units::FOLDER);
    for (kind, template) in [("service", include_str!("verify.service")), ("timer", include_str!("verify.timer"))] {
        let unit = folder.join(format!("bricklayer-verify-{volume}.{kind}"));
        files::replace(&unit, &template.replace("{volume}", volume), 0o644)?;
    }
    units::systemctl(&["enable", "--now", &format!("bricklayer-verify-{volume}.timer")])?;
    files::sync(folder.join("timers.target.wants"))?;
    files::sync(folder)
}

/// The volume that has waited longest, and its rate. A node runs one comparison at most, so that the load on the disks
/// does not grow with the number of volumes.
pub fn next_comparison(folders: &Folders, running_jobs: impl Fn() -> Result<String>) -> Result<Option<(String, i64)>> {
    let volumes = files::names(&folders.stored)?.into_iter().filter_map(|it| String::from_utf8(it).ok());
    let due = volumes.filter_map(|volume| rate_if_due(folders, &volume).map(|rate| (volume, rate)));
    let Some(next) = due.min_by_key(|(volume, _)| (Reverse(age_of(&folders.job(volume))), volume.clone())) else {
        return Ok(None);
    };
    Ok(running_jobs()?.trim().is_empty().then_some(next))
}

fn rate_if_due(folders: &Folders, volume: &str) -> Option<i64> {
    let text = files::read_text(folders.schedule(volume));
    let settings: Vec<i64> = text.split_whitespace().map(|it| it.parse().ok()).collect::<Option<_>>()?;
    let [period, offset, rate] = settings[..] else { return None };
    let schedule = Schedule { period, offset };
    let last = read_json(&folders.last_full(volume))["began"].as_i64().unwrap_or(0);
    if schedule.last_time(last)? == schedule.last_time(unix_time().cast_signed())? {
        return None;
    }
    let file = folders.job(volume);
    let job = read_json(&file);
    let pause = job["seconds"].as_u64().unwrap_or(0).saturating_mul(RETRY_FACTOR).max(60);
    (job["phase"] == "done" || age_of(&file) >= pause).then_some(rate)
}

/// In seconds. A missing file is older than any other.
fn age_of(file: &Path) -> u64 {
    fs::symlink_metadata(file).map_or(u64::MAX, |it| it.mtime().abs_diff(unix_time().cast_signed()))
}
