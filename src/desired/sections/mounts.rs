//! The section `mounts` of a spec.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{AbsPath, NodeName, VolumeName};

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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Mount {
    /// The name of the volume to mount.
    pub volume: VolumeName,
    /// The directory on which the volume is mounted. It is created if it does not exist.
    pub path: AbsPath,
    /// The mount options, one for each list item, as `mount -t glusterfs -o` accepts them (mount.glusterfs(8)).
    #[serde(default)]
    pub options: Vec<String>,
    /// The nodes that can mount the volume. The default is all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<BTreeSet<NodeName>>,
    /// Whether the volume is mounted. The default is `mounted`.
    #[serde(default)]
    pub state: MountState,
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
    /// Whether `node` can mount the volume.
    #[must_use]
    pub fn is_on(&self, node: &NodeName) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.contains(node))
    }
}
