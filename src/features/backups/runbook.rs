//! The commands for a restore with pgBackRest or restic alone.

use super::lookups::Job;
use super::{program, settings};
use crate::desired::pacemaker_ids;
use crate::features::postgresql::Postgresql;
use crate::features::postgresql::lookups::settings_file;
use crate::features::postgresql::server::program_for;
use crate::features::postgresql::state::resource_id;
use crate::model::{Chapter, Instruction, ServiceName};
use crate::tools::pacemaker::HELD;

/// What to do, and the commands for it.
type ManualStep = (String, Vec<String>);

pub(super) fn restore_by_hand(job: &Job<'_>) -> Chapter {
    let list = format!("List the backups. On another machine, use {} and the password of the backup.", job.location());
    let mut steps = match job.database.zip(job.service) {
        Some((database, (name, service))) => of_database(job, list, (name, database), &resource_id(name, service)),
        None => of_files(job, list),
    };
    let folder = format!("{}/.bricklayer-restore", job.mount.path);
    let says = "Only if `bricklayer backup restore` was interrupted: rename its folder, so that nobody can continue or \
                cancel it. Then move `old/data` or `new/data` from there into place. Delete the rest later.";
    steps.push((says.to_owned(), vec![format!("mv -T {folder} {folder}.kept")]));
    if let Some(id) = job.service.and_then(|(name, it)| pacemaker_ids::after_mount(name, it, job.mount_name)) {
        let delete = |name| meta(&id, &format!("--delete-parameter {name}"));
        steps.push((
            "After such an interruption, let the service start.".to_owned(),
            vec![delete(HELD), delete("target-role")],
        ));
    }
    let on = format!("the node that has mounted {}", job.mount.path);
    let steps = steps.into_iter().map(|(says, commands)| Instruction { says, on: on.clone(), commands }).collect();
    Chapter { title: format!("Restore {} from backup {}", job.source(), job.name), steps }
}

/// Without `--force`, `crm_resource` would change the attribute of the whole group.
fn meta(id: &str, change: &str) -> String {
    format!("crm_resource --resource {id} --force --meta {change}")
}

fn of_database(
    job: &Job<'_>,
    list: String,
    (service, database): (&ServiceName, &Postgresql),
    id: &str,
) -> Vec<ManualStep> {
    let (name, data, port) = (job.name, &database.data_dir, database.port);
    let tool = format!(
        "runuser -u postgres -- pgbackrest --config={}/live/pgbackrest.conf --stanza={name}",
        program::folder(name)
    );
    let pg_ctl = |words: &str| format!("su postgres -c '{} -D {data} {words}'", program_for("pg_ctl", data.as_str()));
    let wait = || "crm_resource --wait".to_owned();
    let stop = vec![
        meta(id, "--set-parameter target-role --parameter-value Stopped"),
        wait(),
        format!("test ! -e {data}/postmaster.pid && mv {data} {data}.old"),
        format!("install -d -o postgres -g postgres -m 700 {data}"),
    ];
    let options = format!("-c config_file={} -c listen_addresses= -c hot_standby=off", settings_file(service));
    let replay = vec![
        pg_ctl(&format!("-l ~/recovery.log -o \"{options}\" start")),
        format!("until pg_isready -p {port} || test ! -e {data}/postmaster.pid; do sleep 1; done"),
        pg_ctl("stop"),
    ];
    let restore = "Restore to a TIME such as `2030-01-31 14:05:00+00`. For the latest state, leave out the last three \
                   options.";
    let why = "Replay the archive. Do not leave that to Pacemaker, whose agent deletes `backup_label` and so corrupts \
               the database. If the server ends early, ~postgres/recovery.log has the reason.";
    vec![
        (list, vec![format!("{tool} info")]),
        ("Stop the database, and keep its files.".to_owned(), stop),
        (restore.to_owned(), vec![format!("{tool} restore --type=time --target='TIME' --target-action=promote")]),
        (why.to_owned(), replay),
        ("Start the database.".to_owned(), vec![meta(id, "--delete-parameter target-role"), wait()]),
    ]
}

fn of_files(job: &Job<'_>, list: String) -> Vec<ManualStep> {
    let environment = format!(". {}/live/restic.env", program::folder(job.name));
    let restore = format!("restic restore ID --target {}/restored", settings::scratch(job));
    vec![
        (list, vec![environment, "restic snapshots --tag complete".to_owned()]),
        ("Restore the backup with this ID, and copy the files that you need.".to_owned(), vec![restore]),
    ]
}
