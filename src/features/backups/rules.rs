//! The rules for the section `backups`.

use std::net::IpAddr;

use super::lookups::Job;
use crate::desired::rules::invalid_ca;
use crate::desired::sections::backups::{Backup, BackupRepository, S3Repository, SshRepository, UriStyle};
use crate::desired::{Exception, Spec};
use crate::model::{BackupName, Findings, SpecPath};

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, backup) in &spec.backups {
        let path = SpecPath::of(["backups"]).at(name);
        check_source(spec, (name, backup), &path, findings);
        let at = path.at("repository");
        let (host, directory) = match &backup.repository {
            BackupRepository::Directory(directory) => {
                if !directory.as_str().starts_with('/') || directory.as_str() == "/" {
                    let hint = "write the path at which the nodes mount it, such as `/mnt/nas`";
                    findings.error(at.at("directory"), "bad-value", "this is not a directory below `/`", hint);
                }
                (None, Some(directory.as_str()).filter(|_| !backup.allow_local_repository))
            }
            BackupRepository::Ssh(ssh) => {
                check_ssh(ssh, &at.at("ssh"), findings);
                (Some(ssh.host.clone()), None)
            }
            BackupRepository::S3(s3) => {
                check_s3(s3, &at.at("s3"), findings);
                (s3.server().map(|server| server.host), None)
            }
        };
        let node = host.and_then(|host| spec.nodes.keys().find(|node| spec.is_called(node, host.as_str())));
        if let Some(place) = node.map(ToString::to_string).or_else(|| protected_place(spec, directory?)) {
            let message = format!("the repository is on {place}, so one failure can destroy the data and its backups");
            findings.warn(at, "repository-in-cluster", message, "use a host or a bucket outside the cluster");
        }
        if let Some(place) = backup.scratch.as_ref().and_then(|scratch| protected_place(spec, scratch.as_str())) {
            let message = format!("a test restore could fill {place}");
            findings.warn(path.at("scratch"), "scratch-in-cluster", message, "use a directory on another disk");
        }
    }
}

/// The volume or the disk of a brick that contains `directory`.
fn protected_place(spec: &Spec, directory: &str) -> Option<String> {
    let is_in = |folder: &str| !folder.is_empty() && format!("{directory}/").starts_with(&format!("{folder}/"));
    let mount = spec.mounts.values().find(|mount| is_in(mount.path.as_str()));
    mount.map(|mount| format!("volume {}", mount.volume)).or_else(|| {
        let mut bricks = spec.present_volumes().flat_map(|(_, volume)| &volume.bricks);
        let brick = bricks.find(|brick| brick.path.as_str().rsplit_once('/').is_some_and(|(disk, _)| is_in(disk)))?;
        Some(format!("the disk of brick {}", brick.path))
    })
}

fn check_source(spec: &Spec, (name, backup): (&BackupName, &Backup), path: &SpecPath, findings: &mut Findings) {
    let services = || spec.present_services().map(|(name, _)| name.as_str());
    let volumes = || spec.present_volumes().map(|(name, _)| name.as_str());
    match (&backup.service, &backup.volume, Job::named(spec, name)) {
        (None, None, _) | (Some(_), Some(_), _) => {
            let hint = "write either `service: NAME` or `volume: NAME`";
            findings.error(path.clone(), "backup-source", "a backup has one service or one volume", hint);
        }
        (.., Some(job)) => check_job(&job, path, findings),
        (Some(service), ..) if !services().any(|name| name == service.as_str()) => {
            let otherwise = if service.as_str() == "all" { "write `services: all`" } else { "add it to `services`" };
            let hint = findings.did_you_mean(service.as_str(), services(), otherwise);
            findings.error(path.at("service"), "backup-source", format!("there is no service `{service}`"), hint);
        }
        (Some(service), ..) => {
            let message = format!("service {service} has neither a database on a volume nor exactly one mount");
            findings.error(
                path.at("service"),
                "backup-source",
                message,
                "write a backup with `volume: NAME` for each volume",
            );
        }
        (_, Some(volume), _) if !volumes().any(|name| name == volume.as_str()) => {
            let hint = findings.did_you_mean(volume.as_str(), volumes(), "add it to `volumes`");
            findings.error(path.at("volume"), "backup-source", format!("there is no volume `{volume}`"), hint);
        }
        (_, Some(volume), _) => {
            findings.error(
                path.at("volume"),
                "backup-source",
                format!("no node mounts volume {volume}"),
                "add it to `mounts`",
            );
        }
    }
}

fn check_job(job: &Job<'_>, path: &SpecPath, findings: &mut Findings) {
    let Some(database) = job.database else { return check_files(job, path, findings) };
    for (key, _) in [("before", job.desired.before.is_some()), ("stop", job.stops())].iter().filter(|it| it.1) {
        let hint = "remove it; the backup of a database is consistent without it";
        findings.error(path.at(key), "backup-source", format!("`{key}` is only for a backup of files"), hint);
    }
    let is_twin = |other: &Job<'_>| {
        let (own, its) = (job.desired, other.desired);
        other.name < job.name && its.service == own.service && its.repository == own.repository
    };
    if let Some(other) = Job::all(job.spec).find(is_twin) {
        let message = format!("backup {} is in the same place, so one failure can destroy both", other.name);
        findings.warn(path.at("repository"), "second-backup", message, "use another host or bucket");
    }
    database.check_backup((job.name, job.desired), path, findings);
}

