//! Rebalances the layout of directories (fix-layout) after a volume has grown by whole sets.
//!
//! Before that, a client lists a directory only if it is also on the set that its name belongs to: `ls` showed three of
//! eight directories (glusterfs 10.3). glusterd does not record that a rebalance is due. So an option marks the
//! volume from before it grows until the rebalance has ended on every node.

use std::collections::BTreeMap;

use super::steps::VolumePlanner;
use crate::model::{Cause, Command, Condition, Difference, Observed, Sentence, Step, SubjectState, Verb};
use crate::observed::pool::unreachable_but_connected;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::gluster::transfer::{self, TransferPhase};
use crate::tools::gluster::{self, LAYOUT, LAYOUT_IS_DUE};

/// The value of the `user.*` option that tracks fix-layout, once done. glusterd cannot reset a single such option.
const DONE: &str = "done";

fn set_mark(volume: &VolumePlanner<'_>, value: &str) -> Command {
    gluster::set(volume.name.as_str(), &BTreeMap::from([(LAYOUT.to_owned(), value.to_owned())]))
}

fn is_due(there: &gluster::VolumeInfo) -> bool {
    there.options.get(LAYOUT).is_some_and(|value| value == LAYOUT_IS_DUE)
}

/// Plans to mark a volume as needing a fix-layout before it grows. Returns the condition that the marker is set.
pub(super) fn mark(volume: &VolumePlanner<'_>, there: &gluster::VolumeInfo, found: &mut Assessment) -> Condition {
    let marked = volume.subject().is(SubjectState::MarkedForALayoutRebalance);
    if is_due(there) {
        found.met(marked.clone());
    } else {
        let summary = Sentence::new("mark the layout").of_volume(volume.name).words("as outdated");
        let step = volume
            .step(Verb::MarkLayout, summary, set_mark(volume, LAYOUT_IS_DUE))
            .because(Difference::new(LAYOUT, LAYOUT_IS_DUE));
        found.add_step(step.provides(marked.clone()));
    }
    marked
}

pub(super) fn rebalance(volume: &VolumePlanner<'_>, there: &gluster::VolumeInfo, found: &mut Assessment) {
    // The query is a transaction of the pool, which an unreachable node would block.
    if !is_due(there) || !there.started || !unreachable_but_connected(volume.cx).is_empty() {
        return;
    }
    let Some(node) = volume.gluster.pool.connected.first() else { return };
    let subject = volume.subject();
    let part_of = Some(subject.step_id(Verb::MarkLayout));
    match volume.cx.query(node, &transfer::rebalance_status(volume.name.as_str())) {
        Observed::Known(status) => match status.phase {
            TransferPhase::NotBegun | TransferPhase::Aborted => {
                let summary = Sentence::new("rebalance the layout").of_volume(volume.name).words("(fix-layout)");
                let step = volume.step(Verb::FixLayout, summary, transfer::fix_layout(volume.name.as_str()));
                let why = Difference::changed("layout", "without the new bricks", "all bricks");
                found.add_step(Step { part_of, ..step }.because(why));
            }
            TransferPhase::Underway => {
                let summary = format!("the layout rebalance of volume {} to end", volume.name);
                found.add_step(Step::wait(&subject, Verb::FixLayout, summary, POLL));
            }
            TransferPhase::Complete => {
                let summary = Sentence::new("mark the layout").of_volume(volume.name).words("as up to date");
                let step = volume.step(Verb::MarkLayout, summary, set_mark(volume, DONE));
                found.add_step(Step { part_of, ..step }.because(Difference::changed(LAYOUT, LAYOUT_IS_DUE, DONE)));
            }
        },
        Observed::Pending(_) => {}
        Observed::Unknown(why) => {
            let summary = format!("rebalance the layout of volume {} (fix-layout)", volume.name);
            found.add_step(Step::blocked(&subject, Verb::FixLayout, summary, Cause::Unknown, why.to_string(), ""));
        }
    }
}
