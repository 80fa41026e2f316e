//! Plans the program, the settings and the secrets of each backup on its nodes, and creates its repository.

use super::lookups::Job;
use super::state::{self, BackupState};
use super::{directory, losses, program, settings};
use crate::desired::{conditions, database};
use crate::model::{
    BackupName, Cause, Condition, Difference, Next, NodeName, Observed, Place, RestoreTarget, Sentence, Step, Subject,
    SubjectKind, SubjectState, UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::new_default::NewDefault;
use crate::plan::planner::{Assessment, POLL};
use crate::plan::{agent_secrets, files};
use crate::tools::node;
use crate::tools::pacemaker::{Hold, HoldReason};

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let jobs: Vec<Job<'_>> = Job::all(cx.spec).collect();
    for node in cx.spec.nodes.keys().filter(|node| jobs.iter().any(|job| job.nodes.contains(node))) {
        program::INSTALLATION.assess_files(cx, node, found);
    }
    for job in &jobs {
        let state = BackupState::observed(cx, job, None);
        losses::warn_of_inconsistency(job, &mut found.findings);
        let is_stop_waiting = announce_stop(cx, job, found) && !cx.intent.takes_new_defaults();
        for (node, report) in &state.by_node {
            let mut omitted = Vec::from_iter((is_stop_waiting && !stops_on(cx, job, node)).then_some("stop"));
            if let Some(refusal) = directory::refusal(cx, job, node) {
                if directory::settings_in_use(cx, job, node).is_none() {
                    found.add_step(refusal.provides(configured(job, node)));
                    continue;
                }
                // Until the user decides, backups on the node's own disk are better than none.
                found.add_step(refusal);
                omitted.push("remote");
            }
            let inputs = install(cx, job, node, &omitted, found);
            let is_current = inputs.iter().all(|input| found.met.contains(input));
            match report {
                Observed::Known(report) if is_current && report.is_configured => {
                    found.met(configured(job, node));
                    found.steps.extend(report.surplus.map(|count| losses::accept_keep(job, node, count)));
                }
                Observed::Unknown(UnknownReason::NotAsked) => {}
                Observed::Unknown(why) if is_current || why.missing_node().is_some() => {
                    found.unknown(configured(job, node), why);
                }
                _ => found.add_step(inputs.into_iter().fold(configure(job, node), Step::requires)),
            }
        }
        found.steps.extend(repository(cx, job, &state));
    }
    for (name, nodes) in state::not_in_spec(cx) {
        if cx.spec.absent.backups.contains(&name) {
            found.steps.extend(nodes.into_iter().map(|node| remove(cx, &name, node)));
        } else {
            losses::warn_omitted(cx, (&name, &nodes), &mut found.findings);
        }
    }
}

fn configured(job: &Job<'_>, node: &NodeName) -> Condition {
    Subject::on(SubjectKind::Backup, job.name, node).is(SubjectState::Configured)
}

fn stops_on(cx: &PlanContext<'_>, job: &Job<'_>, node: &NodeName) -> bool {
    has_setting(cx, job, node, "stop") || has_setting(cx, job, node, "fallback_stop")
}

fn has_setting(cx: &PlanContext<'_>, job: &Job<'_>, node: &NodeName, key: &str) -> bool {
    settings::installed(cx, job, node).is_some_and(|text| !settings::value(&text, key).is_empty())
}

/// Returns whether a default would make a deployed backup begin to stop its service.
fn announce_stop(cx: &PlanContext<'_>, job: &Job<'_>, found: &mut Assessment) -> bool {
    let runs_live = |node: &&NodeName| settings::installed(cx, job, node).is_some() && !stops_on(cx, job, node);
    let is_new = job.should_stop() && job.stops() && !job.has_compose() && job.nodes.iter().any(runs_live);
    let Some((service, _)) = job.service.filter(|_| is_new) else { return false };
    let default = NewDefault {
        subject: job.subject(),
        key: "stop",
        change: format!("make backup {} stop service {service}, so that its files restore", job.name),
        impact: "the service is down while each backup saves the last changes".to_owned(),
        keep: "add `stop: false` to the backup".to_owned(),
    };
    default.announce(cx, found);
    true
}

