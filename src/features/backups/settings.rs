//! The files from which the program on a node reads its part of the spec.

use super::directory;
use super::lookups::Job;
use super::program::folder;
use super::role::DatabaseBackup;
use super::rules::host_key;
use crate::desired::sections::backups::{BackupRepository, S3Server};
use crate::desired::sections::retention::{Retention, RetentionPeriod, RetentionRules};
use crate::model::{BackupName, NodeName};
use crate::observed::PlanContext;
use crate::tools::node::helpers::RESTIC;
use crate::tools::{MARK, node};

/// If several nodes mount a volume, each waits this many seconds longer for a due backup than the one before it.
const TURN: usize = 600;
const COUNTS: [&str; 3] = ["keep_daily", "keep_weekly", "keep_monthly"];

pub(super) fn path(name: &BackupName) -> String {
    format!("{}/backup.settings", folder(name))
}

pub(super) fn installed(cx: &PlanContext<'_>, job: &Job<'_>, node: &NodeName) -> Option<String> {
    cx.query(node, &node::text_of(&path(job.name))).known()?.clone()
}

/// It lacks the keys in `omitted`.
pub(super) fn text(job: &Job<'_>, node: &NodeName, omitted: &[&str]) -> String {
    let values = values(job, node).into_iter().filter(|(key, _)| !omitted.contains(key));
    let lines = values.map(|(key, value)| [key, "=", &value, "\n"].concat());
    format!("{MARK} backup {}\n{}", job.name, lines.collect::<String>())
}

/// The value of `key` in such a text.
pub(crate) fn value<'a>(text: &'a str, key: &str) -> &'a str {
    text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).unwrap_or_default()
}

pub(crate) fn retention(text: &str) -> Option<Retention> {
    let days = value(text, "keep_days").parse::<u32>().ok();
    let hours = value(text, "keep_hours").parse().ok().or_else(|| days?.checked_mul(24))?;
    let [daily, weekly, monthly] = COUNTS.map(|key| value(text, key).parse().unwrap_or(0));
    Some(Retention(RetentionRules { all: RetentionPeriod { hours }, daily, weekly, monthly }))
}

/// The path and the text of the files for values with several lines.
pub(super) fn further_files(job: &Job<'_>) -> Vec<(String, String)> {
    let before = job.desired.before.iter();
    let mut files: Vec<_> = before.map(|it| (format!("{}/before", folder(job.name)), format!("{it}\n"))).collect();
    if let BackupRepository::S3(s3) = &job.desired.repository {
        files.push((format!("{}/ca.pem", folder(job.name)), s3.ca.clone().unwrap_or_default()));
    }
    files
}

pub(super) fn scratch(job: &Job<'_>) -> String {
    job.desired.scratch.as_ref().map_or("/var/cache", |path| path.as_str()).to_owned()
}

fn values(job: &Job<'_>, node: &NodeName) -> Vec<(&'static str, String)> {
    let desired = job.desired;
    let RetentionRules { all: RetentionPeriod { hours }, daily, weekly, monthly } = desired.keep.0;
    let turn = job.nodes.iter().position(|it| *it == node).filter(|_| job.service.is_none()).unwrap_or(0);
    let mut values = vec![
        ("kind", job.database.map_or("files", DatabaseBackup::kind).to_owned()),
        ("volume", job.mount.volume.to_string()),
        ("root", job.mount.path.to_string()),
        ("period", desired.schedule.period.to_string()),
        ("offset", desired.schedule.offset.to_string()),
        ("delay", (turn * TURN).to_string()),
        ("keep_days", hours.div_ceil(24).to_string()),
        ("scratch", scratch(job)),
        ("below", job.below()),
    ];
    values.extend((hours % 24 > 0).then(|| ("keep_hours", hours.to_string())));
    let counts = COUNTS.into_iter().zip([daily, weekly, monthly]).filter(|(_, count)| *count > 0);
    values.extend(counts.map(|(key, count)| (key, count.to_string())));
    if let Some(verify) = desired.verify_schedule() {
        values.extend([("verify_period", verify.period.to_string()), ("verify_offset", verify.offset.to_string())]);
    }
    if let Some((database, (service, _))) = job.database.zip(job.service) {
        values.extend(database.script_settings(service));
        values.extend(lock_holders(job).filter(|_| database.tool() == RESTIC));
    } else {
        values.extend(of_files(job));
    }
    values.extend(of_repository(&desired.repository));
    values.extend(directory::must_be_remote(job).map(|_| ("remote", "yes".to_owned())));
    values
}

/// The hosts whose locks in restic are stale for the node that has the volume.
fn lock_holders(job: &Job<'_>) -> Option<(&'static str, String)> {
    let short_name = |node: &&NodeName| node.as_str().split('.').next().unwrap_or_default().to_ascii_lowercase();
    job.service.map(|_| ("nodes", job.nodes.iter().map(short_name).collect::<Vec<_>>().join(" ")))
}

fn of_files(job: &Job<'_>) -> impl Iterator<Item = (&'static str, String)> {
    let values = [
        lock_holders(job),
        job.desired.before.as_ref().map(|_| ("before", "yes".to_owned())),
        job.first_stopped().filter(|_| job.stops()).map(|id| ("stop", id)),
        job.first_stopped().filter(|_| !job.stops() && job.stops_without_snapshot()).map(|id| ("fallback_stop", id)),
        job.has_database_files().then(|| ("has_database", "yes".to_owned())),
        Some(("databases", database_paths(job))).filter(|(_, paths)| !paths.is_empty()),
    ];
    values.into_iter().flatten()
}

/// The paths on the volume that a backup of files leaves out, with tabs between them.
pub(super) fn database_paths(job: &Job<'_>) -> String {
    let paths = job.left_out().flat_map(|(_, database, below)| {
        [""].iter().chain(database.work_suffixes()).map(move |suffix| [below, suffix].concat())
    });
    paths.collect::<Vec<_>>().join("\t")
}

fn of_repository(repository: &BackupRepository) -> Vec<(&'static str, String)> {
    match repository {
        BackupRepository::Directory(path) => vec![("type", "directory".to_owned()), ("base", path.to_string())],
        BackupRepository::Ssh(ssh) => vec![
            ("type", "ssh".to_owned()),
            ("base", ssh.path.to_string()),
            ("host", ssh.host.to_string()),
            ("host_port", ssh.port.unwrap_or(22).to_string()),
            ("user", ssh.user.clone()),
            ("host_key", host_key(ssh).unwrap_or_default()),
        ],
        BackupRepository::S3(s3) => {
            let Some(S3Server { has_tls, host, port }) = s3.server() else { return Vec::new() };
            let mut values = vec![
                ("type", "s3".to_owned()),
                ("base", s3.folder()),
                ("host", host.to_string()),
                ("host_port", port.to_string()),
                ("bucket", s3.bucket.clone()),
                ("region", s3.region()),
            ];
            values.extend((!has_tls).then(|| ("scheme", "http".to_owned())));
            values.extend(s3.uri_style.map(|style| ("uri_style", style.word().to_owned())));
            values
        }
    }
}
