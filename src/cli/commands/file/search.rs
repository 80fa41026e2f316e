//! Finds the one place that a typed path means, with its history.

use std::collections::BTreeSet;
use std::path::Path;

use jiff::Timestamp;

use super::sources::VolumeSources;
use crate::cli::CliError;
use crate::cli::cluster::session::OpenCluster;
use crate::features::backups::paths::{self, PathReading, PathStyle};
use crate::features::file_history::timeline::Timeline;
use crate::model::{AbsPath, MountName, Next, NodeName, shell_word};
use crate::run::cluster::Cluster;
use crate::view::Ui;

pub(super) struct FoundHistory {
    pub(super) mount: MountName,
    pub(super) root: AbsPath,
    /// Relative to the volume.
    pub(super) path: String,
    pub(super) style: PathStyle,
    is_explicit: bool,
    pub(super) timeline: Timeline,
    pub(super) warnings: Vec<String>,
    /// The node that has the snapshots.
    pub(super) holder: Option<NodeName>,
    pub(super) now: Timestamp,
}

impl FoundHistory {
    pub(super) fn on_node(&self) -> String {
        format!("{}/{}", self.root, self.path).trim_end_matches('/').to_owned()
    }

    /// The path as an argument of a command.
    pub(super) fn word(&self) -> String {
        shell_word(Path::new(&self.on_node()))
    }
}

#[derive(Default)]
struct SearchResult {
    matches: Vec<FoundHistory>,
    warnings: Vec<String>,
    has_sources: bool,
    has_backups: bool,
}

/// Prints a warning for each source that it cannot search.
pub(super) async fn find(
    cluster: &OpenCluster,
    typed: &str,
    reads_backups: bool,
    ui: &mut Ui,
) -> Result<FoundHistory, CliError> {
    let readings = paths::readings(cluster.spec(), typed);
    let readings = readings.ok_or_else(|| CliError::new("the path has a `..`").hint("write it without"))?;
    refuse_database(cluster, typed, &readings)?;
    let named: BTreeSet<_> = readings.iter().filter(|it| it.is_explicit).map(|it| it.volume).collect();
    let (first, others): (Vec<_>, Vec<_>) = readings.iter().partition(|it| named.contains(it.volume));
    let mut result = SearchResult::default();
    result.search(cluster, &first, reads_backups).await;
    // A path that names a share must not be found in another one, only because the first cannot be searched.
    let is_ruled_out = result.has_sources && result.warnings.is_empty();
    if result.matches.iter().any(|it| it.is_explicit) || !(named.is_empty() || is_ruled_out) {
        result.matches.retain(|it| it.is_explicit);
    } else {
        result.search(cluster, &others, reads_backups).await;
    }
    for warning in &result.warnings {
        ui.warning(warning);
    }
    match result.matches.len() {
        0 => Err(result.missing(cluster, typed, &readings)),
        1 => Ok(FoundHistory { warnings: result.warnings, ..result.matches.remove(0) }),
        count => {
            let places: Vec<_> = result.matches.iter().map(|it| format!("`{}`", it.word())).collect();
            Err(CliError::new(format!("`{typed}` is in {count} places")).hint(format!("write {}", places.join(" or "))))
        }
    }
}

/// Single files of another time would corrupt a database.
fn refuse_database(cluster: &OpenCluster, typed: &str, readings: &[PathReading<'_>]) -> Result<(), CliError> {
    let database = |it: &PathReading<'_>| paths::database_at(cluster.spec(), it.volume, &it.path);
    let is_decided = readings.iter().any(|it| it.is_explicit);
    let Some(service) = readings.iter().filter(|it| it.is_explicit == is_decided).find_map(database) else {
        return Ok(());
    };
    let hint =
        format!("restore the whole database; `{}` shows its backups", cluster.arguments().command("backup list"));
    Err(CliError::new(format!("`{typed}` belongs to the database of service {service}")).hint(hint))
}

impl SearchResult {
    async fn search(&mut self, cluster: &OpenCluster, readings: &[&PathReading<'_>], reads_backups: bool) {
        for volume in readings.iter().map(|it| it.volume).collect::<BTreeSet<_>>() {
            let Some(sources) = VolumeSources::of(cluster, volume).await else { continue };
            let own: Vec<_> = readings.iter().filter(|it| it.volume == volume).collect();
            let paths: Vec<_> = own.iter().map(|it| it.path.as_str()).collect();
            let scan = sources.scan(&paths, reads_backups).await;
            for (reading, timeline) in own.into_iter().zip(scan.timelines) {
                let Some(path) = timeline.path().map(str::to_owned) else { continue };
                self.matches.push(FoundHistory {
                    mount: sources.mount.0.clone(),
                    root: sources.mount.1.path.clone(),
                    path,
                    style: reading.style.clone(),
                    is_explicit: reading.is_explicit,
                    timeline,
                    warnings: Vec::new(),
                    holder: scan.holder.clone(),
                    now: scan.now,
                });
            }
            self.warnings.extend(scan.warnings);
            self.has_sources = true;
            self.has_backups |= !sources.jobs.is_empty();
        }
    }

    fn missing(&self, cluster: &OpenCluster, typed: &str, readings: &[PathReading<'_>]) -> CliError {
        let arguments = cluster.arguments();
        let explicit = readings.iter().find(|it| it.is_explicit);
        let Some(reading) = explicit.or(readings.first()) else {
            return CliError::new(format!("`{typed}` is not in a share or on a volume"))
                .hint("begin it with the name of a share, or with the path of a mount");
        };
        if !self.has_sources {
            return CliError::new(format!("the files of volume {} have no snapshots and no backup", reading.volume))
                .hint(format!("add one with `volume: {}` to `backups`", reading.volume));
        }
        // The typed path can have a password.
        let shown = reading.style.write(&reading.path).filter(|_| explicit.is_some() || typed.contains("://"));
        let shown = shown.unwrap_or_else(|| typed.to_owned());
        if !self.warnings.is_empty() {
            return CliError::new(format!("the versions of `{shown}` are unknown, because the search is incomplete"))
                .hint(format!("run {} to see what does not answer", arguments.suggest(Next::Status)));
        }
        let hint = if typed.rfind('\\') == Some(0) {
            "put a path with backslashes in single quotes".to_owned()
        } else if self.has_backups {
            format!("check its spelling; `{}` shows what the last backup has", arguments.command("backup files"))
        } else {
            "check its spelling, or restore the folder that had it".to_owned()
        };
        CliError::new(format!("`{shown}` does not exist, and no earlier version of it was found")).hint(hint)
    }
}
