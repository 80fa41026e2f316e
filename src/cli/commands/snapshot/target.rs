//! Finds the mount and the snapshot that the user means.

use jiff::Timestamp;

use crate::cli::CliError;
use crate::cli::cluster::request::find_by_name;
use crate::cli::cluster::session::OpenCluster;
use crate::cli::commands::backup::time;
use crate::features::snapshots::program::SnapshotReport;
use crate::features::snapshots::request;
use crate::model::{
    MountName, Next, Request, RestoreTarget, ServiceName, Snapshot, SnapshotReason, SnapshotRequest, SnapshotTask,
};
use crate::run::cluster::Cluster;

pub(super) struct SnapshotTarget {
    pub(super) service: ServiceName,
    pub(super) mount: MountName,
}

impl SnapshotTarget {
    /// The name of a mount comes first, because each hint has that.
    pub(super) async fn find(cluster: &OpenCluster, typed: &str) -> Result<Self, CliError> {
        let spec = cluster.spec();
        let all = spec
            .present_services()
            .flat_map(|(service, it)| it.mounts(&spec.mounts).map(move |(mount, _)| (service, mount)));
        let mut meant: Vec<_> = all.collect();
        if meant.iter().any(|(_, mount)| mount.as_str() == typed) {
            meant.retain(|(_, mount)| mount.as_str() == typed);
        } else {
            let service = find_by_name("service", typed, spec.services.keys())?;
            meant.retain(|(name, _)| *name == service);
        }
        let have =
            cluster.query(|cx| meant.iter().filter(|it| !request::lacks_snapshots(cx, it.1)).collect::<Vec<_>>());
        match have.await[..] {
            [(service, mount)] => Ok(Self { service: (*service).clone(), mount: (*mount).clone() }),
            [] => Err(CliError::new(format!("{typed} has no snapshots, because its files are not on btrfs"))
                .hint(format!("to see its backups, run `{}`", cluster.arguments().command("backup list")))),
            [(_, first), (_, second), ..] => Err(CliError::new(format!("service {typed} has several images"))
                .hint(format!("write the name of one mount, such as {first} or {second}"))),
        }
    }

    pub(super) fn request(&self, task: SnapshotTask) -> Request {
        Request::Snapshot(SnapshotRequest { mount: self.mount.clone(), task })
    }

    pub(super) async fn list(&self, cluster: &OpenCluster) -> Result<SnapshotReport, CliError> {
        cluster.query(|cx| request::list(cx, &self.mount)).await.map_err(|why| {
            CliError::new(format!("the snapshots of {} are unknown: {why}", self.mount))
                .hint(format!("run {} to see what does not answer", cluster.arguments().suggest(Next::Status)))
        })
    }

    pub(super) async fn newest(&self, cluster: &OpenCluster, reason: SnapshotReason) -> Option<Snapshot> {
        self.list(cluster).await.ok()?.snapshots().into_iter().rfind(|it| it.reason == reason)
    }

    pub(super) fn named(&self, cluster: &OpenCluster, all: Vec<Snapshot>, name: &str) -> Result<Snapshot, CliError> {
        all.into_iter().find(|it| it.name == name).ok_or_else(|| self.missing(cluster, &format!("`{name}`")))
    }

    /// `typed` is a name, or a time up to which the last snapshot counts.
    pub(super) fn chosen(
        &self,
        cluster: &OpenCluster,
        report: &SnapshotReport,
        typed: &str,
    ) -> Result<Snapshot, CliError> {
        let (all, now) = (report.snapshots(), Timestamp::from_second(report.now).unwrap_or_default());
        let is_name = all.iter().any(|it| it.name == typed) || (typed.contains('.') && !typed.contains(':'));
        match time::parse(typed).ok().filter(|_| !is_name).and_then(|it| it.at(now, &[])) {
            None => self.named(cluster, all, typed),
            Some(RestoreTarget::Latest) => all.into_iter().next_back().ok_or_else(|| self.missing(cluster, "yet")),
            Some(RestoreTarget::Time(time)) => {
                let earlier = all.into_iter().filter(|it| it.taken <= time).max_by_key(|it| it.taken);
                earlier.ok_or_else(|| self.missing(cluster, &format!("up to {time}")))
            }
        }
    }

    fn missing(&self, cluster: &OpenCluster, which: &str) -> CliError {
        let list = cluster.arguments().command(format_args!("snapshot list {}", self.mount));
        CliError::new(format!("{} has no snapshot {which}", self.mount)).hint(format!("run `{list}` to see all"))
    }
}
