//! What `status` says about backups.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::lookups::Job;
use super::report::{BackupDamage, JobNote, NodeReport, RestorePhase, RestoreState};
use super::role::DatabaseBackup;
use super::state::{self, BackupState};
use super::{directory, losses, planner};
use crate::desired::Exception;
use crate::model::{BackupStatus, Fault, Findings, Next, NodeName, Observed, Problem, ServiceName, Status};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::report::problems::ProblemList;
use crate::tools::node;

/// The archive is late if a WAL file waits longer than this, in seconds. A server retries every minute.
const LONGEST_LAG: u64 = 180;

pub(super) fn add(cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
    for job in Job::all(cx.spec) {
        let state = BackupState::observed(cx, &job, None);
        let repository = state.repository();
        let last_backup = repository.and_then(|report| report.backups.last()).map(|backup| backup.began);
        let verified = state.verified().filter(|_| !job.copies_live_database());
        let mut problems = of_nodes(cx, &job, &state);
        let local = state.reports().find(|(_, report)| report.is_local && directory::must_be_remote(&job).is_some());
        problems.extend(
            local.map(|(node, _)| format!("its repository is on a disk of {node}; {}", directory::HINT).into()),
        );
        problems.extend(of_data(cx, &job, &state, last_backup));
        let failed = failure(&state, |it| it.backup_failure.as_ref(), last_backup, "the last backup");
        problems.extend(failed.map(|text| failing(&job, text)));
        let tested = verified.max(state.partial_test().map(|it| it.at));
        problems.extend(
            failure(&state, |it| it.verify_failure.as_ref(), tested, "the last verification").map(Problem::from),
        );
        problems.extend(repository.and_then(|report| report.damage.as_ref()).map(|it| damaged(cx, &job, it).into()));
        let mut notices = notices(cx, &job, &state);
        if let Some(restore) = state.mounted().and_then(|(_, report)| report.restore.as_ref()) {
            let lacks_files = matches!(restore.phase, RestorePhase::Swapping | RestorePhase::SwappingBack);
            let text = unfinished(cx, &job, restore);
            if lacks_files { problems.push(text.into()) } else { notices.push(text) }
        }
        // A node that has not listed the repository, as after its boot, does not know the last backup.
        let is_listed = repository.is_some() || state.active().is_some_and(|(_, it)| it.repository_failure.is_none());
        let is_first = is_listed && last_backup.is_none() && problems.is_empty();
        status.backups.push(BackupStatus {
            name: job.name.clone(),
            source: job.source(),
            ok: if problems.is_empty() { last_backup.map(|_| true) } else { Some(false) },
            checked: state.reports().map(|(_, report)| report.now).max().filter(|_| is_listed),
            last_backup,
            verified,
            archive_lag_seconds: state.active().and_then(|(_, report)| report.active.as_ref()?.lag),
        });
        let named = |text: String| format!("backup {}: {text}", job.name);
        degraded.extend(problems.into_iter().map(|it| Problem { text: named(it.text), ..it }));
        status.notices.extend(notices.into_iter().map(named));
        status.remind(is_first.then(|| named("the first backup is not complete yet".to_owned())));
    }
    let mut omitted = Findings::default();
    for (name, nodes) in state::not_in_spec(cx).iter().filter(|(name, _)| !cx.spec.absent.backups.contains(*name)) {
        losses::warn_omitted(cx, (name, nodes), &mut omitted);
    }
    if !cx.spec.exceptions.contains_key(&Exception::NoBackup) {
        let mut uncovered = databases_without_backup(cx);
        // The volume of a backup that the spec omits is unknown.
        uncovered.extend(volumes_without_backup(cx).into_iter().filter(|_| omitted.0.is_empty()));
        status.remind(uncovered.iter().map(|it| format!("{it}, or `exceptions: {{no-backup: \"the reason\"}}`")));
    }
    status.omitted.extend(omitted.0);
}

