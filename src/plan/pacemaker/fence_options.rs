//! Checks the options of fence devices against the metadata of the installed agents. `validate` knows only the agents
//! of certain releases.

use crate::desired::{check_fence_options, fence_ids};
use crate::model::{NodeName, Observed};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker::{self, ObjectChange};

/// Checks the options of new or changed fence devices against the agent metadata on `node`.
pub(super) fn check_options(cx: &PlanContext<'_>, node: &NodeName, changes: &[ObjectChange], found: &mut Assessment) {
    for (name, device) in &cx.spec.fence_devices {
        let is_new = |id: &str| changes.iter().any(|change| change.object == id);
        if !fence_ids::resource_ids(name, device).iter().any(|id| is_new(id)) {
            continue;
        }
        // An agent that is not installed yet is checked once it is.
        if let Observed::Known(metadata) = cx.query(node, &pacemaker::metadata(device.agent.as_str())) {
            check_fence_options(name, device, &metadata, &mut found.findings);
        }
    }
}
