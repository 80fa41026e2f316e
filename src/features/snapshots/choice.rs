//! Which file system an image gets, and where btrfs is impossible.

use std::borrow::Cow;

use crate::desired::database::DatabaseFiles;
use crate::desired::rules::services::all_resources;
use crate::desired::sections::snapshots::ImageFilesystem::{self, Btrfs, Xfs};
use crate::desired::{Mount, Resource, Spec};
use crate::features::images::state::ImageMount;
use crate::model::{Blocked, Cause, Findings, MountName, NodeName, SpecPath};
use crate::observed::PlanContext;
use crate::tools::node::Family;

const NFS_NEEDS_XFS: &str = "`nfs` needs XFS, because btrfs loses the last renames and deletions in a power cut";

pub(crate) fn set_defaults(spec: &mut Spec) {
    let with_btrfs = spec.mounts.iter().filter(|(name, mount)| preferred(spec, name, mount) == Btrfs);
    for name in with_btrfs.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
        spec.mounts.entry(name).and_modify(|mount| mount.filesystem = Btrfs);
    }
}

/// A commit takes three flushes on btrfs, and the backups of a database restore to any time anyway.
fn preferred(spec: &Spec, name: &MountName, mount: &Mount) -> ImageFilesystem {
    let Some(image) = mount.image else { return Xfs };
    let owner = spec.services.values().find(|it| it.mounts(&spec.mounts).any(|(listed, _)| listed == name));
    let has = |is_meant: fn(&Resource) -> bool| owner.is_some_and(|it| it.resources.iter().any(is_meant));
    let gains = has(|it| matches!(it, Resource::Samba(_) | Resource::Compose(_)));
    let loses = has(|it| it.as_database::<dyn DatabaseFiles>().is_some()) || is_exported(spec, mount);
    image.chosen_filesystem().unwrap_or(if gains && !loses { Btrfs } else { Xfs })
}

/// Samba syncs each change of a name itself. NFS-Ganesha leaves that to the file system.
fn is_exported(spec: &Spec, mount: &Mount) -> bool {
    let servers = all_resources(spec).filter(|it| matches!(it.resource, Resource::Nfs(_)));
    let mut exports = servers.flat_map(|it| it.resource.settings().shared_directories(&it.path));
    exports.any(|(_, path)| path.is_in(mount.path.as_str()))
}

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, mount) in &spec.mounts {
        let Some(image) = mount.image else { continue };
        let at = SpecPath::of(["mounts"]).at(name).at("image");
        if image.filesystem == Some(Xfs) && image.asks_for_snapshots() {
            findings.error(
                at.at("snapshots"),
                "snapshots",
                "XFS has no snapshots",
                "remove `filesystem` or `snapshots`",
            );
        } else if image.chosen_filesystem() == Some(Btrfs) && is_exported(spec, mount) {
            let hint = "remove `filesystem` and `snapshots`, or give `nfs` a service of its own";
            findings.error(at, "snapshots", NFS_NEEDS_XFS, hint);
        }
    }
}

/// The Red Hat family has no btrfs.
fn node_without_btrfs<'a>(cx: &PlanContext<'a>) -> Option<&'a str> {
    let lacks = |node: &_| cx.node_facts(node).known().is_some_and(|it| it.family == Family::RedHat);
    cx.spec.nodes.keys().find(|node| lacks(node)).map(NodeName::as_str)
}

/// An image keeps the file system that it has, unless the spec names another one.
pub(crate) fn stage(cx: &PlanContext<'_>, spec: &mut Cow<'_, Spec>) {
    let actual = |image: &ImageMount<'_>| {
        let is_impossible = || image.mount.filesystem == Btrfs && node_without_btrfs(cx).is_some();
        image.filesystem().or_else(|| is_impossible().then_some(Xfs)).filter(|it| *it != image.mount.filesystem)
    };
    let others = ImageMount::all_of(cx, spec).into_iter().filter_map(|it| Some((it.name.clone(), actual(&it)?)));
    for (name, filesystem) in others.collect::<Vec<_>>() {
        spec.to_mut().mounts.entry(name).and_modify(|mount| mount.filesystem = filesystem);
    }
}

pub(crate) fn obstacle(image: &ImageMount<'_>) -> Option<Blocked> {
    image.mount.image.filter(|_| image.mount.desired_filesystem() == Btrfs)?;
    let (because, hint) = if is_exported(image.cx.spec, image.mount) {
        (
            format!("it has btrfs, and {NFS_NEEDS_XFS}"),
            "give `nfs` a service of its own; or first apply `filesystem: xfs` without `nfs`",
        )
    } else {
        (format!("{} has no btrfs", node_without_btrfs(image.cx)?), "remove `filesystem` and `snapshots`")
    };
    Some(Blocked::new(Cause::Refused, because, hint))
}
