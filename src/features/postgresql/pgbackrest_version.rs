//! Checks that pgBackRest supports the version of a database. Otherwise, archiving fails and the WAL fills the volume.

use super::lookups::settings_file;
use super::server::ServerPrograms;
use super::state::Database;
use super::upgrade::platform::{self, StoredDatabase};
use super::{archiving, upgrade};
use crate::model::{Command, NodeName, Output, Program, Query, Step};
use crate::plan::preflight::obstacle::obstacle;
use crate::tools::{node, succeeded};

const PACKAGE: &str = "pgbackrest";
/// The first release of pgBackRest that reads the control file of each PostgreSQL, by its release notes. The script
/// of the backups needs 2.41 anyway, for `annotate`.
const FIRST_RELEASES: [(u32, &str); 6] =
    [(13, "2.41"), (14, "2.41"), (15, "2.41"), (16, "2.46"), (17, "2.53.1"), (18, "2.55")];
const HINT: &str = "add a source with a newer one, such as apt.postgresql.org, and run \
                    `apt-get update && apt-get install pgbackrest` there";

/// Refuses a new backup or a conversion. A database that already archives in this version gets only a notice.
pub(super) fn obstacles(database: &Database<'_>) -> Vec<Step> {
    let is_new = |version| {
        let stored = StoredDatabase::observed(database.cx, database.name);
        (!is_archiving(database) || stored.is_some_and(|it| it.version < version))
            && !upgrade::planner::is_converting(database)
    };
    let check = |node: &&NodeName| {
        let (_, because) = unsupported(database, node).filter(|(version, _)| is_new(*version))?;
        Some(obstacle(node, "pgBackRest", because, HINT.to_owned()).part(format!("{PACKAGE}-{}", database.name)))
    };
    database.nodes.iter().filter_map(check).collect()
}

pub(super) fn notice(database: &Database<'_>) -> Option<String> {
    database.nodes.iter().find_map(|node| unsupported(database, node)).map(|(_, because)| format!("{because}; {HINT}"))
}

/// A backup continues if the spec omits it.
fn is_archiving(Database { cx, name, nodes, .. }: &Database<'_>) -> bool {
    let query = node::text_of(&settings_file(name));
    let configs = nodes.iter().filter_map(|node| cx.query(node, &query).known()?.clone());
    configs.flat_map(|config| archiving::backups_in(&config)).any(|backup| !cx.spec.absent.backups.contains(&backup))
}

/// The version of PostgreSQL that `node` should run but cannot back up, and why.
fn unsupported(database: &Database<'_>, node: &NodeName) -> Option<(u32, String)> {
    let Database { cx, name, desired, .. } = *database;
    let facts = cx.node_facts(node);
    let facts = facts.known()?;
    let version = ServerPrograms::of(facts, desired.version)?.version?;
    let has_backup = || cx.spec.backups.values().any(|it| it.service.as_ref() == Some(name)) || is_archiving(database);
    if !has_backup() || platform::awaits_release(cx, (name, desired), facts) {
        return None;
    }
    let release = facts.packages.get(PACKAGE).cloned().or_else(|| cx.query(node, &available()).known()?.clone())?;
    let first = needed_instead_of(&release, version)?;
    let needs = format!("the backup of service {name} needs pgBackRest {first} for PostgreSQL {version}");
    Some((version, format!("{needs}, but the package on {node} is {release}")))
}

fn needed_instead_of(release: &str, version: u32) -> Option<&'static str> {
    let numbers = |text: &str| -> Vec<u32> {
        let upstream = text.rsplit(':').next().and_then(|it| it.split(['-', '+', '~']).next()).unwrap_or_default();
        upstream.split('.').map_while(|number| number.parse().ok()).collect()
    };
    FIRST_RELEASES
        .iter()
        .find(|(it, first)| *it == version && numbers(release) < numbers(first))
        .map(|(_, first)| *first)
}

/// The installed version, or else the version that apt would install.
fn available() -> Query<Option<String>> {
    let read = |output: &Output| {
        succeeded(output, "apt")?;
        let mut fields = output.stdout.lines().filter_map(|line| line.trim().split_once(": "));
        let found = fields.find(|(key, value)| ["Installed", "Candidate"].contains(key) && *value != "(none)");
        Ok(found.map(|(_, version)| version.to_owned()))
    };
    Query { command: Command::reads(Program::Tool("apt-cache"), ["policy", PACKAGE]), read }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_upstream_part_of_a_version_counts() {
        for (release, newest) in [("2.45-1", 15), ("2.50-1build2", 16), ("2.53-1.pgdg120+1", 16), ("1:2.53.1-1", 17)] {
            assert_eq!(needed_instead_of(release, newest), None);
            assert!(needed_instead_of(release, newest + 1).is_some(), "{release}");
        }
    }

    #[test]
    fn every_recent_server_package_has_a_first_release() {
        let versions = super::super::server::packages().filter_map(|it| it.strip_prefix("postgresql-")?.parse().ok());
        assert!(versions.max() <= FIRST_RELEASES.last().map(|(version, _)| *version));
    }
}
