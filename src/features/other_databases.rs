//! Databases that a service runs as an `ocf`, `systemd` or `lsb` resource. Their files can be on any of its volumes.

use super::backups::Job;
use crate::desired::other_databases::other_databases;
use crate::desired::roles::SpecRules;
use crate::desired::rules::database_volume;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::model::{BackupName, Findings, SpecPath};
use crate::observed::PlanContext;
use crate::report::roles::Notices;

/// Every command prints these warnings, because an ordinary one can do the harm.
pub(crate) const WARNINGS: [&str; 2] = ["undeclared-database", "live-database-files"];

const DUMP: &str = "add `stop: true` to the backup, or rely only on a dump that its `before` writes";

pub(super) struct OtherDatabases;

impl SpecRules for OtherDatabases {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for entry in other_databases(spec) {
            if entry.resource.settings().is_database() {
                for (name, volume) in entry.service.volumes(spec) {
                    database_volume::check(name, volume, "db-workload", "a database can read old file sizes", findings);
                }
            } else {
                let (message, hint) = undeclared(&entry);
                findings.warn(entry.path.clone(), "undeclared-database", message, hint);
            }
            for (backup, message) in live_copies(spec, &entry) {
                findings.warn(SpecPath::of(["backups"]).at(backup), "live-database-files", message, DUMP);
            }
        }
    }
}

/// A run shows only the number of the warnings about its spec.
impl Notices for OtherDatabases {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let mut notices = Vec::new();
        for entry in other_databases(cx.spec) {
            if !entry.resource.settings().is_database() {
                let (message, hint) = undeclared(&entry);
                notices.push(format!("{message}; {hint}"));
            }
            notices.extend(live_copies(cx.spec, &entry).map(|(_, message)| format!("{message}; {DUMP}")));
        }
        notices
    }
}

fn undeclared(ServiceResource { service_name, resource, .. }: &ServiceResource<'_>) -> (String, String) {
    let name = resource.settings().label();
    let message = format!(
        "{name} in service {service_name} looks like a database, and can lose data if bricks change while it runs"
    );
    let edit = match resource {
        Resource::Systemd(_) => format!(", as in `systemd: {{unit: {name}, database: true}}`"),
        Resource::Lsb(_) => format!(", as in `lsb: {{script: {name}, database: true}}`"),
        _ => String::new(),
    };
    (message, format!("add `database: true` to the resource{edit}, or `database: false` if it is none"))
}

/// The backups that copy the files of the database while it runs, each with a message.
fn live_copies<'a>(spec: &'a Spec, entry: &ServiceResource<'_>) -> impl Iterator<Item = (&'a BackupName, String)> {
    let is_its_volume = |job: &Job<'_>| entry.service.volumes(spec).any(|(name, _)| *name == job.mount.volume);
    Job::all(spec).filter(move |job| job.copies_live_database() && is_its_volume(job)).map(|Job { name, .. }| {
        let program = entry.resource.settings().label();
        (name, format!("backup {name} copies the files of {program} while it runs, so a restore can be corrupt"))
    })
}

#[cfg(test)]
mod tests {
    use crate::simulation::failover::cluster::{assert_shows, validate};
    use crate::simulation::migration::spec;

    fn findings(resource: &str) -> String {
        let backup = "backups: {nightly: {service: db, password: {env: PW}, repository: {directory: /nas}}}";
        validate(&(spec("replica: 3 | 1a 2a 3a", &format!("{{mount: data}}, {{{resource}}}")) + backup))
    }

    #[test]
    fn a_well_known_database_gets_warnings_until_the_spec_says_what_it_is() {
        for resource in ["systemd: mysql", "lsb: mysql", "ocf: {agent: heartbeat:mysql}"] {
            assert_shows(&findings(resource), &["looks like a database", "copies the files of mysql"]);
        }
        assert!(!findings("systemd: {unit: mysql, database: false}").contains("mysql"));
        let declared = findings("systemd: {unit: ledger, database: true}");
        assert_shows(&declared, &["copies the files of ledger", "its clients cache and reorder"]);
        assert!(!declared.contains("looks like"));
    }
}
