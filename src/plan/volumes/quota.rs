//! Plans the limits of the directories in `quota`. The limits of other directories stay as they are.

use super::steps::{VolumePlanner, started};
use crate::desired::{VolumeState, conditions};
use crate::model::{Cause, Difference, Next, Observed, Sentence, Step, Verb};
use crate::observed::pool::unreachable_but_connected;
use crate::plan::planner::Assessment;
use crate::tools::gluster::{VolumeInfo, quota};
use crate::tools::gluster_options::special::QUOTA;
use crate::tools::gluster_options::{bytes, is_on};

/// `there` is `None` if the volume does not exist yet.
pub(super) fn plan(planner: &VolumePlanner<'_>, there: Option<&VolumeInfo>, found: &mut Assessment) {
    let VolumePlanner { cx, gluster, name, volume, .. } = planner;
    if volume.quota.is_empty() || volume.state != VolumeState::Started || cx.intent.request.is_some() {
        return;
    }
    let limits = volume.quota.iter().map(|(directory, size)| (directory.as_str(), bytes(size)));
    if !there.is_some_and(|there| there.started && is_on(&there.options, QUOTA)) {
        for (directory, desired) in limits.filter(|(_, desired)| desired.is_some()) {
            found.add_step(set_limit(planner, directory, None, desired).provisional_if(true));
        }
        return;
    }
    // An unreachable node would block the query, and without enough bricks, all directories would seem to be missing.
    let can_query = found.met.contains(&conditions::volume_usable(name)) && unreachable_but_connected(cx).is_empty();
    let Some(node) = gluster.pool.connected.first().filter(|_| can_query) else { return };
    match cx.query(node, &quota::limits(name.as_str(), volume.quota.keys().map(String::as_str))) {
        Observed::Known(now) => {
            for (directory, desired) in limits {
                match now.get(directory) {
                    Some(now) if *now != desired => found.add_step(set_limit(planner, directory, *now, desired)),
                    None if desired.is_some() => found.add_step(missing_directory(planner, directory)),
                    _ => {}
                }
            }
        }
        Observed::Pending(_) => {}
        Observed::Unknown(why) => {
            let summary = format!("query the quota of volume {name}");
            let step = Step::blocked(&planner.subject(), Verb::Observe, summary, Cause::Unknown, why.to_string(), "");
            found.add_step(step.part("quota"));
        }
    }
}

fn set_limit(planner: &VolumePlanner<'_>, directory: &str, now: Option<u64>, desired: Option<u64>) -> Step {
    let (name, to) = (planner.name, desired.map(quota::size_text));
    let summary = match &to {
        Some(size) => Sentence::new(format!("limit {directory}")).of_volume(name).words(format!("to {size}")),
        None => Sentence::new(format!("remove the limit of {directory}")).of_volume(name),
    };
    planner
        .step(Verb::Set, summary, quota::set_limit(name.as_str(), directory, desired))
        .part(format!("quota:{directory}"))
        .because(Difference::between(format!("quota of {directory}"), now.map(quota::size_text), to))
        .requires(started(name))
        .requires(planner.has_feature(QUOTA))
}

fn missing_directory(planner: &VolumePlanner<'_>, directory: &str) -> Step {
    let summary = Sentence::new(format!("limit {directory}")).of_volume(planner.name);
    let because = format!("the volume has no directory {directory}");
    let hint = format!("create it in a mount of the volume, and run {} again", planner.cx.suggest(Next::Apply));
    Step::blocked(&planner.subject(), Verb::Set, summary, Cause::Refused, because, hint)
        .part(format!("quota:{directory}"))
}