/// A reason why no new backup is made.
fn failing(job: &Job<'_>, reason: String) -> Problem {
    Fault::BackupFails { backup: job.name.to_string(), reason: reason.clone() }.because(reason)
}

fn symptom(job: &Job<'_>, text: String) -> Problem {
    Fault::BackupSymptom { backup: job.name.to_string() }.because(text)
}

fn damaged(cx: &PlanContext<'_>, job: &Job<'_>, damage: &BackupDamage) -> String {
    let kept = match &damage.last_good {
        Some(label) => format!("the last good backup is {label}, which does not expire meanwhile"),
        None => "no backup is known to be good, so none expires".to_owned(),
    };
    let [run, verify] =
        ["run", "verify"].map(|it| cx.intent.arguments.command(format_args!("backup {it} {}", job.name)));
    format!("it has found damage; {kept}; after a repair, run `{run}` and `{verify}`")
}

fn volumes_without_backup(cx: &PlanContext<'_>) -> Vec<String> {
    let spec = cx.spec;
    let of_databases = spec.databases::<dyn DatabaseBackup>().filter_map(|(_, it)| spec.data_mount(it.data_dir()));
    let mut named: BTreeSet<_> = Job::all(spec).map(|job| &job.mount.volume).collect();
    named.extend(of_databases.map(|(mount, _)| &mount.volume));
    let used = spec.present_services().flat_map(|(name, it)| it.volumes(spec).map(move |(volume, _)| (name, volume)));
    let notice = |(service, volume)| {
        format!("volume {volume} of service {service} has no backup: add one with `volume: {volume}` to `backups`")
    };
    used.filter(|(_, volume)| named.insert(volume)).map(notice).collect()
}

fn databases_without_backup(cx: &PlanContext<'_>) -> Vec<String> {
    let has_none = |name: &ServiceName, database: &dyn DatabaseBackup| {
        let config = node::text_of(&database.settings_file(name));
        let archives = |node: &&NodeName| {
            let text = cx.query(node, &config);
            text.known()
                .and_then(Option::as_deref)
                .and_then(|it| database.archives_to(cx.spec, name, it))
                .is_some_and(|backups| !backups.is_empty())
        };
        !cx.spec.backups.values().any(|backup| backup.service.as_ref() == Some(name))
            && !cx.spec.eligible_nodes(&cx.spec.services[name]).iter().any(archives)
    };
    let notice = |(name, _)| format!("the database of service {name} has no backup: add `backups`");
    let databases = cx.spec.databases::<dyn DatabaseBackup>();
    databases.filter(|(name, database)| has_none(name, *database)).map(notice).collect()
}

/// Each node must be able to continue the backups after a failover.
fn of_nodes(cx: &PlanContext<'_>, job: &Job<'_>, state: &BackupState<'_>) -> Vec<Problem> {
    let problem = |(node, report): &(&NodeName, Observed<NodeReport>)| match report {
        Observed::Known(report) if report.is_configured => {
            let failure = report.repository_failure.as_ref()?;
            let text = format!("{node} cannot use the repository: {}", failure.message);
            Some(if report.is_mounted { failing(job, text) } else { symptom(job, text) })
        }
        Observed::Known(_) | Observed::Pending(_) => {
            Some(format!("it is not set up on {node}: run {}", cx.suggest(Next::Apply)).into())
        }
        // `status` already names a node that does not answer.
        Observed::Unknown(why) => why.missing_node().is_none().then(|| format!("its state is unknown: {why}").into()),
    };
    state.by_node.iter().filter_map(problem).collect()
}

