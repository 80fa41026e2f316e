//! The paths of a node that containers mount.
//!
//! A container keeps the file system that was at a path when it started. So a path on shared storage is safe only if
//! Pacemaker mounts that storage before the container, on the same node, and stops the container first.

use std::path::{Path, PathBuf};

use crate::desired::resources::application::{SYSTEM_PATHS, VolumeKind, normalized, relative_twin};
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Mount, MountState, Resource, Service, Spec, Volume};
use crate::model::{Findings, MountName, Relation, ServiceName, SpecPath};

/// No NAS is mounted in these folders.
const OF_NODE: &str = "/bin /boot /dev /etc /lib /proc /run /sbin /sys /tmp /usr /var/log /var/run /var/tmp";

/// One item of `volumes` with an absolute path.
pub(super) struct HostPath<'a> {
    pub(super) container: &'a str,
    at: SpecPath,
    pub(super) path: PathBuf,
    pub(super) target: &'a str,
    pub(super) is_writable: bool,
}

fn all<'a>(entry: &ServiceResource<'a>) -> Vec<HostPath<'a>> {
    match entry.resource {
        Resource::Compose(compose) => {
            let containers = compose.application.0.containers.iter();
            let volumes = containers.flat_map(|(name, it)| it.volumes.iter().map(move |volume| (name, volume)));
            let read =
                volumes.filter(|(_, (_, it))| it.kind == VolumeKind::Host).map(|(container, (target, it))| HostPath {
                    container,
                    at: it.at.clone(),
                    path: normalized(&it.source),
                    target,
                    is_writable: !it.read_only,
                });
            read.collect()
        }
        _ => Vec::new(),
    }
}

fn lists(resources: &[Resource], mount: &MountName) -> bool {
    resources.iter().any(|it| matches!(it, Resource::Mount(it) if it.name == *mount))
}

fn owner<'a>(spec: &'a Spec, mount: &MountName) -> Option<(&'a ServiceName, &'a Service)> {
    spec.present_services().find(|(_, it)| lists(&it.resources, mount))
}

/// Whether the mount is there for as long as the resource runs.
fn is_usable(spec: &Spec, entry: &ServiceResource<'_>, mount: &MountName) -> bool {
    let follows = |owner| {
        spec.first_leader(entry.service_name) == spec.first_leader(owner)
            && spec.depends(entry.service, &[Relation::After], owner)
    };
    lists(&entry.service.resources[..entry.index], mount)
        || entry.service.needs_mounts.contains(mount)
        || owner(spec, mount).is_some_and(|(name, _)| follows(name))
}

fn mounts_around<'a>(spec: &'a Spec, path: &Path) -> impl Iterator<Item = (&'a MountName, &'a Mount)> {
    spec.mounts.iter().filter(move |(_, it)| path.starts_with(it.path.as_str()))
}

/// Why the resource cannot rely on the shared storage at or below `path`, and what to write instead.
fn conflict(spec: &Spec, entry: &ServiceResource<'_>, path: &Path) -> Option<(String, String)> {
    let (service, shown) = (entry.service_name, path.display());
    let around = mounts_around(spec, path).max_by_key(|(_, it)| (it.state == MountState::Mounted, &it.path));
    let is_below = |it: &Mount| it.state == MountState::Mounted && Path::new(it.path.as_str()).starts_with(path);
    let mut mounts = around.into_iter().chain(spec.mounts.iter().filter(|(_, it)| is_below(it)));
    let Some((name, mount)) = mounts.find(|(name, _)| !is_usable(spec, entry, name)) else {
        let brick = spec.volumes.values().flat_map(Volume::all_bricks).find(|it| path.starts_with(it.path.as_str()))?;
        let message = format!("{shown} is in the brick {}, whose files can be stale", brick.path);
        return Some((message, "write a path in a mount of its volume".to_owned()));
    };
    let is_inside = path.starts_with(mount.path.as_str());
    let place = if is_inside { format!("{shown} is on") } else { format!("{shown} contains {},", mount.path) };
    Some(match owner(spec, name) {
        _ if mount.state == MountState::Absent => {
            (format!("{place} mount {name}, which has `state: absent`"), "remove this volume".to_owned())
        }
        None => (
            format!("{place} mount {name}, and the container could start without it"),
            format!("add `needsMounts: [{name}]` to service {service}"),
        ),
        Some((other, _)) if other == service => (
            format!("{place} mount {name}, which is mounted only after the container has started"),
            format!("list `mount: {name}` before `{}`", entry.resource.key()),
        ),
        Some((other, its)) => {
            let can_follow = entry.service.with.as_ref().is_none_or(|it| it == other)
                && !spec.depends(its, &[Relation::With, Relation::After, Relation::ApartFrom], service);
            let is_beside = spec.first_leader(service) == spec.first_leader(other)
                && !spec.depends(its, &[Relation::With, Relation::After], service);
            let hint = match (is_inside, can_follow) {
                (false, _) => "mount only the folders that the container needs".to_owned(),
                _ if is_beside => format!("add {other} to `after` of service {service}"),
                (true, true) => {
                    format!(
                        "add `with: {other}` and `after: [{other}]` to service {service}, so that both stay on one node"
                    )
                }
                (true, false) => {
                    format!("run this container in a new service with `with: {other}` and `after: [{other}]`")
                }
            };
            (format!("{place} the storage of service {other}, which can move to another node"), hint)
        }
    })
}

