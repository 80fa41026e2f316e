//! The section `witness`: a third computer on which bricklayer sets up the quorum device.

mod planner;
pub(crate) mod program;
mod state;

use crate::desired::roles::SpecRules;
use crate::desired::sections::transport::check_ssh;
use crate::desired::{Spec, Witness};
use crate::model::{Findings, SpecPath, Step};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::ClusterCheck;
use crate::report::roles::Problems;

pub(super) struct WitnessVotes;

impl SpecRules for WitnessVotes {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        let Some(witness) = &spec.witness else { return };
        if let Some(ssh) = &witness.ssh {
            check_ssh(ssh, &SpecPath::of(["witness", "ssh"]), findings);
        }
        let name = Witness::machine();
        if spec.nodes.contains_key(&name) || spec.absent.nodes.contains(&name) {
            let message = format!("the name `{name}` belongs to the computer in `witness`, which is not a node");
            let hint = "remove this entry from `nodes`, or give the node another name";
            findings.error(SpecPath::of(["nodes"]).at(name), "witness-is-node", message, hint);
        }
    }
}

impl ClusterCheck for WitnessVotes {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        planner::obstacle(cx).into_iter().collect()
    }
}

impl Planner for WitnessVotes {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }
}

impl Problems for WitnessVotes {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        state::problems(cx)
    }
}
