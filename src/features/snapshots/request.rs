//! Plans the commands below `snapshot`. Each is one step.

use super::program::{self, SnapshotReport};
use crate::desired::Spec;
use crate::desired::sections::snapshots::ImageFilesystem;
use crate::features::images::state::ImageMount;
use crate::model::{
    Blocked, Condition, MountName, NodeName, Observed, Place, Sentence, SnapshotRequest, SnapshotTask, Step, Subject,
    SubjectKind, SubjectState, Verb,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::holds;
use crate::plan::planner::Assessment;
use crate::plan::requests::needs::Need;
use crate::plan::requests::request::{RequestPlanner, unknown};
use crate::tools::pacemaker::{Hold, HoldReason};

pub(crate) struct UseSnapshots<'a>(pub(crate) &'a SnapshotRequest);

impl UseSnapshots<'_> {
    fn subject(&self) -> Subject {
        Subject::new(SubjectKind::Mount, &self.0.mount)
    }
}

impl RequestPlanner for UseSnapshots<'_> {
    fn is_self_contained(&self, _: &PlanContext<'_>) -> bool {
        true
    }

    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let SnapshotRequest { mount, task } = self.0;
        let (verb, summary) = match task {
            SnapshotTask::Take => (Verb::Copy, format!("take a snapshot of {mount}")),
            SnapshotTask::Remove(name) => (Verb::Delete, format!("remove snapshot {name} of {mount}")),
            SnapshotTask::Release => (Verb::Release, format!("release the held snapshots of {mount}")),
            SnapshotTask::RollBack(name) => (Verb::Return, format!("roll {mount} back to snapshot {name}")),
        };
        if cx.intent.ran.contains(&self.subject().step_id(verb)) {
            return found.met(self.goal(cx.spec));
        }
        found.add_step(match node_for(cx, mount) {
            Some(node) => {
                let command = program::run(&cx.spec.mounts[mount].volume, task);
                Step::run(&self.subject(), verb, Sentence::new(summary).on(node), Place::On(node.clone()), command)
            }
            None => unknown(cx, "no node with a current replica answers").step(&self.subject(), verb, summary),
        });
    }

    fn needs(&self, _: &PlanContext<'_>, _: &[&Step]) -> Vec<Need> {
        Vec::new()
    }

    fn goal(&self, _: &Spec) -> Condition {
        self.subject().is(SubjectState::Finished)
    }
}

/// The node that has the image mounted, or else one that can mount it.
pub(crate) fn node_for<'a>(cx: &'a PlanContext<'a>, mount: &MountName) -> Option<&'a NodeName> {
    let image = ImageMount::all(cx).into_iter().find(|it| it.name == mount)?;
    image.holder().or_else(|| image.newest_replica())
}

/// The snapshots of a mount, or why they are unknown.
pub(crate) fn list(cx: &PlanContext<'_>, mount: &MountName) -> Result<SnapshotReport, String> {
    let node = node_for(cx, mount).ok_or("no node with its image answers")?;
    match cx.query(node, &program::list(&cx.spec.mounts[mount].volume)) {
        Observed::Known(report) => Ok((*report).clone()),
        Observed::Pending(condition) => Err(format!("not yet: {condition}")),
        Observed::Unknown(why) => Err(why.to_string()),
    }
}

/// Whether the image of a mount is known to have XFS.
pub(crate) fn lacks_snapshots(cx: &PlanContext<'_>, mount: &MountName) -> bool {
    let image = ImageMount::all(cx).into_iter().find(|it| it.name == mount);
    image.is_none_or(|it| it.filesystem() == Some(ImageFilesystem::Xfs))
}

/// The files of the service, and their latest snapshots, can be incomplete while a restore holds it.
pub(crate) fn unfinished_restore(cx: &PlanContext<'_>, service: &str) -> Option<Blocked> {
    let seen = PacemakerState::observed(cx);
    Hold::find(&seen.known()?.cib, service, HoldReason::Restore).map(|hold| holds::explain(cx, service, hold))
}
