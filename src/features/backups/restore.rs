//! Plans a restore in place, as two requests. The first restores next to the current data, which stays in use. The
//! second stops the programs of the service, swaps the two, starts the programs, and then removes the old data.
//!
//! The second request never restores. So it cannot mistake its own end, when nothing is left on the volume, for a
//! restore that has not begun.
//!
//! With `--overwrite`, the first request only checks the backup and saves the current files. The swap then restores.

use super::lookups::Job;
use super::report::{NodeReport, RestorePhase, RestoreState};
use super::request::{Requested, goal};
use super::service_hold::ServiceHold;
use super::{mount_users, program, settings};
use crate::model::{
    Blocked, Cause, Next, NodeName, Observed, Place, RestoreTarget, Risk, Sentence, ServiceName, Step, Verb,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::node;

/// `mode` has the further arguments of the job.
pub(super) fn stage(requested: &Requested<'_>, to: RestoreTarget, mode: &[&str], found: &mut Assessment) {
    let Requested { cx, request, job, .. } = requested;
    if let Some(other) = job.enclosed_backup() {
        let because =
            format!("the restore would delete the repository of backup {}, which is on {}", other.name, job.source());
        let hint = "restore with `--beside`, and copy the files that you need";
        return found.add_step(requested.blocked(Blocked::new(Cause::Refused, because, hint)));
    }
    if let Some(step) = other_user(requested) {
        return found.add_step(step);
    }
    let Some(on @ (node, report)) = mounted(requested, found) else { return };
    if !spares_databases(requested, node, found) || !is_only_restore(requested, node, found) {
        return;
    }
    match &report.restore {
        Some(RestoreState { phase: RestorePhase::Staged, job, .. }) if *job == request.id => found.met(goal(request)),
        Some(RestoreState { phase: RestorePhase::Swapping | RestorePhase::Swapped, target, .. }) if *target == to => {
            found.met(goal(request));
        }
        None
        | Some(RestoreState { phase: RestorePhase::Staging | RestorePhase::Staged | RestorePhase::Returned, .. }) => {
            let what = if mode.is_empty() { "restore next to the current data" } else { "save the current files" };
            requested.run_to_end(on, &[&["stage", &to.to_string()], mode].concat(), what, found);
        }
        Some(begun @ RestoreState { phase, target, .. }) => {
            let mut hint = format!("run {}", cx.suggest(Next::CancelRestore(job.name)));
            if *phase != RestorePhase::SwappingBack {
                hint = format!("{hint}, or finish it with {}", cx.suggest(begun.continuation(job.name)));
            }
            let because = format!("a restore to {target} is not finished");
            found.add_step(requested.blocked(Blocked::new(Cause::Refused, because, hint)));
        }
    }
}

pub(super) fn swap(requested: &Requested<'_>, found: &mut Assessment) {
    let Some(on @ (_, report)) = mounted(requested, found) else { return };
    match report.restore.as_ref().map(|restore| restore.phase) {
        Some(RestorePhase::Staged | RestorePhase::Swapping) => {
            let impact = format!("{} goes back to the restored state", requested.job.source());
            exchange(requested, on, ("swap", "put the restored data in place"), impact, found);
        }
        Some(RestorePhase::Swapped) | None => resume(requested, on, "remove the old data", found),
        Some(RestorePhase::Staging | RestorePhase::SwappingBack | RestorePhase::Returned) => {
            let because = "another command has changed the restore";
            found.add_step(requested.blocked(Blocked::new(Cause::Refused, because, "")));
        }
    }
}

pub(super) fn cancel(requested: &Requested<'_>, found: &mut Assessment) {
    let Requested { cx, job, .. } = requested;
    // To look for a restore on its volume would start the service.
    if let Some(ServiceHold { service, .. }) = hold(cx, job).filter(|hold| hold.is_disabled() && !hold.is_held()) {
        let because = format!("service {service} is disabled, and no restore has stopped it");
        let hint =
            format!("if a restore has left files on its volume, run {} first", cx.suggest(Next::Enable(service)));
        return found.add_step(requested.blocked(Blocked::new(Cause::Refused, because, hint)));
    }
    let Some(on @ (node, report)) = mounted(requested, found) else { return };
    if report.restore.is_none() && !is_only_restore(requested, node, found) {
        return;
    }
    match report.restore.as_ref().map(|restore| restore.phase) {
        Some(RestorePhase::Swapping | RestorePhase::Swapped | RestorePhase::SwappingBack) => {
            let impact = "changes to the restored data are lost".to_owned();
            exchange(requested, on, ("swap-back", "put the old data back"), impact, found);
        }
        Some(RestorePhase::Staging | RestorePhase::Staged | RestorePhase::Returned) | None => {
            resume(requested, on, "remove the restored data", found);
        }
    }
}

/// Waits for the job that [`resume`] has started.
pub(super) fn await_removal(requested: &Requested<'_>, found: &mut Assessment) {
    if let Some(on) = requested.state.mounted() {
        requested.run_to_end(on, &["finish"], "remove the unused data", found);
    }
}

pub(super) fn hold<'a>(cx: &'a PlanContext<'a>, job: &Job<'a>) -> Option<ServiceHold<'a>> {
    job.service.map(|(service, _)| ServiceHold { cx, service, mount: job.mount_name, backup: job.name })
}

