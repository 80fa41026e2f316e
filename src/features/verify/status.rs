//! What `status` says about comparisons.

use super::state::{VerifyState, comparing_node};
use crate::desired::{Volume, VolumeState};
use crate::model::{Next, Status, UnknownReason, VolumeName};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;

const DAY: i64 = 86_400;

pub(super) fn add(cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
    for shown in &mut status.volumes {
        let (name, volume) = (&shown.name, &cx.spec.volumes[&shown.name]);
        let state = match comparing_node(volume).map(|node| VerifyState::observed(cx, name, node)) {
            Some(Ok(state)) => state,
            // `status` already names a node that does not answer.
            Some(Err(why @ UnknownReason::Unreadable(..))) => {
                degraded.push(format!("the last comparison of volume {name} is unknown: {why}"));
                continue;
            }
            _ => continue,
        };
        status.notices.extend(schedule_notice(cx, name, volume, &state));
        let verify = |flag| cx.intent.arguments.command(format_args!("volume verify {name}{flag}"));
        match &state.result {
            Some(Ok(result)) if result.different > 0 => degraded.push(format!(
                "the replicas of volume {name} differ; `{}` lists the files, and shows the next step",
                verify(" --last")
            )),
            Some(Err(why)) => {
                degraded.push(format!("the last comparison of volume {name} {why}: run `{}`", verify("")));
            }
            _ => {}
        }
        shown.verification = state.result.and_then(Result::ok);
    }
}

fn schedule_notice(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume, state: &VerifyState) -> Option<String> {
    let verify = volume.verify_schedule().filter(|_| volume.state == VolumeState::Started)?;
    let Some(age) = state.timer else {
        return Some(format!("the comparisons of volume {name} are not scheduled: run {}", cx.suggest(Next::Apply)));
    };
    let failure = state.job.as_ref().and_then(|job| job.failure.as_ref());
    // The first comparison is due at once, but it may have to wait for those of other volumes.
    let is_first_late = state.result.is_none() && failure.is_some() && age > DAY;
    let cause = failure.map(|failure| format!(": {failure}")).unwrap_or_default();
    (is_first_late || age > 2 * i64::from(verify.schedule.period))
        .then(|| format!("the comparison of the replicas of volume {name} is overdue{cause}"))
}
