//! Queries the files in use, the snapshots and the backups of one volume.

use jiff::Timestamp;

use crate::cli::cluster::session::OpenCluster;
use crate::cli::commands::backup::outcome::{answer_of, first_answer};
use crate::desired::Mount;
use crate::features::backups::{self, Job};
use crate::features::file_history::program::{self, ScanReport, ScannedCopy};
use crate::features::file_history::timeline::{CopyOrigin, SavedPath, Timeline, snapshot_time};
use crate::features::snapshots::request::{lacks_snapshots, node_for};
use crate::model::{MountName, Next, NodeName, VolumeName};
use crate::run::cluster::Cluster;

pub(super) struct VolumeSources<'a> {
    cluster: &'a OpenCluster,
    pub(super) mount: (&'a MountName, &'a Mount),
    has_snapshots: bool,
    pub(super) jobs: Vec<Job<'a>>,
}

#[derive(Default)]
pub(super) struct VolumeScan {
    /// One for each path.
    pub(super) timelines: Vec<Timeline>,
    pub(super) warnings: Vec<String>,
    /// The node that has the snapshots.
    pub(super) holder: Option<NodeName>,
    /// The clock of the nodes.
    pub(super) now: Timestamp,
}

impl<'a> VolumeSources<'a> {
    /// `None` if the volume has neither snapshots nor a backup of its files.
    pub(super) async fn of(cluster: &'a OpenCluster, volume: &VolumeName) -> Option<Self> {
        let spec = cluster.spec();
        let jobs: Vec<_> = Job::all(spec).filter(|it| it.database.is_none() && it.mount.volume == *volume).collect();
        let images = || spec.mounts.iter().filter(|(_, it)| it.volume == *volume && it.image.is_some());
        let with_snapshots = cluster.query(|cx| images().find(|(name, _)| !lacks_snapshots(cx, name))).await;
        let mount = with_snapshots.or_else(|| jobs.first().map(|it| (it.mount_name, it.mount)))?;
        Some(Self { cluster, mount, has_snapshots: with_snapshots.is_some(), jobs })
    }

    pub(super) async fn scan(&self, paths: &[&str], reads_backups: bool) -> VolumeScan {
        let mut scan = VolumeScan { timelines: vec![Timeline::default(); paths.len()], ..VolumeScan::default() };
        if let Err(why) = self.scan_mount(paths, &mut scan).await {
            let what = if self.has_snapshots { "snapshots and the current files" } else { "current files" };
            scan.warnings.push(format!("the {what} of {} were not searched: {why}", self.mount.0));
        }
        for job in self.jobs.iter().filter(|_| reads_backups) {
            if let Err(why) = self.scan_backups(job, paths, &mut scan).await {
                scan.warnings.push(format!("backup {} was not searched: {why}", job.name));
            }
        }
        scan
    }

    async fn scan_mount(&self, paths: &[&str], scan: &mut VolumeScan) -> Result<(), String> {
        let (cluster, (name, mount)) = (self.cluster, self.mount);
        let report = if let Some(job) = self.jobs.first().filter(|_| !self.has_snapshots) {
            first_answer(cluster, job, &program::in_use(job.name, paths)).await?
        } else {
            let node = cluster.query(|cx| node_for(cx, name).cloned()).await.ok_or("no node with the image answers")?;
            let answer = answer_of(cluster, &[&node], &program::in_snapshots(mount, paths)).await;
            let apply = cluster.arguments().suggest(Next::Apply);
            scan.holder = Some(node);
            answer.map_err(|why| why.unwrap_or_else(|| format!("a program is not installed yet: run {apply}")))?
        };
        scan.add(report, |copy| {
            Some((snapshot_time(&copy.name)?, CopyOrigin::Snapshot { is_temporary: copy.temporary }))
        });
        Ok(())
    }

    async fn scan_backups(&self, job: &Job<'_>, paths: &[&str], scan: &mut VolumeScan) -> Result<(), String> {
        let catalog = first_answer(self.cluster, job, &backups::program::catalog(job.name)).await?;
        let backups = catalog.has_repository.then_some(catalog.backups).ok_or("no node can open its repository")?;
        if !backups.is_empty() {
            scan.add(first_answer(self.cluster, job, &program::in_backups(job.name, paths)).await?, |copy| {
                let stored = backups.iter().find(|it| it.label == copy.name)?;
                Some((stored.began, CopyOrigin::Backup(job.name.clone(), stored.clone())))
            });
        }
        Ok(())
    }
}

impl VolumeScan {
    fn add(&mut self, report: ScanReport, origin_of: impl Fn(&ScannedCopy) -> Option<(Timestamp, CopyOrigin)>) {
        self.now = program::time(report.now);
        for copy in report.copies {
            let origin = origin_of(&copy);
            if let Some(error) = &copy.error {
                let what =
                    origin.as_ref().map_or("the current version".into(), |(_, it)| format!("{it} {}", copy.name));
                self.warnings.push(format!("{what} cannot be read: {error}"));
            }
            for (timeline, file) in self.timelines.iter_mut().zip(copy.found) {
                if let Some((taken, origin)) = origin.clone() {
                    timeline.add(SavedPath { name: copy.name.clone(), taken, origin, file });
                } else if copy.name.is_empty() {
                    (timeline.current, timeline.is_current_known) = (file, true);
                }
            }
        }
    }
}