fn of_data(cx: &PlanContext<'_>, job: &Job<'_>, state: &BackupState<'_>, last: Option<Timestamp>) -> Vec<Problem> {
    let Some((_, NodeReport { active: Some(active), now, is_configured: true, .. })) = state.active() else {
        return silent_database(cx, job, state).map(|text| failing(job, text)).into_iter().collect();
    };
    if state.is_of_other_data() {
        let (because, hint) = planner::other_data(cx, job);
        return vec![format!("{because}; {hint}").into()];
    }
    let mut problems = Vec::new();
    if state.repository().is_none() {
        problems.push(symptom(job, format!("its repository is not created yet: run {}", cx.suggest(Next::Apply))));
    }
    if let Some(lag) = active.lag.filter(|lag| *lag > LONGEST_LAG) {
        problems.push(symptom(job, format!("changes of the database have not been archived for {} minutes", lag / 60)));
    }
    if active.has_gap {
        let text = "the archive has a gap, so later changes cannot be restored until the next backup";
        problems.push(symptom(job, text.to_owned()));
    }
    let configured = state.reports().filter_map(|(_, report)| report.configured_at).min();
    let overdue = |what: &str, period: u32, last: Option<Timestamp>| {
        let since = last.or(configured).filter(|since| now.as_second() - since.as_second() > 2 * i64::from(period))?;
        let latest = if last.is_some() { "the last one is from" } else { "none was completed since" };
        Some(format!("{what} is overdue; {latest} {since}"))
    };
    problems.extend(overdue("it", job.desired.schedule.period, last).map(|text| failing(job, text)));
    let verify = job.desired.verify_schedule().filter(|_| !state.is_live());
    // The schedule can be much newer than the last test.
    let tested = state.verified().max(state.partial_test().map(|it| it.at)).filter(|at| Some(*at) >= configured);
    problems
        .extend(verify.and_then(|it| overdue("its verification", it.period, tested)).map(|text| symptom(job, text)));
    problems
}

/// A database that runs, but refuses the queries of the backup, is neither backed up nor checked.
fn silent_database(cx: &PlanContext<'_>, job: &Job<'_>, state: &BackupState<'_>) -> Option<String> {
    let ((service, _), probe) = (job.service?, job.database?.probe());
    let (node, _) = state.mounted().filter(|(_, report)| report.is_configured)?;
    let runs = PacemakerState::observed(cx).known()?.state.owner(service.as_str()) == Some(node.as_str());
    runs.then(|| format!("the database on {node} does not answer {probe}, so it is not backed up"))
}

/// The last failure on any node, unless a job has succeeded since.
fn failure(
    state: &BackupState<'_>,
    of_node: fn(&NodeReport) -> Option<&JobNote>,
    success: Option<Timestamp>,
    what: &str,
) -> Option<String> {
    let (failure, node) = state.reports().filter_map(|(node, report)| Some((of_node(report)?, node))).max()?;
    (Some(failure.at) >= success).then(|| format!("{what} has failed on {node}: {}", failure.message))
}

fn notices(cx: &PlanContext<'_>, job: &Job<'_>, state: &BackupState<'_>) -> Vec<String> {
    let mut notices = Vec::new();
    let failed = state.reports().filter_map(|(_, report)| Some(report.verify_failure.as_ref()?.at)).max();
    let partial = state.partial_test().filter(|it| Some(it.at) > failed);
    notices.extend(partial.map(|it| format!("in its last test, {}", it.message)));
    if state.reports().any(|(_, report)| report.surplus.is_some()) {
        let plan = cx.suggest(Next::Plan);
        notices.push(format!("its repository has backups beyond `keep`, so none expires; run {plan}"));
    }
    for (node, report) in state.reports() {
        if let Some(folder) = &report.beside {
            let clean = cx.intent.arguments.command(format_args!("backup clean {}", job.name));
            notices.push(format!("{node} has a restored copy in {folder}; `{clean}` removes it"));
        }
    }
    notices
}

fn unfinished(cx: &PlanContext<'_>, job: &Job<'_>, restore: &RestoreState) -> String {
    let cancel = cx.suggest(Next::CancelRestore(job.name));
    match restore.phase {
        RestorePhase::SwappingBack | RestorePhase::Returned => format!("a restore is partly cancelled: run {cancel}"),
        _ => format!("a restore is not finished: run {}, or {cancel}", cx.suggest(restore.continuation(job.name))),
    }
}
