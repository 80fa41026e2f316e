//! Plans the databases of services: `PostgreSQL` servers with their data on a volume.
//!
//! A database that cannot be read must never be mistaken for one that does not exist. So a database exists if any brick
//! has it. It does not exist only if every brick was checked and every replica is up to date. Pacemaker's configuration
//! also keeps the identifier of each database, so that a lost one is never replaced by an empty one.

mod config_files;
mod data_directory;
mod default_server;
mod reload;
mod roles;
mod selinux;
#[cfg(test)]
mod tests;
mod versions;

use crate::desired::conditions;
use crate::features::postgresql::lookups::{access_file, settings_file};
use crate::features::postgresql::state::Database;
use crate::features::postgresql::{server, upgrade};
use crate::model::{Condition, NodeName, ServiceName};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;

pub(super) use default_server::{UNITS, before_install};
pub(super) use selinux::unlabelled_mount;

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    default_server::assess(cx, found);
    config_files::control_program(cx, found);
    for database in Database::all(cx) {
        config_files::assess(&database, found);
        if !upgrade::planner::is_converting(&database) {
            data_directory::assess(&database, found);
            roles::assess(&database, found);
        }
        upgrade::planner::assess(&database, found);
    }
}

/// Whether the database of `service` was observed to exist. True if the service has none.
pub(super) fn database_exists(cx: &PlanContext<'_>, service: &ServiceName) -> bool {
    let Some(database) = Database::of_service(cx, service) else { return true };
    let mut found = Assessment::default();
    data_directory::assess(&database, &mut found);
    found.met.contains(&conditions::database_made(service))
}

/// What the database of `service` needs before Pacemaker may start it, on each node that answers. An unreachable
/// node gets its files when it is back.
pub(super) fn requirements(cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
    let Some(database) = Database::of_service(cx, service) else { return Vec::new() };
    let answering: Vec<&NodeName> = database.nodes.iter().copied().filter(|node| cx.answers(node)).collect();
    let each = answering.into_iter().flat_map(|node| {
        [
            conditions::file_written(&settings_file(service), node),
            conditions::file_written(&access_file(service), node),
            conditions::file_written(server::CONTROL_FILE, node),
            default_server::unit_disabled(node),
        ]
    });
    std::iter::once(conditions::database_made(service)).chain(each).collect()
}

/// The parameters of the resource agent `pgsql` that depend on the installed version.
pub(super) fn program_parameters(cx: &PlanContext<'_>, service: &ServiceName) -> Vec<(String, String)> {
    let programs = Database::of_service(cx, service).and_then(|database| database.own_programs());
    let Some(programs) = programs else { return Vec::new() };
    vec![
        ("psql".to_owned(), format!("{}/psql", programs.bin)),
        ("logfile".to_owned(), programs.log_file(service.as_str())),
    ]
}
