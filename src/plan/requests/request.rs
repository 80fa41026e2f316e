//! The trait that each request implements.

use super::needs::{self, Need};
use crate::desired::{Spec, conditions};
use crate::model::{Blocked, Cause, Condition, Next, Step};
use crate::observed::PlanContext;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::Assessment;

#[allow(unused_variables, reason = "the names document the arguments")]
pub(crate) trait RequestPlanner {
    /// The blocked step if the spec alone shows that the request is impossible. No node is queried then.
    fn refusal(&self, spec: &Spec) -> Option<Step> {
        None
    }

    /// Whether `on_nodes` is all that it needs now. No planner runs then, which saves nearly all queries.
    fn is_self_contained(&self, cx: &PlanContext<'_>) -> bool {
        false
    }

    /// Adds its changes of Pacemaker. It is called only while Pacemaker runs.
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {}

    /// Adds its other steps, after all planners.
    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {}

    /// The steps of the planners that it needs in addition to its `own`. The others are left for `apply`.
    fn needs(&self, cx: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        needs::pacemaker(cx.spec)
    }

    /// The condition that must be met when no step is left. An empty plan alone is no proof of success.
    fn goal(&self, spec: &Spec) -> Condition {
        conditions::pacemaker_answers(spec)
    }
}

/// A reason to block a request because some state could not be observed.
pub(crate) fn unknown(cx: &PlanContext<'_>, because: impl Into<String>) -> Blocked {
    let hint = format!("run {} to see what does not answer, then try again", cx.suggest(Next::Status));
    Blocked::new(Cause::Unknown, because, hint)
}
