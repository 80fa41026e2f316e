//! The part of `status` about local file systems: room for the daemons, and the durability of bricks.

use crate::model::{Observed, UnknownReason};
use crate::observed::{PlanContext, durability, system_disks};
use crate::report::problems::ProblemList;
use crate::tools::disks::filesystems;

pub(super) fn check(
    cx: &PlanContext<'_>,
    degraded: &mut ProblemList,
    unknown: &mut ProblemList,
    risks: &mut Vec<String>,
) {
    for node in cx.spec.nodes.keys().filter(|node| cx.answers(node)) {
        degraded.extend(system_disks::problems(cx, node).iter().map(|(message, hint)| format!("{message}: {hint}")));
        if let Observed::Unknown(why) = cx.query(node, &filesystems::query())
            && why != UnknownReason::NotAsked
        {
            unknown.push(format!("the state of a root disk is unknown: {why}"));
        } else if let Some(Observed::Unknown(why)) = durability::of_node(cx, node)
            && why != UnknownReason::NotAsked
        {
            unknown.push(format!("the file systems of the bricks are unknown: {why}"));
        }
    }
    for filesystem in durability::of_used_bricks(cx) {
        let problem = format!("{}: {}", filesystem.message, filesystem.hint);
        risks.extend(filesystem.is_writable.then(|| problem.clone()));
        degraded.push(problem);
    }
}
