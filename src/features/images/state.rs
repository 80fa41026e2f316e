//! The image of each mount, and whether its service uses it.
//!
//! The CIB decides which side has the service's files, because Pacemaker starts the service from it. So a move ends
//! with one transaction, which is planned only for the very version of the CIB at which the last copy was made. Any
//! start of the service changes that version.

use std::borrow::Cow;

use super::program::{self, ImageHeader, ImagePhase, ImageReport};
use crate::desired::database::DatabaseFiles;
use crate::desired::sections::snapshots::{ImageFilesystem, SnapshotCounts};
use crate::desired::{Brick, Mount, Spec, Volume};
use crate::features::lockstep::state::{MountAgent, ReplicaRecord};
use crate::features::snapshots::program::SnapshotReport;
use crate::model::{LongForm, MountName, NodeName, Observed, Query, ServiceName, SubjectKind, UnknownReason};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::{PacemakerState, mounts_image};
use crate::tools::pacemaker::{Cib, Hold, HoldReason};

/// A mount of a service that has an image, or is to get one.
pub(crate) struct ImageMount<'a> {
    pub(crate) cx: &'a PlanContext<'a>,
    pub(crate) name: &'a MountName,
    pub(crate) mount: &'a Mount,
    pub(super) volume: &'a Volume,
    pub(crate) service: &'a ServiceName,
    pub(super) reports: Vec<(&'a NodeName, Observed<ImageReport>)>,
}

impl<'a> ImageMount<'a> {
    pub(crate) fn all(cx: &'a PlanContext<'a>) -> Vec<Self> {
        Self::all_of(cx, cx.spec)
    }

