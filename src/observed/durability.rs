//! The file systems of bricks on which a power cut can undo a synced change, and how to repair each.

use std::collections::{BTreeMap, BTreeSet};

use super::PlanContext;
use super::gluster::GlusterState;
use crate::desired::brick_mounts::BrickMount;
use crate::desired::{Brick, Spec, Volume};
use crate::model::{AbsPath, Next, NodeName, Observed, Query, VolumeName};
use crate::tools::disks::durability::{self, BrickFilesystem, DIRSYNC, DurabilityFlaw};
use crate::tools::{MARK, mount, node, systemd};

pub(crate) struct UnsafeFilesystem<'a> {
    pub(crate) node: &'a NodeName,
    pub(crate) message: String,
    pub(crate) hint: String,
    pub(crate) is_writable: bool,
}

/// A brick of the spec, with the file system that it is on or will be on.
pub(crate) struct BrickPlace<'a> {
    cx: &'a PlanContext<'a>,
    name: &'a VolumeName,
    brick: &'a Brick,
    filesystem: BrickFilesystem,
}

fn bricks(volume: &Volume) -> impl Iterator<Item = &Brick> {
    volume.bricks.iter().chain(volume.incoming_bricks())
}

fn queries(spec: &Spec) -> BTreeMap<NodeName, Query<BTreeMap<String, BrickFilesystem>>> {
    let mut paths: BTreeMap<&NodeName, BTreeSet<&AbsPath>> = BTreeMap::new();
    for brick in spec.present_volumes().flat_map(|(_, volume)| bricks(volume)) {
        paths.entry(&brick.node).or_default().insert(&brick.path);
    }
    paths.into_iter().map(|(node, paths)| (node.clone(), durability::query(paths))).collect()
}

/// The file systems of the bricks of `node`, by path. `None` if it has no brick.
pub(crate) fn of_node(cx: &PlanContext<'_>, node: &NodeName) -> Option<Observed<BTreeMap<String, BrickFilesystem>>> {
    Some(cx.query(node, cx.of_spec(queries).get(node)?))
}

/// The unsafe file systems that have a brick in use.
pub(crate) fn of_used_bricks<'a>(cx: &'a PlanContext<'a>) -> Vec<UnsafeFilesystem<'a>> {
    each_once(cx, |place| place.filesystem.is_used)
}

/// The unsafe file systems on which a brick would be created.
pub(crate) fn of_new_bricks<'a>(cx: &'a PlanContext<'a>) -> Vec<UnsafeFilesystem<'a>> {
    let gluster = GlusterState::observed(cx);
    if matches!(gluster.volumes, Observed::Unknown(_)) {
        return Vec::new();
    }
    each_once(cx, |BrickPlace { name, brick, filesystem, .. }| {
        !filesystem.is_used && (cx.is_replaced(&brick.node) || !gluster.has_brick(name, brick))
    })
}

fn each_once<'a>(cx: &'a PlanContext<'a>, counts: impl Fn(&BrickPlace<'_>) -> bool) -> Vec<UnsafeFilesystem<'a>> {
    let mut all = BTreeMap::new();
    for (name, volume) in cx.spec.present_volumes() {
        let places = bricks(volume).filter_map(|brick| BrickPlace::observed(cx, name, brick));
        for place in places.filter(|it| it.filesystem.flaw.is_some() && counts(it)) {
            if let Some(problem) = place.problem() {
                all.entry((problem.node, place.filesystem.mount)).or_insert(problem);
            }
        }
    }
    all.into_values().collect()
}

/// The new text of bricklayer's unit, if that lacks the option.
pub(crate) fn updated_unit(cx: &PlanContext<'_>, mount: &BrickMount) -> Option<String> {
    let unit = cx.query(&mount.brick.node, &systemd::mount_unit(&mount.path));
    durability::add_dirsync(unit.known()?.as_ref().filter(|text| text.starts_with(MARK))?)
}

impl<'a> BrickPlace<'a> {
    /// `None` while the file system is unknown or not mounted.
    pub(crate) fn observed(cx: &'a PlanContext<'a>, name: &'a VolumeName, brick: &'a Brick) -> Option<Self> {
        let filesystem = of_node(cx, &brick.node)?.known()?.get(brick.path.as_str())?.clone();
        let is_mounted = match brick.device {
            Some(_) => brick.path.parent().is_some_and(|above| above.as_str() == filesystem.mount),
            None => filesystem.mount != "/" || filesystem.is_used || cx.spec.volumes[name].allow_root_partition,
        };
        is_mounted.then_some(Self { cx, name, brick, filesystem })
    }

    pub(crate) fn needs_flag(&self) -> bool {
        self.filesystem.needs_flag()
    }

