//! Refuses a `directory` that is on a node's own disk, such as the empty mount point of a NAS.
//!
//! A node with `remote` in its settings checks that before each job, so a plan asks only the other nodes.

use std::path::Path;

use super::lookups::Job;
use super::settings;
use crate::desired::sections::backups::BackupRepository;
use crate::model::{
    Cause, Command, NodeName, Output, Program, Query, Script, Step, Subject, SubjectKind, Verb, script,
};
use crate::observed::PlanContext;
use crate::tools::succeeded;

const QUERY: Script = script!("query-directory", "query-directory.sh");

pub(super) const HINT: &str =
    "mount the share there on every node; if the backups may be lost with a node, add `allowLocalRepository: true`";

/// The directory of the backup, unless the spec allows a local one.
pub(super) fn must_be_remote<'a>(job: &Job<'a>) -> Option<&'a str> {
    match &job.desired.repository {
        BackupRepository::Directory(path) if !job.desired.allow_local_repository => Some(path.as_str()),
        _ => None,
    }
}

/// The settings on `node`, if they have the same directory.
pub(super) fn settings_in_use(cx: &PlanContext<'_>, job: &Job<'_>, node: &NodeName) -> Option<String> {
    settings::installed(cx, job, node).filter(|text| Some(settings::value(text, "base")) == must_be_remote(job))
}

pub(super) fn refusal(cx: &PlanContext<'_>, job: &Job<'_>, node: &NodeName) -> Option<Step> {
    let path = must_be_remote(job)?;
    let is_checked = settings_in_use(cx, job, node).is_some_and(|text| !settings::value(&text, "remote").is_empty());
    // `apply` may have yet to mount a volume.
    if is_checked || cx.spec.mounts.values().any(|mount| Path::new(path).starts_with(mount.path.as_str())) {
        return None;
    }
    let read = |output: &Output| {
        succeeded(output, QUERY.name)?;
        Ok(match output.stdout.trim() {
            "missing" => Some("does not exist on"),
            "local" => Some("is on a disk of"),
            _ => None,
        })
    };
    let query = Query { command: Command::reads(Program::Script(QUERY), [path]), read };
    let because = format!("{path} {} {node}", (*cx.query(node, &query).known()?)?);
    let summary = format!("use {path} as the repository of backup {}", job.name);
    let subject = Subject::on(SubjectKind::Backup, job.name, node);
    Some(Step::blocked(&subject, Verb::Check, summary, Cause::Refused, because, HINT))
}

/// The refusals of the repositories that no node uses yet. One that is in use must not hold up repairs.
pub(super) fn obstacles(cx: &PlanContext<'_>) -> Vec<Step> {
    let is_new = |job: &Job<'_>| job.nodes.iter().all(|node| settings_in_use(cx, job, node).is_none());
    let new = Job::all(cx.spec).filter(|job| cx.intent.request.is_none() && is_new(job));
    new.filter_map(|job| job.nodes.iter().find_map(|node| refusal(cx, &job, node))).collect()
}