fn check_files(job: &Job<'_>, path: &SpecPath, findings: &mut Findings) {
    if let Some(service) = job.other_services().next().filter(|_| job.stops()) {
        let message = format!("service {service} also uses volume {}, and would not be stopped", job.mount.volume);
        let hint = "write `stop: false`, or give the service its own volume";
        findings.error(path.at("stop"), "backup-source", message, hint);
    } else if job.stops() && job.first_program().is_none() {
        let message = format!("no service has a program behind its mount of volume {}", job.mount.volume);
        findings.error(path.at("stop"), "backup-source", message, "remove `stop`");
    } else if let Some((message, hint)) = inconsistency(job) {
        findings.error_if_new(path.clone(), "backup-source", message, hint);
    }
    if let Some(share) = job.interrupted_share() {
        let key = share.resource.key();
        let message = format!("backup {} stops the programs before `{key}`, and so also its shares", job.name);
        let hint = format!("list `{key}` and `ip` before the other programs, or write `stop: true` in the backup");
        findings.warn(share.path, "backup-source", message, hint);
    }
    for (service, ..) in job.left_out().filter(|_| !job.spec.exceptions.contains_key(&Exception::NoBackup)) {
        if job.spec.backups.values().all(|it| it.service.as_ref() != Some(service)) {
            let message =
                format!("backup {} leaves out the database of service {service}, which has no backup", job.name);
            let hint = format!("add a backup with `service: {service}`");
            findings.warn(path.at("volume"), "database-left-out", message, hint);
        }
    }
    check_bucket_for_restic(job.desired, path, findings);
}

/// The message and the hint for a backup whose files may not restore.
pub(super) fn inconsistency(job: &Job<'_>) -> Option<(String, &'static str)> {
    let message = format!(
        "backup {} cannot stop all programs that write to volume {}, so a restore can be corrupt",
        job.name, job.mount.volume
    );
    let hint = "give the program its own volume, write a dump with `before`, or accept that with `stop: false`";
    job.is_inconsistent().then_some((message, hint))
}

pub(crate) fn check_bucket_for_restic(backup: &Backup, path: &SpecPath, findings: &mut Findings) {
    if matches!(&backup.repository, BackupRepository::S3(s3) if !restic_accepts(&s3.bucket)) {
        let hint = "use 3 to 63 characters, with a letter or a digit at each end and around each dot";
        findings.error(
            path.at("repository").at("s3").at("bucket"),
            "bad-repository",
            "restic refuses this bucket",
            hint,
        );
    }
}

/// As `CheckValidBucketName` of its library minio-go.
fn restic_accepts(bucket: &str) -> bool {
    (3..=63).contains(&bucket.len())
        && bucket.trim_matches(['-', '_', '.', ':']) == bucket
        && !["..", ".-", "-."].iter().any(|pair| bucket.contains(pair))
        && bucket.parse::<IpAddr>().is_err()
}

fn is_word(text: &str, others: &str) -> bool {
    !text.is_empty() && !text.starts_with('-') && text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c))
}

fn check_ssh(ssh: &SshRepository, path: &SpecPath, findings: &mut Findings) {
    if !is_word(&ssh.user, "-_.@+") {
        let hint = "use letters, digits, `-`, `_`, `.`, `@` and `+`";
        findings.error(path.at("user"), "bad-repository", "this is not the name of a user", hint);
    }
    if ssh.port == Some(0) {
        findings.error(path.at("port"), "bad-repository", "no server has port 0", "leave it out for port 22");
    }
    if host_key(ssh).is_none() {
        let hint = format!("paste a line that `ssh-keyscan {}` prints", ssh.host);
        findings.error(path.at("hostKey"), "bad-repository", "this is not a public SSH key", hint);
    }
}

/// The type and the value of the host's key, from a line of a `.pub` file or of `known_hosts`.
pub(super) fn host_key(ssh: &SshRepository) -> Option<String> {
    let words: Vec<&str> = ssh.host_key.split_whitespace().collect();
    let is_type = |word: &str| is_word(word, "-.@") && ["ssh-", "ecdsa-", "sk-"].iter().any(|it| word.starts_with(it));
    let is_key = |pair: &&[&str]| is_type(pair[0]) && pair[1].starts_with("AAAA") && is_word(pair[1], "+/=");
    words.windows(2).find(is_key).map(|pair| pair.join(" "))
}

fn check_s3(s3: &S3Repository, path: &SpecPath, findings: &mut Findings) {
    let mut error = |key, message: &str, hint| findings.error(path.at(key), "bad-repository", message, hint);
    match s3.server() {
        None => {
            error("endpoint", "this is not a server", "write `https://HOST` or `https://HOST:PORT`, without a path");
        }
        Some(server) if s3.uri_style == Some(UriStyle::Host) && server.host.as_str().parse::<IpAddr>().is_ok() => {
            error("uriStyle", "a bucket cannot be part of an IP address", "write `path`, or a host name in `endpoint`");
        }
        Some(_) => {}
    }
    if s3.region_of_endpoint().is_some_and(|region| region != s3.region()) {
        error("region", "the endpoint is in another region", "write the endpoint of the bucket's region");
    }
    if !is_word(&s3.bucket, "-_.:") {
        error("bucket", "this is not the name of a bucket", "write only the name; a folder belongs in `path`");
    }
    if s3.region.as_ref().is_some_and(|region| !is_word(region, "-_.")) {
        error("region", "this is not the name of a region", "write a name such as `eu-central-1`");
    }
    if let Some((message, hint)) = s3.ca.as_deref().and_then(invalid_ca) {
        error("ca", message, hint);
    }
}
