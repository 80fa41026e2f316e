//! `volume verify` and the key `verify` of a volume: finds differences between replicas that GlusterFS has not marked.
//!
//! A comparison needs all bricks, so it always runs on the node of the first one, which also keeps the result. A repair
//! runs on the node whose replica stays.

pub(crate) mod planner;
pub(crate) mod program;
pub(crate) mod state;
mod status;

use crate::desired::roles::SpecRules;
use crate::desired::sections::verify::VerifySetting;
use crate::desired::{Spec, VolumeState};
use crate::model::{Findings, SpecPath, Status};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;
use crate::report::roles::StatusPart;

pub(super) struct Verifications;

impl SpecRules for Verifications {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for (name, volume) in spec.volumes.iter().filter(|(_, volume)| volume.state != VolumeState::Absent) {
            if matches!(volume.verify, Some(VerifySetting::Scheduled(_))) && volume.replica.is_none() {
                let message = format!("volume {name} has no replicas to compare");
                findings.error(SpecPath::of(["volumes"]).at(name).at("verify"), "verify", message, "remove `verify`");
            }
        }
    }
}

impl StatusPart for Verifications {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        status::add(cx, status, degraded);
    }
}