    /// The key with which the user has written the size.
    pub(crate) fn size_key(&self) -> &'static str {
        let is_own = |it: &LongForm| it.kind == SubjectKind::Mount && it.name == self.name.as_str();
        if self.cx.spec.written.1.iter().any(is_own) { "storage" } else { "size" }
    }

    pub(crate) fn all_of(cx: &'a PlanContext<'a>, spec: &'a Spec) -> Vec<Self> {
        let mut all = Vec::new();
        for (service, settings) in spec.present_services() {
            for (name, mount) in settings.mounts(&spec.mounts) {
                let Some(volume) = spec.volumes.get(&mount.volume) else { continue };
                let mut image = Self { cx, name, mount, volume, service, reports: Vec::new() };
                if mount.image.is_some() || image.in_cib() == Some(true) || image.is_on_bricks() {
                    image.reports = spec.nodes.keys().map(|node| (node, cx.query(node, &image.query(node)))).collect();
                    all.push(image);
                }
            }
        }
        all
    }

    fn is_on_bricks(&self) -> bool {
        let gluster = GlusterState::observed(self.cx);
        self.data_bricks().filter_map(|it| gluster.brick_dir(&it.node, it.path.as_str())).any(|dir| dir.has_image)
    }

    pub(super) fn query(&self, node: &NodeName) -> Query<ImageReport> {
        program::report(&self.mount.volume, self.data_bricks().find(|it| it.node == *node).map(|it| &it.path))
    }

    pub(super) fn data_bricks(&self) -> impl Iterator<Item = &'a Brick> + use<'a> {
        self.volume.data_bricks()
    }

    pub(super) fn report(&self, node: &NodeName) -> Option<&ImageReport> {
        self.reports.iter().find(|(name, _)| *name == node)?.1.known()
    }

    fn known(&self) -> impl Iterator<Item = (&'a NodeName, &ImageReport)> {
        self.reports.iter().filter_map(|(node, report)| Some((*node, report.known()?)))
    }

    /// Why a brick with data has not reported. Its replica may be the newest one.
    pub(super) fn missing_report(&self) -> Option<UnknownReason> {
        let mut of_bricks = self.reports.iter().filter(|(node, _)| self.data_bricks().any(|it| it.node == **node));
        of_bricks.find_map(|(_, report)| match report {
            Observed::Known(_) => None,
            Observed::Pending(condition) => Some(UnknownReason::Unavailable(format!("not yet: {condition}"))),
            Observed::Unknown(why) => Some(why.clone()),
        })
    }

    /// The newest header, also that of an image without a file system.
    fn any_header(&self) -> Option<&ImageHeader> {
        self.known().filter_map(|(_, report)| report.header.as_ref()).max_by_key(|header| header.serial)
    }

    /// `None` unless the image has a file system.
    pub(super) fn header(&self) -> Option<&ImageHeader> {
        self.any_header().filter(|header| header.state != ImagePhase::New)
    }

    /// `None` unless a brick shows it.
    pub(crate) fn filesystem(&self) -> Option<ImageFilesystem> {
        Some(if self.header()?.snapshots.is_some() { ImageFilesystem::Btrfs } else { ImageFilesystem::Xfs })
    }

    /// Whether it is to be formatted again, or a job has begun that and left the files on the volume.
    pub(super) fn converts(&self) -> bool {
        let differs = self.filesystem().is_some_and(|it| it != self.mount.desired_filesystem());
        self.mount.image.is_some() && self.in_cib() == Some(true) && (differs || self.is_half_converted())
    }

    pub(super) fn is_half_converted(&self) -> bool {
        let lacks_files = |it: &ImageHeader| it.state != ImagePhase::Live && it.equal_at.is_empty() && it.has_copy;
        self.in_cib() == Some(true) && self.any_header().is_some_and(lacks_files)
    }

    /// Whether its files are to be copied, at the end of which the service stops.
    pub(super) fn moves(&self) -> bool {
        self.mount.awaits_move || self.converts()
    }

    /// How many snapshots it is to keep. `None` for XFS.
    pub(super) fn snapshot_counts(&self) -> Option<SnapshotCounts> {
        let image = self.mount.image.filter(|_| self.mount.desired_filesystem() == ImageFilesystem::Btrfs)?;
        Some(image.snapshots.map(|it| it.0).unwrap_or_default())
    }

    /// `None` unless the service has it mounted.
    pub(crate) fn snapshots(&self) -> Option<&SnapshotReport> {
        self.known().find_map(|(_, report)| report.snapshots.as_ref())
    }

    /// A node whose brick has the newest header. A stale replica can have it too, so a current one comes first.
    pub(crate) fn newest_replica(&self) -> Option<&'a NodeName> {
        let newest = self.header()?;
        let nodes = self.known().filter(|(_, report)| report.header.as_ref() == Some(newest)).map(|(node, _)| node);
        nodes.min_by_key(|node| self.is_stale(node))
    }

    /// Whether lockstep has recorded the replica on this node as stale.
    fn is_stale(&self, node: &NodeName) -> bool {
        let record = self.pacemaker().map(|pacemaker| ReplicaRecord::of(&pacemaker, &self.mount.volume, self.volume));
        self.volume.uses_lockstep() && record.is_some_and(|it| it.is_current(node) == Some(false))
    }

    pub(super) fn needs_growth(&self) -> bool {
        self.header().zip(self.mount.image).is_some_and(|(header, desired)| desired.size.bytes() > header.size)
    }

    /// Whether a brick has anything of an image.
    pub(super) fn exists(&self) -> bool {
        self.any_header().is_some() || self.is_on_bricks()
    }

    /// The damage that keeps a replica from being mounted. A stale replica is incomplete anyway until its resync ends.
    pub(super) fn damage(&self) -> Vec<String> {
        let volume = &self.mount.volume;
        let damaged = self.known().filter_map(|(node, report)| Some((node, report.damaged.as_ref()?)));
        let remedy = if self.volume.uses_lockstep() {
            "the lockstep daemon restores it within a minute if the other replica is current"
        } else {
            "`volume verify` can restore it from another replica"
        };
        let message =
            |(node, block)| format!("the {block} of the image on volume {volume} is damaged on {node}; {remedy}");
        damaged.filter(|(node, _)| !self.is_stale(node)).map(message).collect()
    }

    /// Whether release 0.3 has mounted it. `None` if that may be so on a node that has not reported.
    pub(super) fn lacks_server(&self) -> Option<bool> {
        let is_found = self.known().any(|(_, report)| report.lacks_server);
        (is_found || self.known().count() == self.reports.len()).then_some(is_found)
    }

    pub(super) fn has_plain_files(&self) -> bool {
        self.known().any(|(_, report)| report.has_files)
    }

    /// The node on which a job runs, and its progress.
    pub(super) fn job(&self) -> Option<(&'a NodeName, &str)> {
        self.known().find_map(|(node, report)| Some((node, report.job.as_deref()?)))
    }

    /// The bytes that the brick on `node` has reserved.
    pub(super) fn reserved(&self, node: &NodeName) -> u64 {
        self.report(node).map_or(0, |report| report.reserved)
    }

    pub(super) fn free(&self) -> Option<u64> {
        self.known().find_map(|(_, report)| report.free)
    }

    pub(super) fn pacemaker(&self) -> Option<PacemakerState> {
        PacemakerState::observed(self.cx).known().cloned()
    }

    /// Whether Pacemaker mounts the image, rather than the volume. `None` if it mounts neither, or does not answer.
    pub(super) fn in_cib(&self) -> Option<bool> {
        let pacemaker = self.cx.spec.has_manager().then(|| self.pacemaker())??;
        pacemaker.cib.mounts_of(self.mount.volume.as_str()).first().copied().map(mounts_image)
    }

    pub(super) fn agent(&self) -> MountAgent {
        MountAgent::observed(self.cx, &self.mount.volume)
    }

    /// The version of the CIB, if a hold keeps the service stopped in it.
    pub(super) fn held_version(&self) -> Option<String> {
        let pacemaker = self.pacemaker()?;
        let Cib { admin_epoch, epoch, .. } = &*pacemaker.cib;
        Hold::find(&pacemaker.cib, self.service.as_str(), HoldReason::VolumeChange)
            .map(|_| format!("{admin_epoch}.{epoch}"))
    }

    /// The node on which all resources of the service run.
    pub(super) fn owner(&self) -> Option<&'a NodeName> {
        let pacemaker = self.pacemaker()?;
        let owner = pacemaker.state.owner(self.service.as_str())?;
        self.reports.iter().map(|(node, _)| *node).find(|node| node.as_str() == owner)
    }

    /// The node on which the service has the image mounted.
    pub(crate) fn holder(&self) -> Option<&'a NodeName> {
        self.known().find(|(_, report)| report.free.is_some()).map(|(node, _)| node)
    }

    /// The patterns of the files by which bricklayer knows the databases in the image.
    pub(super) fn outline(&self) -> Vec<String> {
        let spec = self.cx.spec;
        let of_database = |(_, database): (_, &(dyn DatabaseFiles + 'static))| {
            let (_, below) = spec.data_mount(database.data_dir()).filter(|(it, _)| it.path == self.mount.path)?;
            Some(database.outline(below))
        };
        spec.databases::<dyn DatabaseFiles>().filter_map(of_database).flatten().collect()
    }

    /// Whether the service is to use the image now.
    fn has_files_of_service(&self) -> bool {
        let is_desired = self.mount.image.is_some();
        let (header, is_equal) = (self.header(), |(header, now): (&ImageHeader, String)| header.equal_at == now);
        match self.in_cib() {
            Some(_) if self.job().is_none() && header.zip(self.held_version()).is_some_and(is_equal) => is_desired,
            Some(in_cib) => in_cib,
            None => header.map_or(is_desired && !self.has_plain_files(), |it| it.state == ImagePhase::Live),
        }
    }
}

/// Makes each mount of `spec` use the side that has the files of its service.
pub(crate) fn stage(cx: &PlanContext<'_>, spec: &mut Cow<'_, Spec>) {
    let moving = ImageMount::all_of(cx, spec).into_iter();
    let moving = moving.filter(|image| image.has_files_of_service() != image.mount.image.is_some());
    for name in moving.map(|image| image.name.clone()).collect::<Vec<_>>() {
        spec.to_mut().mounts.entry(name).and_modify(|mount| mount.awaits_move = true);
    }
}
