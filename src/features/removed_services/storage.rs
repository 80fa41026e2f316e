//! Decides whether a volume is the storage of a removed service and of nothing else.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::Path;

use super::record::StorageRecord;
use crate::desired::saved_spec::SavedSpec;
use crate::desired::sections::backups::BackupRepository;
use crate::desired::{Mount, MountState, Service, ServiceState, Spec, VolumeState};
use crate::model::{AbsPath, MountName, NodeName, Observed, Risk, ServiceName, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::omitted::existing_volumes;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::disks;
use crate::tools::gluster::{NOTHING_OWNED, OWNED_OPTIONS, VolumeInfo};
use crate::tools::pacemaker::Cib;

/// The volume that `storage` of a service stands for, while it exists.
pub(super) struct OwnStorage {
    pub(super) volume: VolumeName,
    info: VolumeInfo,
    mount: AbsPath,
}

pub(super) fn absent_services(spec: &Spec) -> impl Iterator<Item = &ServiceName> {
    spec.services.iter().filter(|(_, it)| it.state == Some(ServiceState::Absent)).map(|(name, _)| name)
}

/// Whether Pacemaker keeps a service in spite of the spec, because it is frozen or belongs to somebody else.
pub(super) fn stays(cib: &Cib, service: &ServiceName) -> bool {
    let id = service.as_str();
    cib.top_level(id).is_some() && (cib.is_frozen(id) || cib.services().all(|own| own != id))
}

pub(super) fn recorded(cx: &PlanContext<'_>, node: &NodeName, service: &ServiceName) -> Option<StorageRecord> {
    cx.query(node, &StorageRecord::query()).known()?.get(service.as_str()).cloned()
}

/// The name of the service's volume, unless the spec says that such a volume keeps its files.
pub(super) fn released_volume(spec: &Spec, service: &ServiceName) -> Option<VolumeName> {
    let name = VolumeName::new(service.as_str()).ok()?;
    let is_released = spec.volumes.get(&name).is_none_or(|volume| {
        spec.absent.storage.contains(&name) || (volume.state == VolumeState::Absent && volume.bricks.is_empty())
    });
    let is_mounted = spec.mounts.values().any(|it| it.volume == name && it.state == MountState::Mounted);
    let is_used = spec.present_services().any(|(_, it)| it.used_mounts(&spec.mounts).any(|(_, it)| it.volume == name));
    (is_released && !is_mounted && !is_used).then_some(name)
}

impl OwnStorage {
    /// `spec` has the objects that the user's spec omits. `None` also while the answer is unknown.
    pub(super) fn observed(cx: &PlanContext<'_>, spec: &Spec, service: &ServiceName) -> Option<Self> {
        let records: Vec<_> = spec.nodes.keys().filter_map(|node| recorded(cx, node, service)).collect();
        let (volumes, pacemaker) = (existing_volumes(cx), PacemakerState::observed(cx));
        let volume = released_volume(spec, service)?;
        let (info, cib) = (volumes.known()?.get(volume.as_str())?, &pacemaker.known()?.cib);
        let members = cib.top_level(service.as_str()).map_or(&[][..], |group| &group.children);
        let has_other_user =
            cib.mounts_of(volume.as_str()).iter().any(|it| members.iter().all(|own| own.id() != it.id()));
        let is_managed = info.options.get(OWNED_OPTIONS).is_some_and(|it| it != NOTHING_OWNED);
        if stays(cib, service) || has_other_user || !(is_managed || spec.volumes.contains_key(&volume)) {
            return None;
        }
        let mount = (records.into_iter().find(|it| it.volume_id == info.id).map(|it| it.mount))
            .or_else(|| as_last_applied(cib, service, info))
            .or_else(|| as_written(cx, spec, service, info))?;
        let storage = Self { volume, info: info.clone(), mount };
        (!storage.has_repository(spec)).then_some(storage)
    }

    fn has_repository(&self, spec: &Spec) -> bool {
        let bricks = self.info.bricks.iter().map(|it| it.path.as_str());
        let places: Vec<&str> = bricks.chain([self.mount.as_str()]).collect();
        spec.backups.values().any(|backup| {
            let BackupRepository::Directory(path) = &backup.repository else { return false };
            places.iter().any(|place| Path::new(path.as_str()).starts_with(place))
        })
    }

    pub(super) fn record(&self, gluster: &GlusterState, node: &NodeName) -> StorageRecord {
        let brick = self.info.bricks.iter().find(|brick| gluster.node_of(brick) == Some(node));
        let brick = brick.and_then(|brick| AbsPath::new(&brick.path).ok());
        StorageRecord { volume_id: self.info.id.clone(), mount: self.mount.clone(), brick }
    }
}

/// The path of the mount, if the service has one exactly as `storage` makes it.
fn mount_of_storage<'a>(
    (name, service): (&ServiceName, &'a Service),
    mounts: &'a BTreeMap<MountName, Mount>,
    info: &VolumeInfo,
) -> Option<AbsPath> {
    let (_, mount) = service.mounts(mounts).find(|(mount, _)| mount.as_str() == name.as_str())?;
    let has_folders = info.bricks.iter().all(|brick| brick.path.rsplit('/').next() == Some(name.as_str()));
    (mount.volume.as_str() == name.as_str() && mount.image.is_some() && has_folders).then(|| mount.path.clone())
}

fn as_last_applied(cib: &Cib, service: &ServiceName, info: &VolumeInfo) -> Option<AbsPath> {
    let saved = SavedSpec::read(cib.saved_services()?)?;
    mount_of_storage(saved.services.get_key_value(service)?, &saved.mounts, info)
}

/// The spec still has `storage`, and a brick at one of its paths has an image.
fn as_written(cx: &PlanContext<'_>, spec: &Spec, service: &ServiceName, info: &VolumeInfo) -> Option<AbsPath> {
    let mount = mount_of_storage(spec.services.get_key_value(service)?, &spec.mounts, info)?;
    let bricks = &spec.volumes.get(service.as_str())?.bricks;
    let dirs: Vec<_> = bricks.iter().map(|it| cx.query(&it.node, &disks::bricks([&it.path]))).collect();
    let mut dirs = dirs.iter().filter_map(Observed::known).flat_map(|it| it.values());
    dirs.any(|dir| dir.has_image && dir.volume_id.as_ref() == Some(&info.id)).then_some(mount)
}

/// Gives the storage of each removed service `state: absent` if this run may delete it, or if it is deleted already.
/// Otherwise, a `storage` that is still in the spec would create it again.
pub(in crate::features) fn stage(cx: &PlanContext<'_>, spec: &mut Cow<'_, Spec>) {
    let may_delete = cx.intent.request.is_none() && cx.intent.allow.permits(Risk::Destructive);
    for service in absent_services(cx.spec) {
        let Some(volume) = released_volume(spec, service) else { continue };
        let is_own = OwnStorage::observed(cx, spec, service).is_some();
        let is_gone = existing_volumes(cx).known().is_some_and(|all| !all.contains_key(volume.as_str()));
        let is_recorded = || spec.nodes.keys().any(|node| recorded(cx, node, service).is_some());
        if (is_own && may_delete) || (is_gone && (spec.volumes.contains_key(&volume) || is_recorded())) {
            spec.to_mut().volumes.entry(volume.clone()).or_default().state = VolumeState::Absent;
        }
        if is_own {
            spec.to_mut().absent.storage.insert(volume);
        }
    }
}
