//! Warns about file systems that only the user can repair. None of this blocks a step.

use super::planner::{Assessment, Planner};
use crate::model::SpecPath;
use crate::observed::dirsync::{self, MissingDirsync};
use crate::observed::{PlanContext, system_disks};

pub(super) struct FilesystemWarnings;

impl Planner for FilesystemWarnings {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for node in cx.spec.nodes.keys() {
            for (message, hint) in system_disks::problems(cx, node) {
                found.findings.warn(SpecPath::of(["nodes", node.as_str()]), "root-disk", message, hint);
            }
        }
        for MissingDirsync { volume, message, hint } in dirsync::missing(cx) {
            found.findings.warn(SpecPath::of(["volumes", volume.as_str(), "bricks"]), "no-dirsync", message, hint);
        }
    }
}
