//! The systemd unit that mounts a volume on a node.

use super::{Mount, Spec};
use crate::model::MountName;
use crate::tools::gluster;
use crate::tools::systemd::MountUnit;

/// The owner marker in the first line of a mount unit, by which bricklayer recognises its own units.
pub(crate) fn owner(name: &MountName, spec: &Spec) -> String {
    format!("mount {name} of cluster {}", spec.cluster)
}

pub(crate) fn text(name: &MountName, mount: &Mount, spec: &Spec) -> String {
    let options: Vec<String> = mount.options.iter().cloned().chain(std::iter::once("_netdev".to_owned())).collect();
    MountUnit {
        owner: &owner(name, spec),
        what: &format!("localhost:/{}", mount.volume),
        path: &mount.path,
        fstype: "glusterfs",
        options: &options,
        before: &[],
        after: &[gluster::UNIT],
    }
    .text()
}
