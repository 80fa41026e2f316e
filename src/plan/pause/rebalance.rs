//! Keeps a disabled database stopped until `volume rebalance` has moved its files.

use crate::desired::{Service, Volume, conditions, subjects};
use crate::model::{Blocked, Cause, Next, Observed, ServiceName, Verb, VolumeName, Work};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::planner::Assessment;
use crate::tools::gluster::transfer::{self, TransferPhase};

/// Blocks the transaction that would enable the service.
pub(super) fn block_start(cx: &PlanContext<'_>, (name, service): (&ServiceName, &Service), found: &mut Assessment) {
    let start = subjects::service(name).step_id(Verb::Start);
    if found.steps.iter().all(|step| step.id != start) {
        return;
    }
    let Some(blocked) = obstacle(cx, (name, service)) else { return };
    let configured = conditions::pacemaker_configured(cx.spec);
    for step in found.steps.iter_mut().filter(|step| step.provides.contains(&configured)) {
        step.work = Work::Blocked(blocked.clone());
    }
}

/// Why the disabled service must not be enabled now.
pub(crate) fn obstacle(cx: &PlanContext<'_>, (name, service): (&ServiceName, &Service)) -> Option<Blocked> {
    service.volumes(cx.spec).filter(|_| service.has_database()).find_map(|volume| on_volume(cx, name, volume))
}

fn on_volume(cx: &PlanContext<'_>, service: &ServiceName, (name, volume): (&VolumeName, &Volume)) -> Option<Blocked> {
    let gluster = GlusterState::observed(cx);
    gluster.volume(name).filter(|there| there.started && there.bricks.len() > volume.set_size())?;
    let because = format!("database {service} must not start while a rebalance moves its files");
    match cx.query(gluster.pool.connected.first()?, &transfer::rebalance_status(name.as_str())) {
        Observed::Known(task) => (task.phase == TransferPhase::Underway && !task.is_layout_only).then(|| {
            let hint = format!("{} waits for its end", cx.suggest(Next::Rebalance(name.as_str())));
            Blocked::new(Cause::Refused, because, hint)
        }),
        Observed::Pending(_) => None,
        Observed::Unknown(why) => {
            Some(Blocked::new(Cause::Unknown, format!("{because}, and that is unknown: {why}"), ""))
        }
    }
}
