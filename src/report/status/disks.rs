//! The part of `status` about local file systems: room for the daemons, and the mount options of bricks.

use crate::model::{Observed, Status, UnknownReason};
use crate::observed::{PlanContext, dirsync, system_disks};
use crate::tools::disks::filesystems;

pub(super) fn check(cx: &PlanContext<'_>, status: &mut Status, degraded: &mut Vec<String>, unknown: &mut Vec<String>) {
    for node in cx.spec.nodes.keys().filter(|node| cx.answers(node)) {
        degraded.extend(system_disks::problems(cx, node).iter().map(|(message, hint)| format!("{message}: {hint}")));
        if let Observed::Unknown(why) = cx.query(node, &filesystems::query())
            && why != UnknownReason::NotAsked
        {
            unknown.push(format!("the state of a root disk is unknown: {why}"));
        }
    }
    status.notices.extend(dirsync::missing(cx).iter().map(|it| format!("{}: {}", it.message, it.hint)));
}
