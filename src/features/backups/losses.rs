//! Shows what a change of a backup's settings lets expire, or leaves behind.

use jiff::Timestamp;

use super::lookups::Job;
use super::{program, report, rules, settings};
use crate::desired::sections::retention::{Retention, RetentionRules};
use crate::model::{
    BackupName, Command, Difference, Findings, NodeName, Output, Place, Program, Query, ReadError, Risk, Script,
    Sentence, SpecPath, Step, Subject, SubjectKind, Verb, script,
};
use crate::observed::PlanContext;
use crate::tools::{node, succeeded};

const QUERY: Script = script!("query-expiry", "query-expiry.sh");
const RETENTION: &str = include_str!("../../../node/bricklayer_node/backup/retention.py");

/// `retention.py` describes these.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum BackupFate {
    Expired,
    Single,
    Recent,
}

/// Adds the consequences to the `step` that replaces the settings `old` with `new`.
pub(super) fn explain(
    cx: &PlanContext<'_>,
    job: &Job<'_>,
    mut step: Step,
    [old, new]: [&str; 2],
    findings: &mut Findings,
) -> Step {
    let ([from, to], keep) = ([old, new].map(place), job.desired.keep);
    let Some(kept) = settings::retention(old) else { return step };
    if from != to {
        let message =
            format!("the backups in {from} stay behind: backup {} no longer lists, restores or expires them", job.name);
        if !findings.0.iter().any(|it| it.message == message) {
            let hint = "if the new place is another folder, copy the old one there first, or add it as a second backup";
            findings.warn(SpecPath::of(["backups"]).at(job.name).at("repository"), "repository-changed", message, hint);
        }
        step = step.because(Difference::changed("repository", from, to));
    }
    if kept == keep {
        return step;
    }
    // A new repository can be a copy of the old one.
    step = step.because(Difference::changed("keep", kept.to_string(), keep.to_string()));
    loss(cx, job, kept).into_iter().fold(step, |step, impact| step.at_risk(Risk::Destructive, impact))
}

/// Says what the default costs, when a backup begins to stop its service without being asked to.
pub(super) fn warn_of_stops(job: &Job<'_>, findings: &mut Findings) {
    let Some((service, _)) = job.service.filter(|_| job.desired.stop.is_none() && job.stops()) else { return };
    let part = if job.first_stopped() == job.first_program() { "" } else { "the programs behind the shares of " };
    let message = format!(
        "each backup {} stops {part}service {service} while it saves the last changes, so that its databases restore",
        job.name
    );
    if !findings.0.iter().any(|it| it.message == message) {
        let hint = "set `schedule` to a quiet time; `stop: false` avoids the pause, but then only a dump is safe";
        findings.warn(SpecPath::of(["backups"]).at(job.name), "backup-stops", message, hint);
    }
}

/// The rules for the spec expect snapshots in an image that has turned out to have XFS.
pub(super) fn warn_of_inconsistency(job: &Job<'_>, findings: &mut Findings) {
    let is_reported = |message: &str| job.spec.errors_if_new.iter().any(|it| it.message == message);
    if let Some((message, hint)) = rules::inconsistency(job).filter(|(message, _)| !is_reported(message)) {
        findings.warn(SpecPath::of(["backups"]).at(job.name), "backup-source", message, hint);
    }
}

/// A node cannot know with which `keep` another cluster or an earlier backup of this name has written a repository.
pub(super) fn accept_keep(job: &Job<'_>, node: &NodeName, count: u64) -> Step {
    let subject = Subject::on(SubjectKind::Backup, job.name, node);
    let summary = Sentence::new(format!("let the old backups of {} expire", job.name)).on(node);
    Step::run(&subject, Verb::Remove, summary, Place::On(node.clone()), program::run(job.name, &["accept-keep"]))
        .because(Difference::changed("keep", "unknown", job.desired.keep.to_string()))
        .at_risk(
            Risk::Destructive,
            format!("{count} of the backups in {} will expire, unless you raise `keep`", job.location()),
        )
}

