//! The file systems of bricks on which a power cut can undo a synced rename, and how each gets the missing option.

use std::collections::BTreeMap;

use super::PlanContext;
use super::gluster::GlusterState;
use crate::desired::Brick;
use crate::desired::brick_mounts::BrickMount;
use crate::model::{AbsPath, Next, NodeName, VolumeName};
use crate::tools::disks::BrickDir;
use crate::tools::disks::filesystems::{self, DIRSYNC};
use crate::tools::{MARK, mount, node, systemd};

pub(crate) struct MissingDirsync<'a> {
    /// The first volume with a brick on the file system.
    pub(crate) volume: &'a VolumeName,
    pub(crate) message: String,
    pub(crate) hint: String,
}

/// One entry for each file system.
pub(crate) fn missing<'a>(cx: &PlanContext<'a>) -> Vec<MissingDirsync<'a>> {
    let (gluster, query) = (GlusterState::observed(cx), filesystems::query());
    let mut all = BTreeMap::new();
    for (name, volume) in cx.spec.present_volumes() {
        for brick in &volume.bricks {
            let node = &brick.node;
            let Some(dir) = gluster.brick_dir(node, brick.path.as_str()) else { continue };
            let managed = BrickMount::of(name, brick);
            let is_mounted = match &managed {
                Some(mount) => mount.path.as_str() == dir.mount,
                None => !dir.on_root || volume.allow_root_partition,
            };
            if is_mounted && cx.query(node, &query).known().is_some_and(|it| !it.dirsync.contains(&dir.mount)) {
                all.entry((node, dir.mount.clone())).or_insert_with(|| MissingDirsync {
                    volume: name,
                    message: format!(
                        "{} on {node} is mounted without `{DIRSYNC}`, so a power cut can undo a synced rename",
                        dir.mount
                    ),
                    hint: hint(cx, brick, dir, managed.as_ref()),
                });
            }
        }
    }
    all.into_values().collect()
}

/// The new text of bricklayer's unit, if that lacks the option.
pub(crate) fn updated_unit(cx: &PlanContext<'_>, mount: &BrickMount) -> Option<String> {
    let unit = cx.query(&mount.brick.node, &systemd::mount_unit(&mount.path));
    filesystems::add_dirsync(unit.known()?.as_ref().filter(|text| text.starts_with(MARK))?)
}

fn hint(cx: &PlanContext<'_>, Brick { node, .. }: &Brick, dir: &BrickDir, managed: Option<&BrickMount>) -> String {
    let change = if managed.is_some_and(|mount| updated_unit(cx, mount).is_some()) {
        Some(format!("run {}", cx.suggest(Next::Apply)))
    } else if let (false, Ok(path)) = (dir.on_root, AbsPath::new(&dir.mount)) {
        place_to_edit(cx, node, &path).map(|place| format!("add `{DIRSYNC}` to {place}"))
    } else {
        Some(format!("add `rootflags={DIRSYNC}` to the kernel's command line"))
    };
    let reboot = match dir.volume_id {
        Some(_) => format!("run {}", cx.suggest(Next::Reboot(node))),
        None => format!("reboot {node}"),
    };
    change.map_or_else(|| format!("{reboot} to activate the option"), |change| format!("{change}, then {reboot}"))
}

/// `None` if the next boot already mounts `path` with the option.
fn place_to_edit(cx: &PlanContext<'_>, node: &NodeName, path: &AbsPath) -> Option<String> {
    let (unit, table) = (cx.query(node, &systemd::mount_unit(path)), cx.query(node, &node::text_of(mount::FSTAB)));
    if let Some(Some(unit)) = unit.known() {
        return (!filesystems::unit_has_dirsync(unit))
            .then(|| format!("`Options=` in {}", systemd::mount_unit_file(path)));
    }
    match table.known().and_then(|table| filesystems::fstab_has_dirsync(table.as_ref()?, path.as_str())) {
        Some(true) => None,
        Some(false) => Some(format!("its options in {}", mount::FSTAB)),
        None => Some("the options with which it is mounted at boot".to_owned()),
    }
}
