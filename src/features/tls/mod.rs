//! The key `tls`: certificates for the nodes, and encryption for GlusterFS and databases.
//!
//! Each node has the key of the cluster's authority, as it has the Corosync key, and signs its own certificates. So no
//! key of a node travels, and any computer with the spec can renew them.

mod authorities;
pub(crate) mod certificates;
pub(crate) mod clients;
pub(crate) mod database;
pub(crate) mod default;
mod obstacles;
pub(crate) mod program;
pub(crate) mod report;
mod rules;
mod runbook;
mod setup;
pub(crate) mod state;
mod status;
pub(crate) mod steps;
pub(crate) mod switch;

use crate::desired::Spec;
use crate::desired::roles::{Packages, SpecRules};
use crate::model::{Chapter, Findings, NodeName, Status, Step};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::ClusterCheck;
use crate::report::problems::ProblemList;
use crate::report::roles::{Chapters, StatusPart};
use crate::tools::node::NodeFacts;
use crate::tools::node::helpers::OPENSSL;

pub(super) struct Encryption;

impl SpecRules for Encryption {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl Packages for Encryption {
    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str> {
        OPENSSL.candidates().filter(|_| spec.has_tls()).collect()
    }

    fn packages(&self, spec: &Spec, _: &NodeName, facts: &NodeFacts) -> Vec<&'static str> {
        OPENSSL.package(facts).filter(|_| spec.has_tls()).into_iter().collect()
    }
}

impl ClusterCheck for Encryption {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        obstacles::before_first_change(cx).into_iter().chain(obstacles::unfit_key(cx)).collect()
    }
}

impl Planner for Encryption {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        setup::assess(cx, found);
    }
}

impl TakeoverCheck for Encryption {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        status::check_takeover(takeover, gaps);
    }
}

impl StatusPart for Encryption {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        status::add(cx, status, degraded);
    }
}

impl Chapters for Encryption {
    fn chapters(&self, spec: &Spec) -> Vec<Chapter> {
        runbook::chapter(spec).into_iter().collect()
    }
}
