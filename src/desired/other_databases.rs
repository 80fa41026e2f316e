//! Recognises the databases among the `ocf`, `systemd`, `lsb`, `container` and `compose` resources.

use std::path::Path;

use super::database::DatabaseFiles;
use super::resources::known_databases::is_well_known;
use super::rules::services::{ServiceResource, all_resources};
use super::{Mount, Resource, Spec};
use crate::model::VolumeName;

/// The resources beside a volume that are declared as databases, or that look like one.
pub(crate) fn other_databases(spec: &Spec) -> impl Iterator<Item = ServiceResource<'_>> {
    all_resources(spec).filter(|entry| is_database(entry.resource) && entry.service.volumes(spec).next().is_some())
}

/// The databases whose files can be on `volume`: in a mount of their service, or in one that the nodes always have.
pub(crate) fn databases_on<'a>(spec: &'a Spec, volume: &'a VolumeName) -> impl Iterator<Item = ServiceResource<'a>> {
    all_resources(spec).filter(|entry| is_database(entry.resource)).filter(move |entry| {
        let mut permanent = spec.mounts.iter().filter(|(name, it)| it.volume == *volume && !spec.is_managed(name));
        entry.service.volumes(spec).any(|(name, _)| name == volume)
            || permanent.any(|(_, mount)| may_use(spec, entry, mount))
    })
}

fn may_use(spec: &Spec, entry: &ServiceResource<'_>, mount: &Mount) -> bool {
    let is_named = matches!(entry.resource, Resource::Ocf(ocf)
        if ocf.parameters.values().any(|value| Path::new(value).starts_with(mount.path.as_str())));
    let has_no_volume = entry.service.volumes(spec).next().is_none();
    is_named || has_no_volume || mount.path.as_str().split('/').any(is_well_known)
}

fn is_database(resource: &Resource) -> bool {
    resource.settings().is_database() && resource.as_database::<dyn DatabaseFiles>().is_none()
}
