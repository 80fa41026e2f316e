//! The commands for a restore, and for a new node, without bricklayer.

use super::lookups::Job;
use super::role::ManualStep;
use super::{program, rules, settings};
use crate::desired::sections::backups::{Backup, BackupRepository, UriStyle};
use crate::model::{Chapter, Instruction};
use crate::report::runbook::step;
use crate::tools::node::runtime::Runtime;
use crate::tools::pacemaker::HoldReason;

pub(super) fn restore_by_hand(job: &Job<'_>) -> Chapter {
    let list = format!("List the backups. On another machine, use {} and the password of the backup.", address(job));
    let mut steps = match job.database.zip(job.service) {
        Some((database, (service, _))) => database.restore_by_hand(job.spec, service, job.name, list),
        None => of_files(job, list),
    };
    if job.desired.before.is_some() {
        let says = "Show the command that has run before each backup. If it has written a dump, load that.".to_owned();
        steps.push((says, vec![format!("cat {}/before", program::folder(job.name))]));
    }
    let folder = job.staging();
    let says = "Only if `bricklayer backup restore` was interrupted: rename its folder, so that nobody can continue or \
                cancel it. Then move `old/data` or `new/data` from there into place. Delete the rest later.";
    steps.push((says.to_owned(), vec![format!("mv -T {folder} {folder}.kept")]));
    if let Some(id) = job.first_program() {
        let delete = |name| meta(&id, &format!("--delete-parameter {name}"));
        steps.push((
            "After such an interruption, let the service start.".to_owned(),
            HoldReason::Restore.marks().chain(["target-role"]).map(delete).collect(),
        ));
    }
    let on = format!("the node that has mounted {}", job.mount.path);
    let steps = steps.into_iter().map(|(says, commands)| Instruction { says, on: on.clone(), commands }).collect();
    Chapter { title: format!("Restore {} from backup {}", job.source(), job.name), steps }
}

pub(super) fn set_up_by_hand(job: &Job<'_>) -> Chapter {
    let (Backup { schedule, keep, .. }, stop) = (job.desired, job.stops());
    let verify = job.desired.verify_schedule().map_or_else(|| "never".to_owned(), String::from);
    let says = format!(
        "The backup has `schedule: {}`, `keep: {keep}`, `verify: {verify}`, `stop: {stop}` and `scratch: {}`. Pack its \
         files, which include the secrets, and bring them to the new node.",
        String::from(schedule.clone()),
        settings::scratch(job)
    );
    let pack = format!(
        "(umask 077; tar -cPf backup.tar {} {} {})",
        program::FILE,
        Runtime::Python.folder(),
        program::folder(job.name)
    );
    let packages: Vec<_> = job.helpers().into_iter().filter_map(|it| it.candidates().next()).collect();
    let install = format!("Install {}, and schedule the backup. Then delete both archives.", packages.join(", "));
    let unpack = ["tar -xPf backup.tar".to_owned(), format!("{} {} configure", program::FILE, job.name)];
    let steps = vec![step(says, "a working node", [pack]), step(install, "the new node", unpack)];
    Chapter { title: format!("Set up backup {} on a new node", job.name), steps }
}

/// All that another machine needs to reach the repository, apart from the secrets.
fn address(job: &Job<'_>) -> String {
    let details = match &job.desired.repository {
        BackupRepository::Directory(_) => return job.location(),
        BackupRepository::Ssh(ssh) => {
            format!("SFTP, port {}, host key {}", ssh.port.unwrap_or(22), rules::host_key(ssh).unwrap_or_default())
        }
        BackupRepository::S3(s3) => {
            let style = s3.uri_style.unwrap_or(UriStyle::Path).word();
            let authority = if s3.ca.is_some() { ", the authority in `ca` of the spec" } else { "" };
            format!("endpoint {}, region {}, URI style {style}{authority}", s3.endpoint, s3.region())
        }
    };
    format!("{} ({details})", job.location())
}

/// Without `--force`, `crm_resource` would change the attribute of the whole group.
pub(crate) fn meta(id: &str, change: &str) -> String {
    format!("crm_resource --resource {id} --force --meta {change}")
}

fn of_files(job: &Job<'_>, list: String) -> Vec<ManualStep> {
    let environment = format!(". {}/live/restic.env", program::folder(job.name));
    let restore = format!("restic restore ID --no-lock --target {}/restored", settings::scratch(job));
    vec![
        (list, vec![environment, "restic snapshots --no-lock --tag complete".to_owned()]),
        ("Restore the backup with this ID, and copy the files that you need.".to_owned(), vec![restore]),
    ]
}
