//! rgmanager, the cluster manager before Pacemaker: renders its `cluster.conf`, and controls its services.

pub(crate) mod export;
pub(crate) mod requests;
pub(crate) mod state;
pub(crate) mod status;

use crate::model::Status;
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::report::problems::ProblemList;
use crate::report::roles::OtherManager;
use state::Rgmanager;

pub(super) fn replace_steps(cx: &PlanContext<'_>, found: &mut Assessment) -> bool {
    Rgmanager::observed(cx).inspect(|seen| requests::assess(cx, seen, found)).is_some()
}

pub(super) struct RgmanagerStatus;

impl OtherManager for RgmanagerStatus {
    fn add_status(
        &self,
        cx: &PlanContext<'_>,
        status: &mut Status,
        degraded: &mut ProblemList,
        unknown: &mut ProblemList,
    ) -> bool {
        let Some(seen) = Rgmanager::observed(cx) else { return false };
        status.manager = Some(status::status(cx, &seen, degraded, unknown));
        status.notices.push(format!(
            "rgmanager is installed on {}, so `plan` and `apply` are blocked until the cluster is migrated",
            seen.node_names()
        ));
        true
    }
}
