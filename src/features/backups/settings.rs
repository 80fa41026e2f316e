//! The files from which the script on a node reads its part of the spec.

use super::lookups::Job;
use super::program::folder;
use super::role::DatabaseBackup;
use super::rules::host_key;
use crate::desired::sections::backups::BackupRepository;
use crate::model::NodeName;
use crate::tools::MARK;

/// If several nodes mount a volume, each waits this many seconds longer for a due backup than the one before it.
const TURN: usize = 600;

/// The path and the text of each file.
pub(super) fn files(job: &Job<'_>, node: &NodeName) -> Vec<(String, String)> {
    let lines = values(job, node).into_iter().map(|(key, value)| [key, "=", &value, "\n"].concat());
    let text = format!("{MARK} backup {}\n{}", job.name, lines.collect::<String>());
    let mut files = vec![(format!("{}/backup.settings", folder(job.name)), text)];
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
    let turn = job.nodes.iter().position(|it| *it == node).filter(|_| job.service.is_none()).unwrap_or(0);
    let mut values = vec![
        ("kind", job.database.map_or("files", DatabaseBackup::kind).to_owned()),
        ("volume", job.mount.volume.to_string()),
        ("root", job.mount.path.to_string()),
        ("period", desired.schedule.period.to_string()),
        ("offset", desired.schedule.offset.to_string()),
        ("delay", (turn * TURN).to_string()),
        ("keep_days", desired.keep.days.to_string()),
        ("scratch", scratch(job)),
        ("below", job.below()),
    ];
    if let Some(verify) = &desired.verify {
        values.extend([("verify_period", verify.period.to_string()), ("verify_offset", verify.offset.to_string())]);
    }
    if let Some((database, (service, _))) = job.database.zip(job.service) {
        values.extend(database.script_settings(service));
    }
    values.extend(of_repository(&desired.repository));
    values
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
            let (host, port) = s3.server().map(|(host, port)| (host.to_string(), port.to_string())).unwrap_or_default();
            vec![
                ("type", "s3".to_owned()),
                ("base", s3.path.as_ref().map(ToString::to_string).unwrap_or_default()),
                ("host", host),
                ("host_port", port),
                ("bucket", s3.bucket.clone()),
                ("region", s3.region.clone().unwrap_or_else(|| "us-east-1".to_owned())),
            ]
        }
    }
}
