//! Plans `file restore` from a snapshot. From a backup, it is a job of that backup.

use super::program;
use crate::desired::Spec;
use crate::model::{
    Condition, Observed, Place, PutBackRequest, Sentence, Step, Subject, SubjectKind, SubjectState, Verb,
};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::plan::requests::needs::Need;
use crate::plan::requests::request::{RequestPlanner, unknown};

pub(crate) struct PutFileBack<'a>(pub(crate) &'a PutBackRequest);

impl PutFileBack<'_> {
    fn subject(&self) -> Subject {
        Subject::new(SubjectKind::Mount, &self.0.mount)
    }
}

impl RequestPlanner for PutFileBack<'_> {
    fn is_self_contained(&self, _: &PlanContext<'_>) -> bool {
        true
    }

    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let PutBackRequest { node, mount, snapshot, path, .. } = self.0;
        let (mount, subject) = (&cx.spec.mounts[mount], self.subject());
        let summary = format!("put back `{}/{path}` from snapshot {snapshot}", mount.path);
        let because = match cx.query(node, &program::result(self.0)) {
            Observed::Known(placed) if placed.is_some() => return found.met(self.goal(cx.spec)),
            Observed::Known(_) => {
                let (summary, command) = (Sentence::new(summary).on(node), program::put_back(mount, self.0));
                return found.add_step(Step::run(&subject, Verb::Copy, summary, Place::On(node.clone()), command));
            }
            Observed::Pending(condition) => format!("not yet: {condition}"),
            Observed::Unknown(why) => why.to_string(),
        };
        found.add_step(unknown(cx, because).step(&subject, Verb::Copy, summary));
    }

    fn needs(&self, _: &PlanContext<'_>, _: &[&Step]) -> Vec<Need> {
        Vec::new()
    }

    fn goal(&self, _: &Spec) -> Condition {
        self.subject().is(SubjectState::Finished)
    }
}
