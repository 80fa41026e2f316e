//! Plans the commands below `backup`.

use super::request::RequestPlanner;
use crate::desired::Spec;
use crate::features::backups;
use crate::model::{BackupRequest, BackupTask, Condition, Step};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;

use super::needs::{self, Need};

pub(super) struct UseBackup<'a>(pub(super) &'a BackupRequest);

impl RequestPlanner for UseBackup<'_> {
    fn is_self_contained(&self, cx: &PlanContext<'_>) -> bool {
        backups::request::is_self_contained(cx, self.0)
    }

    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        backups::request::assess(cx, self.0, found);
    }

    fn needs(&self, cx: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        let is_restore = matches!(self.0.task, BackupTask::Stage(_) | BackupTask::Swap | BackupTask::Cancel);
        if is_restore && !own.is_empty() { needs::pacemaker(cx.spec) } else { Vec::new() }
    }

    fn goal(&self, _: &Spec) -> Condition {
        backups::request::goal(self.0)
    }
}
