//! Runs one comparison or repair of a whole volume, and records its progress and its result.

use std::collections::HashSet;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::json;

use super::comparison::{Findings, MOST_DIFFERENCES, compare};
use super::evidence::examine;
use super::inner_files::{image_ranges, save_inner_files};
use super::mismatch::{Mismatch, groups};
use super::names::Names;
use super::pace::{Clock, Pace};
use super::repair::{UnrepairedFile, blame, remove_names, repair_blocks, repairable, unreadable_on_source};
use super::request::{Action, Authority, Request};
use super::saving::{disk_space, save_versions};
use super::set::ReplicaSet;
use super::store::{
    FORMAT_VERSION, Folders, ListedDifference, Phase, Progress, SkippedFile, Verification, read_json, store_json,
};
use super::volume::Volume;
use crate::error::{Outcome, Result, fail};
use crate::system::time::unix_time;
use crate::system::{files, mounts, say};

const MOST_LISTED: usize = 100;

pub struct Job<'a> {
    volume: &'a dyn Volume,
    folders: &'a Folders,
    action: &'a Action,
    compares_contents: bool,
    pace: Arc<Pace>,
}

/// The brick of one set from which a repair copies.
#[derive(Clone, Copy)]
struct Source {
    at: usize,
    authority: Authority,
}

impl<'a> Job<'a> {
    pub fn new(volume: &'a dyn Volume, folders: &'a Folders, request: &'a Request, clock: Arc<dyn Clock>) -> Self {
        let last = read_json(&folders.result(volume.name()));
        // A quick comparison must not hide what a full one has found.
        let compares_contents = !request.is_quick || (last["contents"] == true && last["different"].as_u64() > Some(0));
        let pace = Arc::new(Pace::new(request.rate, clock, Progress::new(folders.job(volume.name()), request)));
        Self { volume, folders, action: &request.action, compares_contents, pace }
    }

    /// Fails only if it cannot record the failure.
    pub fn run(&self) -> Result<()> {
        self.act().and_then(|()| self.enter(Phase::Done)).or_else(|error| {
            say!("no result: {error}");
            self.pace.progress.report(|it| it.failure = Some(error.to_string()))
        })
    }

    fn act(&self) -> Result<()> {
        match self.action {
            Action::Compare => self.verify(),
            Action::Save { folder, paths } => self.save(&outside_bricks(folder)?, paths),
            Action::Repair { folder, own_hosts, authority } => {
                self.repair(&outside_bricks(folder)?, own_hosts, *authority)
            }
        }
    }

    fn enter(&self, phase: Phase) -> Result<()> {
        self.pace.progress.report(|it| it.phase = phase)
    }

    /// Each set has a number, from 1 on.
    fn sets(&self) -> Result<impl Iterator<Item = (usize, ReplicaSet)>> {
        let set = |trees| ReplicaSet { trees, pace: self.pace.clone(), compares_contents: self.compares_contents };
        Ok((1..).zip(self.volume.replica_sets()?.into_iter().map(set)))
    }

    fn with_findings(
        &self,
        set: &ReplicaSet,
        roots: &[Names],
        act: impl FnOnce(&mut Findings) -> Result<()>,
    ) -> Result<()> {
        self.enter(Phase::Comparing)?;
        let mut found = compare(self.volume, set, roots.to_vec(), MOST_DIFFERENCES)?;
        act(&mut found)?;
        self.pace.progress.state().unreadable.append(&mut found.unreadable);
        Ok(())
    }

    fn verify(&self) -> Result<()> {
        let (began, mut different, mut busy, mut differences) = (unix_time(), 0, 0, Vec::new());
        for (_, set) in self.sets()? {
            self.with_findings(&set, &[Names::default()], |found| {
                (different, busy) = (different + found.different, busy + found.busy);
                list(&set, &mut found.differences, &mut differences)
            })?;
        }
        let progress = &self.pace.progress;
        let result = Verification {
            format_version: FORMAT_VERSION,
            ended: now("%Y-%m-%dT%H:%M:%SZ"),
            contents: self.compares_contents,
            entries: progress.entries.get(),
            bytes: progress.bytes.get(),
            busy,
            different,
            differences,
            unreadable: progress.state().unreadable.clone(),
        };
        store_json(&self.folders.result(self.volume.name()), &result)?;
        if self.compares_contents {
            store_json(&self.folders.last_full(self.volume.name()), &json!({ "began": began }))?;
        }
        Ok(())
    }

    /// Compares only these paths, and changes nothing on the bricks.
    fn save(&self, parent: &Path, paths: &[Names]) -> Result<()> {
        if let Some(path) = paths.iter().find(|it| it.has_dots()) {
            fail!("{path} has `.` or `..`; give the path from the root of the volume");
        }
        for (number, set) in self.sets()? {
            self.with_findings(&set, paths, |found| {
                // One of the paths can be in the directory of another.
                let mut seen = HashSet::new();
                found.differences.retain(|it| seen.insert(it.path.clone()));
                if found.differences.is_empty() {
                    return Ok(());
                }
                examine_all(&set, &mut found.differences)?;
                let folder = self.begin_saving(parent)?;
                save_versions(&set, found, &folder.join(format!("set{number}")), None, disk_space)?;
                self.volume
                    .with_inner_files(&|all| save_inner_files(&set, &found.differences, all, &folder.join("image")))
            })?;
        }
        Ok(())
    }

