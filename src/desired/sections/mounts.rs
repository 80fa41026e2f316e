//! The section `mounts` of a spec.

use std::borrow::Cow;
use std::collections::BTreeSet;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::images::{Image, ImageChoice};
use super::snapshots::ImageFilesystem;
use crate::model::{AbsPath, NodeName, VolumeName};
use crate::tools::mount::below_image;

/// The resource agent that reports whether a node has a mount in `needsMounts`.
pub(crate) const MOUNT_MONITOR_FILE: &str = "/usr/lib/ocf/resource.d/bricklayer/mounted";

/// An entry of `mounts`. `MountKeys` describes its keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "MountKeys", into = "MountKeys")]
pub struct Mount {
    pub volume: VolumeName,
    pub path: AbsPath,
    pub options: Vec<String>,
    pub nodes: Option<BTreeSet<NodeName>>,
    pub state: MountState,
    pub image: Option<Image>,
    /// Whether the spec has `image: false`.
    pub(crate) refuses_image: bool,
    /// Whether the files are still on the other side than `image` says.
    pub(crate) awaits_move: bool,
    /// The file system that its image has, or else will get.
    pub(crate) filesystem: ImageFilesystem,
}

/// A mount of a volume. If a service lists the mount, Pacemaker mounts it, and only on the node on which the service
/// runs. Otherwise, systemd mounts it on all its nodes at every boot.
///
/// ```yaml
/// mounts:
///   gldata00:
///     volume: data00
///     path: /gldata00
///     options: [log-level=WARNING, log-file=/var/log/gluster.log]
///     nodes: [node01, node02]
/// ```
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Mount")]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct MountKeys {
    /// The name of the volume to mount.
    volume: VolumeName,
    /// The directory on which the volume is mounted. It is created if it does not exist.
    path: AbsPath,
    /// The mount options, one for each list item, as `mount -t glusterfs -o` accepts them (mount.glusterfs(8)).
    #[serde(default)]
    options: Vec<String>,
    /// The nodes that can mount the volume. The default is all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    nodes: Option<BTreeSet<NodeName>>,
    /// Whether the volume is mounted. The default is `mounted`.
    #[serde(default)]
    state: MountState,
    /// Keeps the files in an image on the volume, which makes small files and loads much faster. With three or more
    /// replicas, the mount of a service needs this key. `false` accepts that a heal can bring back the old name of a
    /// renamed file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    image: Option<ImageChoice>,
}

impl From<MountKeys> for Mount {
    fn from(MountKeys { volume, path, options, nodes, state, image }: MountKeys) -> Self {
        let refuses_image = image.is_some_and(|choice| choice.0.is_none());
        Self { nodes, state, image: image.and_then(|it| it.0), refuses_image, ..Self::new(volume, path, options) }
    }
}

impl From<Mount> for MountKeys {
    fn from(Mount { volume, path, options, nodes, state, image, refuses_image, .. }: Mount) -> Self {
        let image = (image.is_some() || refuses_image).then_some(ImageChoice(image));
        Self { volume, path, options, nodes, state, image }
    }
}

impl JsonSchema for Mount {
    fn schema_name() -> Cow<'static, str> {
        MountKeys::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        MountKeys::json_schema(generator)
    }
}

/// Whether a volume is mounted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum MountState {
    /// The volume is mounted, also after a reboot.
    #[default]
    Mounted,
    /// The volume is not mounted, and its systemd mount unit is removed.
    Absent,
}

impl Mount {
    /// A mount of the volume itself, on all nodes.
    #[must_use]
    pub fn new(volume: VolumeName, path: AbsPath, options: Vec<String>) -> Self {
        Self {
            volume,
            path,
            options,
            nodes: None,
            state: MountState::Mounted,
            image: None,
            refuses_image: false,
            awaits_move: false,
            filesystem: ImageFilesystem::Xfs,
        }
    }

    /// Whether the files are in an image now.
    #[must_use]
    pub fn uses_image(&self) -> bool {
        self.image.is_some() != self.awaits_move
    }

    /// Whether the files are in an image with btrfs now.
    #[must_use]
    pub fn has_snapshots(&self) -> bool {
        self.uses_image() && self.filesystem == ImageFilesystem::Btrfs
    }

    pub(crate) fn desired_filesystem(&self) -> ImageFilesystem {
        self.image.and_then(Image::chosen_filesystem).unwrap_or(self.filesystem)
    }

    /// Where the volume itself is mounted.
    #[must_use]
    pub fn volume_path(&self) -> AbsPath {
        if self.uses_image() { below_image(&self.volume) } else { self.path.clone() }
    }

    /// The path in a brick that shows the file or folder `below` this mount. Of an image, it has only the outline.
    #[must_use]
    pub fn on_brick(&self, brick: &AbsPath, below: &str) -> String {
        format!("{brick}/{}{below}", if self.uses_image() { ".bricklayer-image/outline/" } else { "" })
    }

    /// Whether `node` can mount the volume.
    #[must_use]
    pub fn is_on(&self, node: &NodeName) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.contains(node))
    }
}