/// Whether a path that an application writes to has to be on a NAS. Only the nodes can show whether it is.
pub(super) fn is_for_nas(spec: &Spec, path: &Path) -> bool {
    let meets = |other: &str| path.starts_with(other) || Path::new(other).starts_with(path);
    let bricks = spec.volumes.values().flat_map(Volume::all_bricks).map(|it| it.path.as_str());
    !OF_NODE.split(' ').chain(spec.mounts.values().map(|it| it.path.as_str())).chain(bricks).any(meets)
}

pub(super) fn check(spec: &Spec, entry: &ServiceResource<'_>, findings: &mut Findings) {
    let is_compose = entry.resource.short_form().is_none();
    let code = if is_compose { "compose-storage" } else { "container-volume" };
    for source in all(entry) {
        let is_kept = mounts_around(spec, &source.path).any(|(name, _)| is_usable(spec, entry, name));
        let conflict = conflict(spec, entry, &source.path);
        if source.is_writable && !is_kept && !(is_compose && is_for_nas(spec, &source.path)) {
            let (message, hint) = conflict.unwrap_or_else(|| local_path(&source, is_compose));
            findings.error(source.at, code, message, hint);
        } else if let Some((message, hint)) = conflict {
            findings.error_if_new(source.at, code, message, hint);
        }
    }
    if let Some(container) = entry.resource.short_form() {
        for (index, option) in container.options.iter().enumerate() {
            let Some(name) = option.strip_prefix("--volumes-from=bricklayer-").and_then(|it| it.split(':').next())
            else {
                continue;
            };
            let is_named =
                |it: &ServiceResource<'_>| it.resource.short_form().is_some_and(|it| it.name.as_str() == name);
            if let Some(other) = all_resources(spec).find(is_named).filter(|it| it.service_name != entry.service_name) {
                let message =
                    format!("{name} belongs to service {}, which can move to another node", other.service_name);
                findings.error_if_new(entry.path.at("options").at(index), code, message, "list the paths in `volumes`");
            }
        }
    }
}

fn local_path(HostPath { path, target, .. }: &HostPath<'_>, is_compose: bool) -> (String, String) {
    let shown = path.to_string_lossy();
    if is_compose && path.starts_with("/dev") {
        return (format!("{shown} is a device"), "move this line from `volumes` to `devices`".to_owned());
    }
    if ["/run", "/var/run", "/proc", "/sys"].iter().any(|it| path.starts_with(it)) {
        return (format!("{shown} belongs to the node"), "add `:ro`, with which a socket still works".to_owned());
    }
    let first = if is_compose {
        format!("write `{}:{target}`, here or in compose.override.yaml", relative_twin(&shown))
    } else {
        "write a path in a mount that the service lists before the container".to_owned()
    };
    (format!("a failover would lose the files in {shown}"), format!("{first}; if each node has these files, add `:ro`"))
}

/// The paths that the user provides on each node.
pub(super) fn provided<'a>(spec: &Spec, entry: &ServiceResource<'a>) -> Vec<HostPath<'a>> {
    let files: Vec<_> = all_resources(spec).flat_map(|it| it.resource.settings().files().keys()).collect();
    // A socket exists only while its program runs.
    let is_program = |it: &Resource| !matches!(it, Resource::Ip(_) | Resource::Mount(_));
    let follows_program =
        entry.service.resources[..entry.index].iter().any(is_program) || !entry.service.after.is_empty();
    let is_optional = |path: &Path| SYSTEM_PATHS.iter().any(|it| path == Path::new(it));
    let mut all = all(entry);
    all.retain(|HostPath { path, is_writable, .. }| {
        if *is_writable && is_for_nas(spec, path) {
            return true;
        }
        let is_socket = follows_program && ["/run", "/var/run"].iter().any(|it| path.starts_with(it));
        let is_written = files.iter().any(|it| Path::new(it.as_str()).starts_with(path));
        let is_shared = spec
            .mounts
            .values()
            .any(|it| path.starts_with(it.path.as_str()) || Path::new(it.path.as_str()).starts_with(path));
        !(is_socket || is_written || is_shared || is_optional(path))
    });
    all
}
