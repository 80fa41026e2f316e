//! Simulates backups and restores. A job ends at once.

use jiff::Timestamp;

use super::installation::Installation;
use super::retention::fates;
use super::state::{RemoteRepository, StagedRestore};
use crate::image;
use crate::postgresql::data_directory;
use crate::postgresql::state::DataDirectory;
use crate::world::hash::digest;
use crate::world::timestamps::turn;

/// A week, less an hour for schedules that are a little late.
const FULL_AFTER: u64 = 7 * 86_400 - 3600;

type JobResult = Result<String, String>;

impl Installation<'_> {
    pub(super) fn label(&self, (at, is_full): (u64, bool)) -> String {
        if !self.is_database() {
            return digest(&at.to_string()).chars().take(8).collect();
        }
        let time = Timestamp::from_second(at.cast_signed()).unwrap_or_default();
        format!("{}{}", time.strftime("%Y%m%d-%H%M%S"), if is_full { 'F' } else { 'D' })
    }

    /// What is known about the backup that was made at this time.
    pub(super) fn check(&self, repository: &RemoteRepository, at: u64) -> &'static str {
        if self.is_database() && repository.verified.contains(&at) {
            "verified"
        } else if self.setting("has_database").is_empty() || repository.stopped.contains(&at) {
            "-"
        } else {
            "live"
        }
    }

    /// Runs a task, and records the failure of a backup or verification.
    pub(super) fn attempt(&mut self, id: &str, words: &[&str]) -> JobResult {
        let result = match *words {
            ["backup", ref full @ ..] => self.back_up(!full.is_empty()),
            ["verify"] => self.verify(),
            ["beside", target, _] => self.beside(target),
            ["clean"] => {
                self.record("beside", None);
                Ok("-".to_owned())
            }
            ["put-back", _, path, note, kind] => self.put_back(path, note, kind == "share"),
            ["stage", target] => self.stage(target, id, false),
            ["stage", target, "overwrite"] => self.stage(target, id, true),
            ["swap"] => self.swap("staged", "swapped").map(|_| "-".to_owned()),
            ["swap-back"] => self.swap("swapped", "returned").map(|_| "-".to_owned()),
            ["finish"] => self.finish(),
            _ => Err(format!("{words:?} is not a task")),
        };
        if let [task @ ("backup" | "verify"), ..] = words {
            let failure = result.as_ref().err().map(|message| format!("{}\t{message}", self.now()));
            self.record(&format!("failed-{task}"), failure.as_deref());
        }
        result
    }

    /// Adds the current state of the database to the archive, if it has changed.
    pub(super) fn archive(&mut self) {
        let (now, database) = (self.now(), self.database().filter(|_| self.archives() == Some(true)).cloned());
        let is_new = |last: Option<&(u64, DataDirectory)>| last.map(|(_, last)| last) != database.as_ref();
        let is_own = |source: &Option<String>| database.as_ref().map(|it| &it.identifier) == source.as_ref();
        if self.open().is_ok_and(|found| found.is_some_and(|it| is_own(&it.source) && is_new(it.archive.last())))
            && let (Ok(repository), Some(database)) = (self.repository_mut(), database)
        {
            repository.archive.push((now, database));
        }
    }

    fn keep(&self) -> [u64; 4] {
        let number = |key| self.setting(key).parse::<u64>().ok();
        let mut keep = ["keep_hours", "keep_daily", "keep_weekly", "keep_monthly"].map(|key| number(key).unwrap_or(0));
        keep[0] = number("keep_hours").unwrap_or(24 * number("keep_days").unwrap_or(14));
        keep
    }

    /// The backups that were already too old when the last one was made.
    pub(super) fn count_expired(&self) -> usize {
        let backups = self.open().ok().flatten().map_or(&[][..], |repository| &repository.backups);
        let last = backups.last().map_or(0, |(at, _)| *at);
        fates(backups, self.keep(), last).into_iter().filter(|fate| *fate == "expired").count()
    }

    fn back_up(&mut self, is_forced: bool) -> JobResult {
        if self.archives() == Some(false) {
            return Err("pgBackRest has failed: archive_mode must be enabled".to_owned());
        }
        self.archive();
        let (now, source) = (self.now(), self.source());
        let (keep, keeps_all) = (self.keep(), self.recorded("surplus").is_some());
        let is_forced = is_forced || self.setting("kind") != "database";
        let has_snapshots =
            image::open(self.world, self.at, self.setting("volume")).is_ok_and(|it| it.snapshot_counts.is_some());
        let is_consistent = has_snapshots || ["stop", "fallback_stop"].iter().any(|it| !self.setting(it).is_empty());
        let repository = self.repository_mut()?;
        // A real backup takes more than a second.
        let now = repository.backups.last().map_or(now, |(last, _)| now.max(last + 1));
        let is_full = is_forced || !repository.backups.iter().any(|(at, is_full)| *is_full && now - at < FULL_AFTER);
        repository.backups.push((now, is_full));
        repository.stopped.extend(is_consistent.then_some(now));
        let mut fates = fates(&repository.backups, keep, now).into_iter();
        repository.backups.retain(|_| keeps_all || fates.next() != Some("expired"));
        (repository.source, repository.is_damaged) = (source, repository.is_damaged && !is_full);
        Ok(format!("backup {} is complete", self.label((now, is_full))))
    }

    /// The label of the backup for `target`, and the database at that time.
    fn restored(&mut self, target: &str) -> Result<(String, Option<DataDirectory>), String> {
        self.archive();
        let limit = target.parse::<Timestamp>().map_or(u64::MAX, |time| time.as_second().cast_unsigned());
        let repository = self.repository_mut()?.clone();
        if repository.backups.is_empty() {
            return Err("the repository has no backup yet".to_owned());
        }
        let backup = repository.backups.iter().rfind(|(at, _)| *at <= limit);
        let label = self.label(*backup.ok_or("the repository has no backup from before that time")?);
        if repository.is_damaged {
            return Err(format!("backup {label} cannot be restored: a file has a wrong checksum"));
        }
        Ok((label, repository.archive.into_iter().rfind(|(at, _)| *at <= limit).map(|(_, database)| database)))
    }

    fn verify(&mut self) -> JobResult {
        let (label, _) = self.restored("latest")?;
        let repository = self.repository_mut()?;
        repository.verified.extend(repository.backups.last().map(|(at, _)| *at));
        let repository = repository.clone();
        let is_live = repository.backups.last().is_some_and(|(at, _)| self.check(&repository, *at) == "live");
        self.record("tested", Some(&self.now().to_string()));
        self.record("verified", (!is_live).then(|| self.now().to_string()).as_deref());
        Ok(if self.is_database() {
            format!("backup {label} and the archive restore, and all tables can be read and match their indexes")
        } else {
            format!("backup {label} restores, and the repository is consistent")
        })
    }

    fn beside(&mut self, target: &str) -> JobResult {
        self.restored(target)?;
        let folder = format!("{}/bricklayer/{}/beside", self.setting("scratch"), self.name);
        self.record("beside", Some(&folder));
        Ok(if self.is_database() { format!("/run/bricklayer-backup/{}/beside", self.name) } else { folder + "/data" })
    }

    pub(super) fn volume_id(&self) -> Result<String, String> {
        let id = self.mounted_volume().map(|volume| volume.id.clone());
        id.ok_or_else(|| format!("volume {} is not mounted on this node", self.setting("volume")))
    }

    fn stage(&mut self, target: &str, id: &str, overwrites: bool) -> JobResult {
        let (volume, (_, aside)) = (self.volume_id()?, self.restored(target)?);
        let upgraded = self.database().filter(|database| !database.predecessors.is_empty());
        if upgraded.zip(aside.as_ref()).is_some_and(|(current, restored)| current.version != restored.version) {
            return Err(
                "the backup is from another version of PostgreSQL, so it can only be restored with --beside, or \
                        by hand"
                    .to_owned(),
            );
        }
        let staged = StagedRestore {
            phase: "staged".to_owned(),
            target: target.to_owned(),
            job: id.to_owned(),
            overwrites,
            aside,
        };
        let staging = self.staging(&volume);
        self.world.backups.restores.insert(staging, staged);
        Ok("-".to_owned())
    }

    /// Exchanges the data in use with the other, if the restore is in phase `from`.
    pub(super) fn swap(&mut self, from: &str, to: &str) -> JobResult {
        let (id, current) = (self.staging(&self.volume_id()?), self.database().cloned());
        if self.archives().is_some() {
            return Err("the database is still running".to_owned());
        }
        let Some(restore) = self.world.backups.restores.get_mut(&id).filter(|restore| restore.phase == from) else {
            return Ok(String::new());
        };
        to.clone_into(&mut restore.phase);
        if let Some(database) = std::mem::replace(&mut restore.aside, current)
            && let Some((name, below)) = data_directory::volume_at(self.world, self.at, self.setting("data"))
            && let Some(volume) = self.world.volume(&name).cloned()
        {
            data_directory::store_database(self.world, self.at, &volume, &below, &database);
        }
        Ok(String::new())
    }

    fn finish(&mut self) -> JobResult {
        let volume = self.volume_id()?;
        let staging = self.staging(&volume);
        if self.world.backups.restores.remove(&staging).is_some_and(|restore| restore.phase == "swapped") {
            if self.is_database() {
                // A failure shows in the next query.
                let _ = self.attempt("", &["backup", "full"]);
            } else {
                self.repository_mut()?.source = Some(volume);
            }
        }
        Ok("-".to_owned())
    }

    /// Runs the jobs that are due.
    pub(super) fn tick(&mut self) {
        let failure = self.open().err().map(|message| format!("{}\t{message}", self.now()));
        self.record("failed-repository", failure.as_deref());
        let (Ok(Some(repository)), Some(source)) = (self.open(), self.source()) else { return };
        let other = repository.source.as_ref().filter(|saved| **saved != source);
        if other.zip(self.database()).is_some_and(|(saved, database)| database.predecessors.contains(saved)) {
            let _ = self.attempt("", &["backup", "full"]);
            return;
        }
        if other.is_some() || self.archives() == Some(false) {
            return;
        }
        let is_due = |last: u64, [period, offset]: [&str; 2]| {
            let number = |key| self.setting(key).parse::<i64>().ok();
            number(period).zip(number(offset)).is_some_and(|(period, at)| {
                turn(last.cast_signed() - at, period) < turn(self.now().cast_signed() - at, period)
            })
        };
        let verified =
            self.recorded("tested").or(self.recorded("verified")).and_then(|at| at.parse().ok()).unwrap_or(0);
        if is_due(repository.backups.last().map_or(0, |(at, _)| *at), ["period", "offset"]) {
            let _ = self.attempt("", &["backup"]);
        } else if is_due(verified, ["verify_period", "verify_offset"]) {
            let _ = self.attempt("", &["verify"]);
        }
    }
}
