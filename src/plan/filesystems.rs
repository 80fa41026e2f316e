//! Warns about file systems that only the user can repair. None of this blocks a step.

use super::planner::{Assessment, Planner};
use crate::model::SpecPath;
use crate::observed::{PlanContext, durability, system_disks};

pub(super) struct FilesystemWarnings;

impl Planner for FilesystemWarnings {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        // `status` needs the answers to these queries.
        durability::of_used_bricks(cx);
        for node in cx.spec.nodes.keys() {
            for (message, hint) in system_disks::problems(cx, node) {
                found.findings.warn(SpecPath::of(["nodes", node.as_str()]), "root-disk", message, hint);
            }
        }
    }
}
