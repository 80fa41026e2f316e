//! The file systems that a node has mounted now, but would not mount after a boot.

use std::collections::BTreeMap;

use super::gluster::GlusterState;
use super::pacemaker::adopted_mounts;
use super::{PlanContext, systemd_units};
use crate::desired::MountState;
use crate::desired::brick_mounts::{self, BrickMount};
use crate::model::{AbsPath, NodeName};
use crate::tools::disks::{self, BlockDevice, DeviceContent};
use crate::tools::systemd::{self, Unit};
use crate::tools::{MARK, mount, node};

/// Why a boot would leave out a mount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MountGap {
    /// bricklayer's unit is disabled.
    Disabled,
    /// There is neither a unit nor a line in `/etc/fstab`.
    NoUnit,
    /// Somebody else has set up the mount, and may have another way to start it. bricklayer leaves it alone.
    Foreign,
}

pub(crate) struct TemporaryMount {
    pub(crate) node: NodeName,
    pub(crate) path: AbsPath,
    pub(crate) gap: MountGap,
}

/// The mounts of bricks and of volumes. Pacemaker starts those of services.
pub(crate) fn temporary(cx: &PlanContext<'_>) -> Vec<TemporaryMount> {
    let mut all = Vec::new();
    for (node, mounts) in &*cx.of_spec(brick_mounts::by_node) {
        let gaps = of_bricks(cx, node, mounts).into_iter();
        all.extend(gaps.map(|(mount, gap)| TemporaryMount { node: node.clone(), path: mount.path.clone(), gap }));
    }
    let adopted = adopted_mounts(cx);
    let mounts = cx.spec.mounts.iter().filter(|(_, mount)| mount.state == MountState::Mounted);
    for (_, mount) in mounts.filter(|(name, _)| !adopted.contains(name) && !cx.spec.is_managed(name)) {
        for node in mount.on(cx.spec) {
            let mounted = cx.query(node, &mount::gluster_mounts());
            if mounted.known().is_some_and(|mounted| mounted.contains_key(mount.path.as_str())) {
                let gap = gap(cx, node, &mount.path);
                all.extend(gap.map(|gap| TemporaryMount { node: node.clone(), path: mount.path.clone(), gap }));
            }
        }
    }
    all
}

/// Those of the `mounts` of `node` that are mounted only until it boots.
pub(crate) fn of_bricks<'m>(
    cx: &PlanContext<'_>,
    node: &NodeName,
    mounts: &'m BTreeMap<AbsPath, BrickMount>,
) -> Vec<(&'m BrickMount, MountGap)> {
    let gluster = GlusterState::observed(cx);
    let devices = cx.query(node, &disks::devices(brick_mounts::devices(mounts)));
    let of_brick = |mount: &'m BrickMount| {
        let gap = gap(cx, node, &mount.path)?;
        gluster.brick_dir(node, mount.brick.path.as_str()).filter(|dir| dir.mount == mount.path.as_str())?;
        let as_in_spec = BlockDevice {
            content: DeviceContent::Signature(mount.filesystem.name().to_owned()),
            mount: Some(mount.path.to_string()),
        };
        // A unit from the spec would put another disk below the brick.
        let is_other_disk = gap == MountGap::NoUnit && *devices.known()?.get(mount.device.as_str())? != as_in_spec;
        Some((mount, if is_other_disk { MountGap::Foreign } else { gap }))
    };
    mounts.values().filter_map(of_brick).collect()
}

/// `None` if `node` mounts `path` at boot, or if that is unknown.
pub(crate) fn gap(cx: &PlanContext<'_>, node: &NodeName, path: &AbsPath) -> Option<MountGap> {
    let (text, units) = (cx.query(node, &systemd::mount_unit(path)), systemd_units::of_node(cx, node));
    let (text, unit) = (text.known()?, units.known()?.get(&systemd::mount_unit_name(path))?);
    if let Some(text) = text {
        return (!unit.enabled).then(|| if text.starts_with(MARK) { MountGap::Disabled } else { MountGap::Foreign });
    }
    let table = cx.query(node, &node::text_of(mount::FSTAB));
    without_unit_file(unit, mount::mounts_at_boot(table.known()?.as_deref().unwrap_or_default(), path.as_str()))
}

fn without_unit_file(unit: &Unit, in_fstab: Option<bool>) -> Option<MountGap> {
    match in_fstab {
        Some(at_boot) => (!at_boot).then_some(MountGap::Foreign),
        // The file is in another folder. After a file was deleted, systemd shows the old state until it reloads.
        None if unit.enabled && !unit.needs_reload => None,
        None => Some(MountGap::NoUnit),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deleted_unit_is_missing_although_systemd_still_shows_it_as_enabled() {
        let enabled = Unit { loaded: true, enabled: true, ..Unit::default() };
        assert_eq!(without_unit_file(&enabled, None), None);
        let stale = Unit { needs_reload: true, ..enabled };
        assert_eq!(without_unit_file(&stale, None), Some(MountGap::NoUnit));
        assert_eq!(without_unit_file(&stale, Some(true)), None, "only /etc/fstab has changed");
    }
}
