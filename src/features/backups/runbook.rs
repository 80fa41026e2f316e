//! The commands for a restore with pgBackRest or restic alone.

use super::lookups::Job;
use super::{program, settings};
use crate::desired::pacemaker_ids;
use crate::features::postgresql::state::resource_id;
use crate::model::{Chapter, Instruction};
use crate::tools::pacemaker::HELD;

pub(super) fn restore_by_hand(job: &Job<'_>) -> Chapter {
    let on = format!("the node that has mounted {}", job.mount.path);
    let step = |says: &str, commands: &[String]| Instruction {
        says: says.to_owned(),
        on: on.clone(),
        commands: commands.to_vec(),
    };
    let (name, live) = (job.name, format!("{}/live", program::folder(job.name)));
    let elsewhere = format!("On another machine, use {} and the password of the backup.", job.location());
    let mut steps = match job.database.zip(job.service) {
        Some((database, (service, desired))) => {
            let (data, id) = (&database.data_dir, resource_id(service, desired));
            let tool = format!("runuser -u postgres -- pgbackrest --config={live}/pgbackrest.conf --stanza={name}");
            let role = |role| format!("crm_resource --resource {id} --meta -p target-role -v {role} --wait");
            let restore = format!("{tool} restore --type=time --target='TIME' --target-action=promote");
            let folder = format!("install -d -o postgres -g postgres -m 700 {data}");
            vec![
                step(&format!("List the backups. {elsewhere}"), &[format!("{tool} info")]),
                step(
                    "Stop the database, and keep its files.",
                    &[role("Stopped"), format!("mv {data} {data}.old"), folder],
                ),
                step(
                    "Restore to a TIME such as `2030-01-31 14:05:00+00`. For the latest state, leave out the last three \
                     options.",
                    &[restore],
                ),
                step("Start the database. It replays the archive first.", &[role("Started")]),
            ]
        }
        None => vec![
            step(
                &format!("List the backups. {elsewhere}"),
                &[format!(". {live}/restic.env"), "restic snapshots --tag complete".to_owned()],
            ),
            step(
                "Restore the backup with this ID, and copy the files that you need.",
                &[format!("restic restore ID --target {}/restored", settings::scratch(job))],
            ),
        ],
    };
    if let Some(id) = job.service.and_then(|(name, it)| pacemaker_ids::after_mount(name, it, job.mount_name)) {
        let says = format!(
            "Only if `bricklayer backup restore` was interrupted: {}/.bricklayer-restore has the old and the new data. \
             Move one of them into place, and let the service start.",
            job.mount.path
        );
        let delete = |meta| format!("crm_resource --resource {id} --meta --delete-parameter {meta}");
        steps.push(step(&says, &[delete(HELD), delete("target-role")]));
    }
    Chapter { title: format!("Restore {} from backup {name}", job.source()), steps }
}
