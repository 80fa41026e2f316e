//! Who may mount a volume: the key `clients`, and its default, which admits only the nodes.

pub(crate) mod options;
pub(crate) mod rules;
mod runbook;
mod status;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::desired::roles::SpecRules;
use crate::desired::roles::VolumeAccess;
use crate::desired::{Spec, subjects};
use crate::model::{Chapter, Findings, VolumeName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::gluster::GlusterState;
use crate::observed::roles::TakeoverCheck;
use crate::plan::new_default::NewDefault;
use crate::plan::planner::Assessment;
use crate::plan::roles::AccessOptions;
use crate::report::roles::{Chapters, Notices};
use crate::tools::gluster::VolumeInfo;

/// Names the deployed volumes that the default closes. It runs after the switch of TLS, which waits for all other steps.
pub(super) fn announce_default(cx: &PlanContext<'_>, found: &mut Assessment) {
    let gluster = GlusterState::observed(cx);
    for (name, volume) in cx.spec.present_volumes() {
        if gluster.volume(name).is_some_and(|it| it.was_started && options::is_open_unasked(volume, &it.options)) {
            let default = NewDefault {
                subject: subjects::volume(name),
                key: "clients",
                change: format!("close volume {name}"),
                impact: options::LOCKOUT.to_owned(),
                keep: format!("write `clients: [\"*\"]` in volume {name}, or list its clients there"),
            };
            default.announce(cx, found);
        }
    }
}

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
