//! Databases that a service runs as an `ocf`, `systemd` or `lsb` resource. Their files can be on any of its volumes.

use super::backups::Job;
use crate::desired::other_databases::{databases_on, other_databases};
use crate::desired::roles::SpecRules;
use crate::desired::rules::database_volume;
use crate::desired::{Resource, Spec};
use crate::model::{BackupName, Findings, SpecPath};
use crate::observed::PlanContext;
use crate::report::roles::Notices;

pub(super) struct OtherDatabases;

impl SpecRules for OtherDatabases {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        for entry in other_databases(spec) {
            for (name, _) in entry.service.volumes(spec) {
                database_volume::check(spec, name, "db-workload", "a database can read old file sizes", findings);
            }
        }
        for (backup, message, hint) in live_copies(spec) {
            findings.warn(SpecPath::of(["backups"]).at(backup), "live-database-files", message, hint);
        }
    }
}

/// `status` shows only the number of the warnings about its spec.
impl Notices for OtherDatabases {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        live_copies(cx.spec).map(|(_, message, hint)| format!("{message}; {hint}")).collect()
    }
}

/// The backups that copy the files of a database while it runs, each with a message and a hint.
fn live_copies(spec: &Spec) -> impl Iterator<Item = (&BackupName, String, &'static str)> {
    Job::all(spec).filter(|job| job.desired.stop == Some(false) && job.copies_live_database()).flat_map(move |job| {
        let (name, hint) = (job.name, job.advice_for_database());
        databases_on(spec, &job.mount.volume).map(move |entry| {
            let program = match entry.resource {
                Resource::Compose(it) if it.short_form.is_none() => entry.service_name.as_str(),
                other => other.settings().label(),
            };
            let message =
                format!("backup {name} copies the files of {program} while it runs, so a restore can be corrupt");
            (name, message, hint)
        })
    })
}

#[cfg(test)]
mod tests {
    use crate::simulation::failover::cluster::{assert_shows, validate};
    use crate::simulation::migration::spec;

    fn findings(resource: &str) -> String {
        let backup =
            "backups: {nightly: {service: db, stop: false, password: {env: PW}, repository: {directory: /nas}}}";
        validate(&(spec("replica: 3 | 1a 2a 3a", &format!("{{mount: data}}, {{{resource}}}")) + backup))
    }

    #[test]
    fn a_well_known_program_is_a_database_unless_the_spec_says_otherwise() {
        for resource in ["systemd: mysql", "lsb: mysql", "ocf: {agent: heartbeat:mysql}"] {
            assert_shows(&findings(resource), &["copies the files of mysql"]);
        }
        assert!(!findings("systemd: {unit: mysql, database: false}").contains("mysql"));
        assert_shows(&findings("systemd: {unit: ledger, database: true}"), &["copies the files of ledger"]);
    }

    #[test]
    fn a_database_can_have_its_files_in_a_mount_of_all_nodes() {
        for (resource, path, is_copied) in [
            ("ocf: {agent: heartbeat:mysql, parameters: {datadir: /srv/data/shop}}", "/srv/data", true),
            ("systemd: {unit: ledger, database: true}", "/srv/data", true),
            ("systemd: mariadb", "/var/lib/mysql", true),
            ("systemd: {unit: redis, database: false}", "/srv/data", false),
        ] {
            let spec = spec("replica: 3 | 1a 2a 3a", &format!("{{{resource}}}"))
                .replace("path: /data", &format!("path: {path}"));
            let backup =
                "backups: {nightly: {volume: data, stop: false, password: {env: PW}, repository: {directory: /nas}}}";
            assert_eq!(validate(&(spec + backup)).contains("copies the files of"), is_copied, "{resource}");
        }
    }
}
