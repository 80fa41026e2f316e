//! Who may mount a volume: the key `clients`, and the default that closes the new volumes of services.

pub(crate) mod options;
mod rules;
mod runbook;
mod status;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::desired::Spec;
use crate::desired::roles::SpecRules;
use crate::desired::roles::VolumeAccess;
use crate::model::{Chapter, Findings, VolumeName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::roles::AccessOptions;
use crate::report::roles::{Chapters, Notices};
use crate::tools::gluster::VolumeInfo;

impl SpecRules for VolumeAccess {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl TakeoverCheck for VolumeAccess {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        gaps.on_node.extend(status::refusals(takeover));
    }
}

impl Notices for VolumeAccess {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        status::open_volumes(cx)
    }
}

impl AccessOptions for VolumeAccess {
    fn desired(&self, cx: &PlanContext<'_>, name: &VolumeName, there: Option<&VolumeInfo>) -> BTreeMap<String, String> {
        options::desired(cx, name, there)
    }

    fn comes_first(&self, option: &str) -> bool {
        [options::CLIENTS, options::NAMES, options::ANY_PORT].contains(&option)
    }

    fn lockout(&self, new: &BTreeMap<String, String>, set: &BTreeMap<String, String>) -> Option<String> {
        options::lockout(new, set)
    }
}

impl Chapters for VolumeAccess {
    fn chapters(&self, spec: &Spec) -> Vec<Chapter> {
        runbook::chapter(spec).into_iter().collect()
    }
}
