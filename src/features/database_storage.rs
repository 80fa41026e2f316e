//! The storage of any database: it must be replicated, and a plain volume gets options that are safe for a database.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::Path;

use crate::desired::database::DatabaseFiles;
use crate::desired::resources::known_databases::package_directory;
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Mount, Profile, Resource, ServiceState, Spec, Volume, subjects};
use crate::model::{Findings, Next, Risk, ServiceName, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gluster::{GlusterState, was_served};
use crate::observed::pacemaker::{PacemakerState, is_new_cluster};
use crate::plan::new_default::NewDefault;
use crate::plan::planner::{Assessment, Planner};
use crate::report::roles::Problems;
use crate::tools::gluster::{OWNED_OPTIONS, VolumeInfo};
use crate::tools::gluster_options;

pub(super) struct DatabaseStorage;

fn databases(spec: &Spec) -> impl Iterator<Item = ServiceResource<'_>> {
    all_resources(spec).filter(|entry| entry.resource.settings().is_database())
}

/// The mounts of its service that can have the files of a database.
fn mounts<'a>(spec: &'a Spec, entry: &ServiceResource<'a>) -> Vec<&'a Mount> {
    match entry.resource.as_database::<dyn DatabaseFiles>() {
        Some(database) => entry.mount_with(spec, database.data_dir()).map(|(_, it)| it).into_iter().collect(),
        None => entry.service.used_mounts(&spec.mounts).map(|(_, mount)| mount).collect(),
    }
}

impl SpecRules for DatabaseStorage {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for entry in databases(spec) {
            if let Some((message, hint)) = why_unreplicated(spec, &entry) {
                findings.error_if_new(entry.path, "database-storage", message, hint);
            }
        }
    }
}

fn why_unreplicated(spec: &Spec, entry: &ServiceResource<'_>) -> Option<(String, String)> {
    let (service, program) = (entry.service_name, entry.resource.settings().label());
    let volumes: Vec<&VolumeName> = mounts(spec, entry).into_iter().map(|mount| &mount.volume).collect();
    if let Some(container) = entry.resource.short_form()
        && container.volumes.iter().all(|it| it.split([':', ',']).skip(2).any(|option| option == "ro"))
    {
        let message = format!("container {program} is a database, and loses its data at each start");
        let hint = "list its data directory in `volumes`; if it has no data to keep, write `database: false`";
        return Some((message, hint.to_owned()));
    }
    if let Some(directory) = unmounted_directory(spec, entry).filter(|_| !volumes.is_empty()) {
        let message =
            format!("{program} keeps its data in {directory}, so service {service} would fail over without it");
        let hint = format!(
            "give the mount the `path` {directory}; if you have configured {program} to use the mount, write \
             `database: true` in the resource"
        );
        return Some((message, hint));
    }
    if volumes.iter().any(|name| spec.volumes.get(*name).is_none_or(Volume::is_redundant)) {
        return None;
    }
    if let Some(volume) = volumes.first() {
        let message = format!("the database of service {service} is on volume {volume}, and is lost with one brick");
        return Some((message, format!("give volume {volume} `replica: 2`, and a brick on each of two nodes")));
    }
    // The other types have rules of their own for a missing mount.
    matches!(entry.resource, Resource::Systemd(_) | Resource::Lsb(_) | Resource::Ocf(_)).then(|| {
        let message = format!("{program} is a database, and service {service} would fail over without its data");
        let hint = "give the service `storage`, a `mount` or `needsMounts`, and keep the data there; if it has no data \
                    to keep, write `database: false` in the resource; if the data is on other shared storage, write \
                    `exceptions: {database-storage: REASON}`";
        (message, hint.to_owned())
    })
}

/// The data directory of a package that the spec neither configures nor gives a mount there.
fn unmounted_directory(spec: &Spec, entry: &ServiceResource<'_>) -> Option<&'static str> {
    let Resource::Systemd(unit) = entry.resource else { return None };
    let is_configured = unit.database.is_some() || !unit.files.is_empty();
    let directory = package_directory(unit.unit.as_str()).filter(|_| !is_configured)?;
    let mut paths = mounts(spec, entry).into_iter().map(|mount| Path::new(mount.path.as_str()));
    (!paths.any(|path| path.starts_with(directory) || Path::new(directory).starts_with(path))).then_some(directory)
}

/// A volume with a database, and the profile that it gets unless the spec has one.
struct PlainVolume<'a> {
    profile: Profile,
    databases: Vec<ServiceResource<'a>>,
}

/// The client of an image has no caches, so it needs no profile.
fn plain_volumes(spec: &Spec) -> BTreeMap<&VolumeName, PlainVolume<'_>> {
    let mut all = BTreeMap::new();
    for volume in spec.present_volumes().filter(|(_, it)| it.profile.is_none()).map(|(name, _)| name) {
        let is_plain = |mount: &&Mount| mount.volume == *volume && mount.image.is_none();
        let databases: Vec<_> = databases(spec).filter(|entry| mounts(spec, entry).iter().any(is_plain)).collect();
        let profile = |entry: &ServiceResource<'_>| {
            entry.resource.as_database::<dyn DatabaseFiles>().map_or(Profile::DbWorkload, DatabaseFiles::profile)
        };
        let common = |one, other| if one == other { one } else { Profile::DbWorkload };
        if let Some(profile) = databases.iter().map(profile).reduce(common) {
            all.insert(volume, PlainVolume { profile, databases });
        }
    }
    all
}