/// Plans the files from which `node` configures the backup, and returns the conditions for that.
fn install(
    cx: &PlanContext<'_>,
    job: &Job<'_>,
    node: &NodeName,
    omitted: &[&str],
    found: &mut Assessment,
) -> Vec<Condition> {
    let mut inputs = vec![conditions::file_written(program::FILE, node)];
    for (path, text) in settings::further_files(job) {
        files::ensure_text(cx, (&path, node), &text, node::write, found);
        inputs.push(conditions::file_written(&path, node));
    }
    let (path, text) = (settings::path(job.name), settings::text(job, node, omitted));
    let seen = cx.query(node, &node::text_of(&path));
    if let Some(mut step) = files::compare((&path, node), &seen, &text, node::write, found) {
        if let Some(old) = seen.known().and_then(Option::as_deref) {
            // An older program would ignore a part of `keep`.
            step = inputs.iter().cloned().fold(step, Step::requires);
            step = losses::explain(cx, job, step, [old, &text], &mut found.findings);
        }
        let is_first_stop = seen.known().is_some_and(|old| old.is_none() || job.has_compose())
            && !stops_on(cx, job, node)
            && !omitted.contains(&"stop");
        if is_first_stop || has_setting(cx, job, node, "fallback_stop") {
            losses::warn_of_stops(job, &mut found.findings);
        }
        found.add_step(step);
    }
    inputs.push(conditions::file_written(&path, node));
    for secret in job.desired.secrets() {
        let path = format!("{}/secrets/{}", program::folder(job.name), secret.file);
        inputs.push(agent_secrets::place(cx, node, &path, secret.reference, found));
    }
    if let Some(facts) = cx.node_facts(node).known() {
        // The server's package creates the user that makes the backups.
        let server = job.database.zip(job.service).and_then(|(it, (service, _))| it.package_in_use(cx, service, node));
        let packages = job.helpers().into_iter().filter_map(|helper| helper.package(facts)).chain(server);
        inputs.extend(packages.map(|package| conditions::package_installed(node, package)));
    }
    inputs
}

fn configure(job: &Job<'_>, node: &NodeName) -> Step {
    let condition = configured(job, node);
    let summary = Sentence::new(format!("connect to the repository of backup {}, and schedule it", job.name)).on(node);
    let command = program::run(job.name, &["configure"]);
    Step::run(&condition.subject, Verb::Configure, summary, Place::On(node.clone()), command)
        .because(Difference::state("backup", "not configured", "configured"))
        .provides(condition)
}

/// The step that creates the repository, or that reports the backups of other data in it.
fn repository(cx: &PlanContext<'_>, job: &Job<'_>, state: &BackupState<'_>) -> Option<Step> {
    if state.is_of_other_data() {
        let (because, hint) = other_data(cx, job);
        let summary = format!("back up {}", job.source());
        return Some(Step::blocked(&job.subject(), Verb::Check, summary, Cause::Refused, because, hint));
    }
    if state.repository().is_some() {
        return None;
    }
    let create = |node: &NodeName| {
        let summary = format!("create the repository {}", job.location());
        Step::run(&job.subject(), Verb::Create, summary, Place::On(node.clone()), program::run(job.name, &["create"]))
            .because(Difference::new("repository", "created"))
            .requires(configured(job, node))
            .provisional_if(!state.reports().any(|(_, report)| report.is_configured))
    };
    let first =
        state.mounted().map(|(node, _)| node).or_else(|| job.nodes.iter().copied().find(|it| cx.answers(it)))?;
    let Some((name, service)) = job.service.filter(|_| job.database.is_some()) else { return Some(create(first)) };
    // The program reads the identifier from the running database.
    if let Some((node, _)) = state.active() {
        return Some(create(node));
    }
    let is_configured = conditions::pacemaker_configured(cx.spec);
    match PacemakerState::observed(cx) {
        Observed::Known(pacemaker) if pacemaker.cib.resource(name.as_str()).is_some() => {
            let owner = pacemaker.state.owner(name.as_str()).filter(|_| !pacemaker.cib.is_frozen(name.as_str()))?;
            let node = *job.nodes.iter().find(|node| node.as_str() == owner && cx.answers(node))?;
            if !state.reports().any(|(other, report)| other == node && report.is_configured) {
                return Some(create(node).provisional_if(true));
            }
            // It has started between two queries.
            Some(Step::wait(&job.subject(), Verb::Answer, format!("{} to answer", job.source()), POLL))
        }
        Observed::Unknown(_) => None,
        _ => service.should_run(None).then(|| create(first).requires(is_configured).provisional_if(true)),
    }
}

/// Why nothing is backed up after the loss of all nodes, and what to do.
pub(super) fn other_data(cx: &PlanContext<'_>, job: &Job<'_>) -> (String, String) {
    let kind = if job.database.is_some() { "database" } else { "volume" };
    let because = format!("{} has the backups of another {kind}", job.location());
    let restore = cx.suggest(Next::Restore(job.name, RestoreTarget::Latest));
    (because, format!("to get its data back, run {restore}; to start new backups, give the backup another name"))
}

fn remove(cx: &PlanContext<'_>, name: &BackupName, node: &NodeName) -> Step {
    let subject = Subject::on(SubjectKind::Backup, name, node);
    let summary = Sentence::new(format!("end backup {name}, and keep its repository")).on(node);
    let is_restoring = |it: &PacemakerState| {
        it.cib
            .services()
            .any(|id| Hold::find(&it.cib, id, HoldReason::Restore).is_some_and(|hold| hold.detail == name.as_str()))
    };
    if cx.spec.has_manager() && PacemakerState::observed(cx).known().is_some_and(is_restoring) {
        let hint = "put the backup back into the spec, and continue or cancel the restore first";
        return Step::blocked(
            &subject,
            Verb::Remove,
            summary,
            Cause::Refused,
            "a restore from it is not finished",
            hint,
        );
    }
    let step = Step::run(&subject, Verb::Remove, summary, Place::On(node.clone()), program::run(name, &["remove"]))
        .because(Difference::ended("backup", "scheduled"));
    // A database must stop archiving first.
    database::settings_written(cx.spec, node).into_iter().fold(step, Step::requires)
}