/// The node that has mounted the volume. If there is none, adds the steps that get it mounted.
fn mounted<'r>(requested: &'r Requested<'_>, found: &mut Assessment) -> Option<(&'r NodeName, &'r NodeReport)> {
    let on = requested.state.mounted();
    match (on, hold(requested.cx, &requested.job)) {
        (Some(_), _) => {}
        (None, Some(hold)) if hold.await_mount(found) => {}
        (None, _) if requested.state.reports().count() < requested.job.nodes.len() => {
            found.add_step(requested.unknown());
        }
        (None, _) => {
            let because = format!("no node has mounted volume {}", requested.job.mount.volume);
            let hint = format!("run {} first", requested.cx.suggest(Next::Apply));
            found.add_step(requested.blocked(Blocked::new(Cause::Refused, because, hint)));
        }
    }
    on
}

/// Whether the settings on the node name the databases that the spec has on the volume. Otherwise, blocks the restore.
pub(super) fn spares_databases(requested: &Requested<'_>, node: &NodeName, found: &mut Assessment) -> bool {
    let paths = settings::database_paths(&requested.job);
    if paths.is_empty() {
        return true;
    }
    match requested.cx.query(node, &node::text_of(&settings::path(requested.job.name))).known() {
        Some(Some(text)) if settings::value(text, "databases") == paths => return true,
        Some(_) => found.add_step(requested.not_set_up(node)),
        None => found.add_step(requested.unknown()),
    }
    false
}

/// Whether no other data on the volume is being restored. Otherwise, blocks the request: it could start the service.
fn is_only_restore(requested: &Requested<'_>, node: &NodeName, found: &mut Assessment) -> bool {
    let Requested { cx, job, request, .. } = requested;
    let obstacle =
        job.neighbours().find_map(|other| match cx.query(node, &program::query(other.name, Some(&request.id))) {
            Observed::Known(report) => {
                let finish = cx.suggest(report.restore.as_ref()?.continuation(other.name));
                let because = format!("a restore of {} is not finished", other.source());
                let hint = format!("run {finish}, or {}", cx.suggest(Next::CancelRestore(other.name)));
                Some(Blocked::new(Cause::Refused, because, hint))
            }
            Observed::Pending(_) => None,
            Observed::Unknown(why) => {
                Some(Blocked::new(Cause::Unknown, format!("the state of backup {} is unknown: {why}", other.name), ""))
            }
        });
    obstacle.map(|it| found.add_step(requested.blocked(it))).is_none()
}

/// Blocks the restore while a service may run whose files it would replace without stopping it.
fn other_user(requested: &Requested<'_>) -> Option<Step> {
    let Requested { cx, job, .. } = requested;
    let is_stopped = |name: &&ServiceName| {
        let pacemaker = PacemakerState::observed(cx);
        let name = name.as_str();
        pacemaker.known().is_some_and(|it| it.cib.is_disabled(name) && !it.state.group(name).any(|it| it.active))
    };
    if let Some(step) = mount_users::obstacle(cx, job) {
        return Some(step);
    }
    let service = job.other_services().find(|name| !is_stopped(name) && job.mount_users().all(|it| it != *name))?;
    let because = format!("service {service} also uses {}", job.source());
    let hint = format!("run {} first, or restore with `--beside`", cx.suggest(Next::Disable(service)));
    Some(requested.blocked(Blocked::new(Cause::Refused, because, hint)))
}

/// Stops the programs of the service, and then exchanges the data with `command`.
fn exchange(
    requested: &Requested<'_>,
    (node, report): (&NodeName, &NodeReport),
    (command, summary): (&str, &str),
    impact: String,
    found: &mut Assessment,
) {
    if let Some(step) = other_user(requested) {
        found.add_step(step);
    } else if mount_users::stop(requested.cx, &requested.job, found)
        && hold(requested.cx, &requested.job).is_none_or(|hold| hold.stop_programs(found))
    {
        let (job, summary) = (&requested.job, Sentence::new(summary).on(node));
        let run = |command| {
            Step::run(&job.subject(), Verb::Replace, summary, Place::On(node.clone()), command)
                .at_risk(Risk::Destructive, impact)
        };
        found.add_step(if report.restore.as_ref().is_some_and(|it| it.overwrites) {
            requested.exchange_job(node, command, run)
        } else {
            run(program::run(job.name, &[command]))
        });
    }
}

/// Starts the programs of the service. Only when they run, it removes the data that they do not use.
fn resume(requested: &Requested<'_>, on: (&NodeName, &NodeReport), summary: &str, found: &mut Assessment) {
    let (_, report) = on;
    let was_exchanged = report
        .restore
        .as_ref()
        .is_some_and(|restore| matches!(restore.phase, RestorePhase::Swapped | RestorePhase::Returned));
    if !mount_users::release(requested.cx, &requested.job, found) {
        return;
    }
    if hold(requested.cx, &requested.job).is_some_and(|hold| {
        // A restore that has not touched the service leaves it alone.
        (was_exchanged || hold.is_held()) && !hold.start_programs(report.identifier.as_deref(), found)
    }) {
        return;
    }
    if was_exchanged && !mount_users::await_start(requested.cx, &requested.job, found) {
        return;
    }
    if report.has_leftovers {
        requested.run_to_end(on, &["finish"], summary, found);
    } else {
        found.met(goal(requested.request));
    }
}