pub(super) fn set_defaults(spec: &mut Spec) {
    let profiles: Vec<_> = plain_volumes(spec).into_iter().map(|(name, it)| (name.clone(), it.profile)).collect();
    for (name, profile) in profiles {
        spec.volumes.entry(name).and_modify(|volume| volume.profile_by_default = Some(profile));
    }
}

/// The volumes that would get a profile and that lack its options, for `import`.
pub(crate) fn without_profile(spec: &Spec) -> Vec<VolumeName> {
    let lacks = |name: &&VolumeName| {
        let volume = &spec.volumes[*name];
        !has(&volume.options, &Volume::default(), Profile::DbWorkload)
    };
    plain_volumes(spec).into_keys().filter(lacks).cloned().collect()
}

/// Whether `options` have all of `profile` that `volume` does not override.
fn has(options: &BTreeMap<String, String>, volume: &Volume, profile: Profile) -> bool {
    profile.options().filter(|(name, _)| !volume.options.contains_key(*name)).all(|(name, value)| {
        let now = options.get(name).map(String::as_str).or_else(|| gluster_options::default(name));
        now.is_some_and(|now| gluster_options::same(name, now, value))
    })
}

/// Chooses the default profile of each volume, so that no running database stops for it unasked.
pub(super) fn stage(cx: &PlanContext<'_>, spec: &mut Cow<'_, Spec>) {
    if spec.services.is_empty() || spec.volumes.is_empty() {
        return;
    }
    let (gluster, plain) = (GlusterState::observed(cx), plain_volumes(spec));
    let mut changed = Vec::new();
    for (name, volume) in spec.present_volumes().filter(|(_, volume)| volume.profile.is_none()) {
        let there = gluster.volume(name).filter(|_| was_served(&gluster, name, volume));
        let profile = match (plain.get(name), there) {
            (Some(plain), None) => Some(plain.profile),
            (Some(plain), Some(there)) if has(&there.options, volume, plain.profile) => Some(plain.profile),
            // The rest of the profile for PostgreSQL only makes it faster, which is not worth a stop.
            (Some(_), Some(there)) if has(&there.options, volume, Profile::DbWorkload) => Some(Profile::DbWorkload),
            (Some(plain), Some(_)) => {
                Some(plain.profile).filter(|_| cx.intent.takes_new_defaults() || deployed_user(cx, plain).is_none())
            }
            (None, there) => there.and_then(|there| kept_profile(spec, name, there)),
        };
        if profile != volume.profile_by_default {
            changed.push((name.clone(), profile));
        }
    }
    for (name, profile) in changed {
        spec.to_mut().volumes.entry(name).and_modify(|volume| volume.profile_by_default = profile);
    }
}

/// A database still runs on the plain volume until it has moved into its image, or until its service is removed.
fn kept_profile(spec: &Spec, name: &VolumeName, there: &VolumeInfo) -> Option<Profile> {
    let has_image = spec.mounts.values().any(|mount| mount.volume == *name && mount.image.is_some());
    let is_used = spec.present_services().any(|(_, it)| it.used_mounts(&spec.mounts).any(|(_, it)| it.volume == *name));
    let is_retired = !is_used && spec.services.values().any(|it| it.state == Some(ServiceState::Absent));
    let (volume, owned) = (&spec.volumes[name], there.options.get(OWNED_OPTIONS).filter(|_| has_image || is_retired)?);
    [Profile::Postgresql, Profile::DbWorkload].into_iter().find(|profile| {
        let is_owned = profile.options().all(|(option, _)| owned.split(';').any(|it| it == option));
        is_owned && has(&there.options, volume, *profile)
    })
}

/// A service whose database may run on the volume already.
fn deployed_user<'a>(cx: &PlanContext<'_>, plain: &PlainVolume<'a>) -> Option<&'a ServiceName> {
    let seen = PacemakerState::observed(cx);
    let is_deployed = |entry: &&ServiceResource<'_>| match seen.known() {
        Some(pacemaker) => pacemaker.cib.resource(&entry.id()).is_some(),
        None => !is_new_cluster(cx),
    };
    plain.databases.iter().find(is_deployed).map(|entry| entry.service_name)
}

/// The volumes on which a database runs without the safe options, each with its service.
fn unsafe_volumes<'a>(cx: &PlanContext<'a>) -> Vec<(&'a VolumeName, &'a ServiceName)> {
    let lacking = |(name, plain): (&'a VolumeName, PlainVolume<'a>)| {
        let (gluster, volume) = (GlusterState::observed(cx), &cx.spec.volumes[name]);
        let there = gluster.volume(name).filter(|_| was_served(&gluster, name, volume))?;
        (!has(&there.options, volume, Profile::DbWorkload)).then(|| Some((name, deployed_user(cx, &plain)?)))?
    };
    plain_volumes(cx.spec).into_iter().filter_map(lacking).collect()
}

impl Planner for DatabaseStorage {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for (volume, service) in unsafe_volumes(cx) {
            let new = NewDefault {
                subject: subjects::volume(volume),
                key: "profile",
                change: format!("give volume {volume} the safe options for a database"),
                impact: format!("service {service} stops for a moment"),
                keep: format!("write `profile: none` in volume {volume}"),
            };
            new.announce(cx, found);
        }
    }
}

impl Problems for DatabaseStorage {
    fn risks(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let problem = |(volume, service)| {
            let apply = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
            format!("the caches of volume {volume} can lose writes of the database of service {service}: run {apply}")
        };
        unsafe_volumes(cx).into_iter().map(problem).collect()
    }
}
