//! Stops the services that have a volume in `needsMounts` while a restore replaces its files.

use super::lookups::Job;
use super::service_hold::configure;
use crate::desired::subjects;
use crate::model::{Blocked, Cause, Next, ServiceName, Step, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::holds;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::starts;
use crate::plan::planner::Assessment;
use crate::plan::requests::{request, service};
use crate::tools::pacemaker::relations::DependencyGraph;
use crate::tools::pacemaker::{Cib, Hold, HoldReason};
use crate::tools::xml::Element;

/// Why one of the services cannot be stopped for the restore.
pub(super) fn obstacle(cx: &PlanContext<'_>, job: &Job<'_>) -> Option<Step> {
    job.mount_users().find_map(|name| {
        let blocked = why_not_stopped(cx, job, name)?;
        Some(blocked.step(&subjects::service(name), Verb::Stop, format!("stop service {name} for the restore")))
    })
}

fn why_not_stopped(cx: &PlanContext<'_>, job: &Job<'_>, name: &ServiceName) -> Option<Blocked> {
    let seen = PacemakerState::observed(cx);
    let Some(PacemakerState { cib, state, .. }) = seen.known() else {
        return Some(request::unknown(cx, "the state of Pacemaker is unknown"));
    };
    let is_needed_by =
        |(own, _): &(&ServiceName, _)| DependencyGraph::of(cib).needed_by(own.as_str()).contains(&name.as_str());
    let (because, hint) = if cib.is_frozen(name.as_str()) {
        ("it is frozen".to_owned(), format!("run {} first", cx.suggest(Next::Unfreeze(name))))
    } else if state.maintenance {
        let hint = "run `crm_attribute --name maintenance-mode --delete` on a node to end it";
        ("Pacemaker is in maintenance mode".to_owned(), hint.to_owned())
    } else if let Some((own, _)) = job.service.filter(is_needed_by) {
        (format!("service {own} would stop with it, and unmount the volume"), "restore with `--beside`".to_owned())
    } else {
        let other = Hold::all(cib, name.as_str()).find(|it| Some(*it) != hold(cib, job, name))?;
        return Some(holds::explain(cx, name.as_str(), other));
    };
    Some(Blocked::new(Cause::Refused, because, hint))
}

/// Returns whether the services are stopped, and stay so. Otherwise, adds the steps for that.
pub(super) fn stop(cx: &PlanContext<'_>, job: &Job<'_>, found: &mut Assessment) -> bool {
    needs_no_step(cx, job, found, |cluster, found| {
        let PacemakerState { cib, state, .. } = cluster.pacemaker;
        let holds = job.mount_users().filter_map(|name| hold(cib, job, name));
        if configure(cluster, holds.fold(Element::clone(&cib.configuration), |all, hold| hold.set(&all)), found) {
            let has_dc = cluster.pacemaker.has_dc_with_quorum();
            for name in job.mount_users().filter(|name| !has_dc || !state.is_group_stopped(name.as_str())) {
                found.add_step(cluster.wait(&subjects::service(name), Verb::Stop, format!("service {name} to stop")));
            }
        }
    })
}

/// Returns whether the services may start. Otherwise, adds the step for that.
pub(super) fn release(cx: &PlanContext<'_>, job: &Job<'_>, found: &mut Assessment) -> bool {
    needs_no_step(cx, job, found, |cluster, found| {
        let cib = &cluster.pacemaker.cib;
        let holds = job.mount_users().filter_map(|name| Hold::find(cib, name.as_str(), HoldReason::Restore));
        let own = holds.filter(|hold| hold.detail == job.name.as_str());
        configure(cluster, own.fold(Element::clone(&cib.configuration), |all, hold| hold.release(&all)), found);
    })
}

/// Returns whether the services run, unless they are disabled. Otherwise, adds the waits for that.
pub(super) fn await_start(cx: &PlanContext<'_>, job: &Job<'_>, found: &mut Assessment) -> bool {
    needs_no_step(cx, job, found, |cluster, found| {
        for name in job.mount_users().filter(|name| cluster.pacemaker.cib.top_level(name.as_str()).is_some()) {
            if let Some(group) = service::group(cluster, name, found) {
                starts::assess_service(cluster, &group, true, found);
            }
        }
    })
}

fn hold<'a>(cib: &'a Cib, job: &Job<'a>, name: &ServiceName) -> Option<Hold<'a>> {
    let first = cib.top_level(name.as_str())?.child("primitive")?;
    Some(Hold { member: first.id(), reason: HoldReason::Restore, detail: job.name.as_str() })
}

fn needs_no_step(
    cx: &PlanContext<'_>,
    job: &Job<'_>,
    found: &mut Assessment,
    plan: impl FnOnce(&RunningCluster<'_>, &mut Assessment),
) -> bool {
    job.mount_users().next().is_none()
        || PacemakerState::observed(cx).known().is_some_and(|pacemaker| {
            let steps = found.steps.len();
            plan(&RunningCluster { cx, pacemaker }, found);
            found.steps.len() == steps
        })
}
