//! Who may mount a volume: the key `clients`, and the default that closes the new volumes of services.

pub(crate) mod client;
pub(crate) mod options;
mod rules;
mod status;
#[cfg(test)]
mod tests;

use super::feature::Feature;
use crate::desired::Spec;
use crate::model::Findings;
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};

pub(super) struct VolumeAccess;

impl Feature for VolumeAccess {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }

    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        gaps.on_node.extend(status::refusals(takeover));
    }

    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        status::open_volumes(cx)
    }
}