/// Warns about a backup that is installed on `nodes`, and is not in the spec.
pub(super) fn warn_omitted(cx: &PlanContext<'_>, (name, nodes): (&BackupName, &[&NodeName]), findings: &mut Findings) {
    let text_of = |path: &str| nodes.iter().find_map(|node| cx.query(node, &node::text_of(path)).known()?.clone());
    let text = text_of(&settings::path(name)).unwrap_or_default();
    let replaces = |job: &Job<'_>| {
        job.database.zip(job.service).is_some_and(|(database, (service, _))| {
            database.data_dir().as_str() == settings::value(&text, "data")
                && text_of(&database.settings_file(service))
                    .and_then(|config| database.archives_to(cx.spec, service, &config))
                    .is_some_and(|backups| !backups.contains(name))
        })
    };
    let fate = Job::all(cx.spec).find(replaces).map_or_else(
        || "keeps running".to_owned(),
        |job| format!("{} replaces it; the backups in {} stay behind", job.name, place(&text)),
    );
    let hint = format!("to end it, write `backups: {{{name}: {{state: absent}}}}`");
    findings.warn(SpecPath::default(), "omitted", format!("backup {name} is not in the spec, and {fate}"), hint);
}

fn place(text: &str) -> String {
    let [kind, user, host, port, bucket, base, below] =
        ["type", "user", "host", "host_port", "bucket", "base", "below"].map(|it| settings::value(text, it));
    let folder = [base.trim_end_matches('/'), below].concat();
    match kind {
        "ssh" => format!("{user}@{host}:{folder} (port {port})"),
        "s3" => format!("{host}:{port}/{bucket}{folder}"),
        _ => folder,
    }
}

fn numbers(Retention(RetentionRules { all, daily, weekly, monthly }): Retention) -> [u32; 4] {
    [all.hours, daily.into(), weekly.into(), monthly.into()]
}

/// What the spec lets expire, although the retention `kept` would not.
fn loss(cx: &PlanContext<'_>, job: &Job<'_>, kept: Retention) -> Option<String> {
    let keep = job.desired.keep;
    if numbers(kept).into_iter().zip(numbers(keep)).all(|(old, new)| old <= new) {
        return None;
    }
    let by_node = job.nodes.iter().filter_map(|node| {
        let [before, after] = [kept, keep].map(|it| cx.query(node, &fates(job, it)));
        Some((before.known()?.clone(), after.known()?.clone()))
    });
    let Some((before, after)) = by_node.max_by_key(|(before, _)| before.last().map(|(ended, _)| *ended)) else {
        return Some("backups may expire; no node could list them".to_owned());
    };
    let changed = || before.iter().zip(&after).filter(|((_, old), (_, new))| new < old).map(|(_, after)| after);
    let expiring: Vec<Timestamp> = changed().filter(|(_, fate)| *fate == BackupFate::Expired).map(|it| it.0).collect();
    let backups = match expiring[..] {
        [] => None,
        [only] => Some(format!("the backup of {only} will expire")),
        [first, .., last] => Some(format!("{} backups from {first} to {last} will expire", expiring.len())),
    };
    let is_shortened = job.database.is_some() && changed().any(|(_, fate)| *fate == BackupFate::Single);
    let start = after.iter().find(|(_, fate)| is_shortened && *fate == BackupFate::Recent);
    let archive = start.map(|(time, _)| format!("before {time}, only the times of backups can be restored"));
    backups.into_iter().chain(archive).reduce(|backups, archive| format!("{backups}; {archive}"))
}

/// When each backup in a node's last listing has ended, and what `keep` would do with it.
fn fates(job: &Job<'_>, keep: Retention) -> Query<Vec<(Timestamp, BackupFate)>> {
    let read = |output: &Output| {
        succeeded(output, QUERY.name)?;
        let read_line = |line: &str| match line.split('\t').collect::<Vec<_>>()[..] {
            ["recent", _, _, ended] => Ok((report::time(ended)?, BackupFate::Recent)),
            ["single", _, _, ended] => Ok((report::time(ended)?, BackupFate::Single)),
            ["expired", _, _, ended] => Ok((report::time(ended)?, BackupFate::Expired)),
            _ => Err(ReadError::Garbled(format!("`{line}`"))),
        };
        output.stdout.lines().map(read_line).collect()
    };
    let numbers =
        numbers(keep).into_iter().chain([job.desired.verify_schedule().is_some().into()]).map(|it| it.to_string());
    let command = Command::reads(Program::Script(QUERY), [job.name.to_string()].into_iter().chain(numbers));
    Query { command: command.with_input(RETENTION), read }
}
