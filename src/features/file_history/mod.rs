//! The versions of a file in the snapshots and backups. `README.md` describes how the nodes find them.

pub(crate) mod program;
pub(crate) mod request;
pub(crate) mod timeline;

use crate::desired::sections::snapshots::ImageFilesystem;
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};

pub(super) struct FileHistories;

impl Planner for FileHistories {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let has_snapshots = cx.spec.mounts.values().any(|it| it.filesystem == ImageFilesystem::Btrfs);
        for node in cx.spec.nodes.keys().filter(|_| has_snapshots) {
            program::INSTALLATION.assess_files(cx, node, found);
        }
    }
}