    /// `None` if the brick is safe, or will be once it is created.
    pub(crate) fn problem(&self) -> Option<UnsafeFilesystem<'a>> {
        let (BrickFilesystem { mount, kind, flaw, .. }, node) = (&self.filesystem, &self.brick.node);
        let (problem, hint) = match flaw.filter(|_| !self.needs_flag())? {
            DurabilityFlaw::Kind => (
                format!("is {kind}, and a brick keeps synced changes through a power cut only on XFS or ext4"),
                self.other_filesystem(),
            ),
            DurabilityFlaw::ReadOnly => (
                "is read-only".to_owned(),
                format!("look for disk errors with `journalctl -k` on {node}, and mount it `rw`"),
            ),
            DurabilityFlaw::NoBarrier => (
                "is mounted with `nobarrier`, so a power cut can undo a synced write".to_owned(),
                format!(
                    "run `mount -o remount,barrier {mount}` on {node}, and remove that option from {}",
                    mount::FSTAB
                ),
            ),
            DurabilityFlaw::NoDirsync => {
                (format!("is mounted without `{DIRSYNC}`, so a power cut can undo a synced rename"), self.add_dirsync())
            }
        };
        let is_writable = !matches!(flaw, Some(DurabilityFlaw::ReadOnly));
        Some(UnsafeFilesystem { node, message: format!("{mount} on {node} {problem}"), hint, is_writable })
    }

    fn other_filesystem(&self) -> String {
        let BrickFilesystem { source, kind, is_used, .. } = &self.filesystem;
        let action = if *is_used { "move the brick (docs/nodes.md) to" } else { "use" };
        match source.split(['/', '[']).next().filter(|_| kind == "zfs") {
            Some(pool) => format!(
                "run `zfs create -V 100G {pool}/bricklayer` on {}, with the size that you need, and {action} the blank \
                 disk /dev/zvol/{pool}/bricklayer",
                self.brick.node
            ),
            None => format!("{action} a blank disk, or a folder on XFS or ext4"),
        }
    }

    fn add_dirsync(&self) -> String {
        let (Self { cx, brick, .. }, BrickFilesystem { mount, source, .. }) = (self, &self.filesystem);
        let node = &brick.node;
        let is_used_here = |it: &BrickFilesystem| it.is_used && it.mount == *mount;
        let is_busy =
            of_node(cx, node).is_some_and(|all| all.known().is_some_and(|all| all.values().any(is_used_here)));
        let reboot = if is_busy { format!("run {}", cx.suggest(Next::Reboot(node))) } else { format!("reboot {node}") };
        if BrickMount::of(self.name, brick).is_some_and(|it| is_busy && updated_unit(cx, &it).is_some()) {
            return format!("run {}, then {reboot}", cx.suggest(Next::Apply));
        }
        if mount == "/" {
            return format!("add `rootflags={DIRSYNC}` to the kernel's command line, then {reboot}");
        }
        // A bind mount has the options of the mount that it shows.
        let path = AbsPath::new(mount).ok().filter(|_| !source.contains('['));
        let Some((edit, path)) = path.and_then(|path| Some((boot_edit(cx, node, &path)?, path))) else {
            let device = source.split('[').next().unwrap_or(source);
            return format!("mount {device} with `{DIRSYNC}` at boot, in {}, then {reboot}", mount::FSTAB);
        };
        match (edit, is_busy) {
            (BootEdit::Done, true) => format!("{reboot} to activate the option"),
            (BootEdit::Run(edit), true) => format!("run `{edit}` on {node}, then {reboot}"),
            (edit, false) => {
                let edit = if let BootEdit::Run(edit) = edit { edit + " && " } else { String::new() };
                let has_unit = matches!(cx.query(node, &systemd::mount_unit(&path)).known(), Some(Some(_)));
                let again = if has_unit { "systemctl start" } else { "mount" };
                format!("run `{edit}systemctl daemon-reload && umount {mount} && {again} {mount}` on {node}")
            }
        }
    }
}

/// What is left to do until the next boot mounts a file system with the option.
enum BootEdit {
    Done,
    Run(String),
}

/// `None` if neither a unit nor `/etc/fstab` mounts `path`.
fn boot_edit(cx: &PlanContext<'_>, node: &NodeName, path: &AbsPath) -> Option<BootEdit> {
    let (unit, table) = (cx.query(node, &systemd::mount_unit(path)), cx.query(node, &node::text_of(mount::FSTAB)));
    let (has_option, command) = match unit.known() {
        Some(Some(unit)) => {
            (durability::unit_has_dirsync(unit), durability::edit_unit(&systemd::mount_unit_file(path), unit))
        }
        _ => (durability::fstab_has_dirsync(table.known()?.as_ref()?, path.as_str())?, durability::edit_fstab(path)),
    };
    Some(if has_option { BootEdit::Done } else { BootEdit::Run(command) })
}