    fn repair(&self, parent: &Path, own_hosts: &[String], authority: Authority) -> Result<()> {
        for (number, set) in self.sets()? {
            let Some((at, _)) = set.with_data().find(|it| own_hosts.contains(&it.1.host)) else { continue };
            let source = Source { at, authority };
            self.with_findings(&set, &[Names::default()], |found| {
                self.repair_set(&set, found, source, parent, number)
            })?;
        }
        Ok(())
    }

    fn repair_set(
        &self,
        set: &ReplicaSet,
        found: &mut Findings,
        source: Source,
        parent: &Path,
        number: usize,
    ) -> Result<()> {
        if found.different > MOST_DIFFERENCES {
            fail!("more than {MOST_DIFFERENCES} files differ; replace the damaged brick instead");
        }
        // A heal of a directory could overwrite an unsettled name that is not in the list.
        if found.unsettled.len() > MOST_DIFFERENCES {
            fail!("more than {MOST_DIFFERENCES} files keep changing; repair the volume when it is less busy");
        }
        examine_all(set, &mut found.differences)?;
        let mut skipped = unreadable_on_source(set, &found.differences, source.at);
        let has_checksums = found.differences.iter().any(|it| !it.evidence.failed_checksums.is_empty());
        if self.select(found, source, &skipped).is_empty() && !has_checksums {
            return Ok(());
        }
        let folder = self.begin_saving(parent)?;
        skipped.extend(save_versions(set, found, &folder.join(format!("set{number}")), Some(source.at), disk_space)?);
        files::sync_file_system(&folder)?;
        say!("saved all readable versions of {} files in {}", found.different, folder.display());
        self.volume.require_settled(&set.trees)?;
        self.enter(Phase::Healing)?;
        if has_checksums {
            repair_blocks(set, &mut found.differences)?;
            self.volume.require_settled(&set.trees)?;
        }
        let differences = self.select(found, source, &skipped);
        remove_names(set, &differences, source.at)?;
        blame(set, &differences, source.at)?;
        self.volume.await_heal(&set.trees)
    }

    /// Returns the differences to repair, and records a skipped file for the hint.
    fn select<'f>(&self, found: &'f Findings, source: Source, skipped: &'f [UnrepairedFile]) -> Vec<&'f Mismatch> {
        if let Some(example) = skipped.iter().min_by_key(|it| it.readers.is_empty()) {
            let (path, readers) = (example.path.to_string(), example.readers.clone());
            self.pace.progress.state().skipped = Some(SkippedFile { path, readers });
        }
        let excluded = found.unsettled.iter().chain(skipped.iter().map(|it| &it.difference));
        repairable(&found.differences, source.at, excluded, source.authority)
    }

    /// Returns the job's folder. Only root can enter it, because the copies lack the protection of their directories.
    fn begin_saving(&self, parent: &Path) -> Result<PathBuf> {
        files::make_folder(parent)?;
        let create = || {
            let prefix = format!("{}-{}-", self.volume.name(), now("%Y%m%d"));
            let folder =
                tempfile::Builder::new().prefix(&prefix).permissions(Permissions::from_mode(0o700)).tempdir_in(parent);
            folder.at(parent).map(tempfile::TempDir::keep)
        };
        let earlier = self.pace.progress.state().saved.clone();
        let folder = earlier.map_or_else(create, Ok)?;
        self.pace.progress.report(|it| (it.phase, it.saved) = (Phase::Saving, Some(folder.clone())))?;
        Ok(folder)
    }
}

/// Prints all differences for the journal, and describes the first ones for the result.
fn list(set: &ReplicaSet, differences: &mut [Mismatch], listed: &mut Vec<ListedDifference>) -> Result<()> {
    differences.sort_by(|first, second| first.path.cmp(&second.path));
    for difference in differences {
        let nodes: Vec<_> = groups(&difference.values).into_iter().map(|it| set.hosts(it)).collect();
        let (path, kind) = (difference.path.to_string(), difference.kind);
        say!("{} {nodes:?} {path}", json!(kind).as_str().unwrap_or_default());
        if listed.len() < MOST_LISTED {
            difference.evidence = examine(set, difference, set.compares_contents)?;
            let intact = set.hosts(difference.evidence.intact.iter().copied());
            let failed = difference.evidence.failed_checksums.iter();
            let failed_checksums = failed.map(|(at, count)| (set.trees[*at].host.clone(), *count)).collect();
            let image_ranges = image_ranges(set, difference)?;
            listed.push(ListedDifference { nodes, path, kind, intact, image_ranges, failed_checksums });
        }
    }
    Ok(())
}

fn examine_all(set: &ReplicaSet, differences: &mut [Mismatch]) -> Result<()> {
    for difference in differences {
        difference.evidence = examine(set, difference, true)?;
    }
    Ok(())
}

fn outside_bricks(folder: &Path) -> Result<PathBuf> {
    let parent = mounts::resolve(&std::path::absolute(folder)?);
    if parent.ancestors().any(|it| it.join(".glusterfs").is_dir()) {
        fail!("{} is in a brick", parent.display());
    }
    Ok(parent)
}

pub fn now(format: &str) -> String {
    Timestamp::from_second(unix_time().cast_signed()).unwrap_or_default().strftime(format).to_string()
}
