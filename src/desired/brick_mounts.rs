//! The mounts of the bricks that have a `device`. Each device is mounted on the directory above its brick.

use std::collections::{BTreeMap, BTreeSet};

use super::{Brick, Filesystem, Spec};
use crate::model::{AbsPath, NodeName, VolumeName};
use crate::tools::disks::durability::DIRSYNC;
use crate::tools::{gluster, systemd};

pub(crate) struct BrickMount {
    pub(crate) volume: VolumeName,
    pub(crate) brick: Brick,
    pub(crate) device: AbsPath,
    pub(crate) filesystem: Filesystem,
    pub(crate) path: AbsPath,
}

impl BrickMount {
    /// `None` if the brick has no `device`.
    pub(crate) fn of(volume: &VolumeName, brick: &Brick) -> Option<Self> {
        Some(Self {
            device: brick.device.clone()?,
            volume: volume.clone(),
            brick: brick.clone(),
            filesystem: brick.filesystem.unwrap_or_default(),
            path: brick.path.parent().unwrap_or_else(|| brick.path.clone()),
        })
    }

    /// `source` is a name of the device.
    pub(crate) fn unit_text(&self, spec: &Spec, source: &str) -> String {
        let unit = systemd::MountUnit {
            owner: &format!("brick of volume {} in cluster {}", self.volume, spec.cluster),
            what: source,
            path: &self.path,
            fstype: self.filesystem.name(),
            options: &["noatime".to_owned(), DIRSYNC.to_owned()],
            before: &[gluster::UNIT],
            after: &[],
        };
        unit.text()
    }
}

/// One mount for each mount point of each node.
pub(crate) fn by_node(spec: &Spec) -> BTreeMap<NodeName, BTreeMap<AbsPath, BrickMount>> {
    let mut all: BTreeMap<NodeName, BTreeMap<AbsPath, BrickMount>> = BTreeMap::new();
    for (name, volume) in spec.present_volumes() {
        for mount in volume.bricks.iter().filter_map(|brick| BrickMount::of(name, brick)) {
            all.entry(mount.brick.node.clone()).or_default().entry(mount.path.clone()).or_insert(mount);
        }
    }
    all
}

/// The devices of a node, in the order in which the planner of bricks queries them.
pub(crate) fn devices(mounts: &BTreeMap<AbsPath, BrickMount>) -> BTreeSet<&AbsPath> {
    mounts.values().map(|mount| &mount.device).collect()
}
