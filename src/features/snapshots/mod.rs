//! The snapshots of an image with btrfs. The [agent](../../../crates/agent/src/snapshots/README.md) takes them, and
//! `docs/snapshots.md` describes them for users.

pub(super) mod choice;
pub(crate) mod program;
pub(crate) mod request;
mod status;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::model::{Findings, Status};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;
use crate::report::roles::StatusPart;

pub(crate) use status::undo_hint;

pub(super) struct Snapshots;

impl SpecRules for Snapshots {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        choice::check(spec, findings);
    }
}

impl StatusPart for Snapshots {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        status::add(cx, status, degraded);
    }
}
