//! The key `image` of a mount: the service's files are in a file system in one large file on its volume.
//!
//! Only blocks then cross FUSE and the network, and not each operation on a file. `docs/images.md` describes it for
//! users, and `program/README.md` the part on the nodes.

mod obstacles;
mod packages;
mod planner;
pub mod program;
mod rules;
mod runbook;
pub(super) mod state;
mod status;
mod takeover;

use crate::desired::Spec;
use crate::desired::roles::{Packages, SpecRules};
use crate::model::{Chapter, Condition, Findings, NodeName, ServiceName, Status, Step};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::{ClusterCheck, ServiceRequirements};
use crate::report::problems::ProblemList;
use crate::report::roles::{Chapters, StatusPart};
use crate::tools::node::NodeFacts;

pub(super) struct Images;

impl SpecRules for Images {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl Packages for Images {
    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str> {
        packages::candidates(spec)
    }

    fn packages(&self, spec: &Spec, _: &NodeName, facts: &NodeFacts) -> Vec<&'static str> {
        packages::needed(spec, facts)
    }
}

impl Planner for Images {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }
}

impl ClusterCheck for Images {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        obstacles::all(cx)
    }
}

impl ServiceRequirements for Images {
    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        planner::requirements(cx, service)
    }
}

impl TakeoverCheck for Images {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        takeover::check(takeover, gaps);
    }
}

impl StatusPart for Images {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        status::add(cx, status, degraded);
    }
}

impl Chapters for Images {
    fn chapters(&self, spec: &Spec) -> Vec<Chapter> {
        runbook::chapters(spec)
    }
}
