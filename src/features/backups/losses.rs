//! Shows what a change of a backup's settings lets expire, or leaves behind.

use jiff::Timestamp;

use super::lookups::Job;
use super::{report, settings};
use crate::desired::sections::retention::{Retention, RetentionRules};
use crate::model::{
    Command, Difference, Findings, Output, Program, Query, ReadError, Risk, Script, SpecPath, Step, script,
};
use crate::observed::PlanContext;
use crate::tools::succeeded;

const QUERY: Script = script!("query-expiry", "scripts/retention.sh", "scripts/query-expiry.sh");

/// `scripts/retention.sh` describes these.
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
            let hint = "copy that folder to the new repository first, or add the new one as a second backup";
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

fn place(text: &str) -> String {
    let [kind, host, bucket, base, below] =
        ["type", "host", "bucket", "base", "below"].map(|it| settings::value(text, it));
    let folder = [base.trim_end_matches('/'), below].concat();
    match kind {
        "ssh" => format!("{host}:{folder}"),
        "s3" => format!("{host}/{bucket}{folder}"),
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
        output.stdout.lines().filter(|line| !line.starts_with("good\t")).map(read_line).collect()
    };
    let numbers = numbers(keep).into_iter().chain([job.desired.verify.is_some().into()]).map(|it| it.to_string());
    Query { command: Command::reads(Program::Script(QUERY), [job.name.to_string()].into_iter().chain(numbers)), read }
}
