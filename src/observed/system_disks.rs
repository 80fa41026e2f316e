//! The file systems on which the daemons of a node can no longer store their state and their logs, or soon cannot.

use super::PlanContext;
use crate::model::{Next, NodeName, human_size};
use crate::tools::disks::filesystems::{self, SystemDisk};

/// The daemons need the same room on every disk. Only a small one, such as `/var/log` in memory, needs just a tenth.
const MIN_FREE_KIB: u64 = 256 * 1024;
const MIN_FREE_INODES: u64 = 1000;

/// A message and a hint for each such file system of `node`.
pub(crate) fn problems(cx: &PlanContext<'_>, node: &NodeName) -> Vec<(String, String)> {
    let seen = cx.query(node, &filesystems::query());
    seen.known().into_iter().flatten().filter_map(|disk| problem(cx, node, disk)).collect()
}

pub(crate) fn read_only_message(node: &NodeName, disk: &SystemDisk) -> Option<String> {
    disk.is_read_only.then(|| format!("the file system {} on {node} is read-only", disk.mount))
}

fn problem(cx: &PlanContext<'_>, node: &NodeName, disk: &SystemDisk) -> Option<(String, String)> {
    if let Some(message) = read_only_message(node, disk) {
        return Some((message, format!("look for disk errors with `dmesg`, repair it, and reboot {node}")));
    }
    let mount = &disk.mount;
    let (free, unit) = if disk.free_kib < MIN_FREE_KIB.min(disk.size_kib / 10) {
        (human_size(disk.free_kib * 1024), "-h")
    } else {
        (format!("{} inodes", disk.free_inodes.filter(|free| *free < MIN_FREE_INODES)?), "--inodes")
    };
    let is_full = disk.free_kib == 0 || disk.free_inodes == Some(0);
    let state = if is_full { "full" } else { "nearly full" };
    let mut hint = format!("grow it, or find files to delete with `du {unit} -xd 3 {mount}`");
    if is_full && cx.spec.has_manager() {
        let reboot = cx.suggest(Next::Reboot(node));
        hint =
            format!("{hint}; then run {reboot}, because Pacemaker stops saving its configuration after a failed write");
    }
    Some((format!("the file system {mount} on {node} is {state} ({free} free)"), hint))
}
