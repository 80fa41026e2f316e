//! The resource `mariadb`: a MariaDB server whose data is in an image. `README.md` describes its scripts and formats.
//!
//! Only a plan creates the data. Each start gives the server its users and databases from the files of its node, so they
//! exist before any other service starts, also after a restore.

mod commands;
mod config;
mod data_directory;
pub(super) mod new_settings;
mod planner;
mod roles;
mod rules;
mod safe_settings;
mod state;
#[cfg(test)]
mod tests;

use crate::desired::generated_files::GeneratedFiles;
use crate::desired::resources::files::ProgramFiles;
use crate::desired::roles::SpecRules;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::model::Findings;
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::report::roles::Problems;
use crate::tools::node::installation::Installation;
use state::MariadbServer;

pub(super) use config::paths_of;

pub(super) const INSTALLATION: Installation = Installation {
    purpose: "run [MariaDB](mariadb.md)",
    units: &["bricklayer-mariadb-*"],
    state: &["/usr/local/lib/bricklayer/mariadb-*"],
    secrets: &["/etc/bricklayer/mariadb"],
    ..Installation::NOTHING
};

pub(super) struct MariadbServers;

impl SpecRules for MariadbServers {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        config::all(spec).for_each(|(entry, server)| rules::check(spec, &entry, server, findings));
    }
}

impl GeneratedFiles for MariadbServers {
    fn files(&self, spec: &Spec, entry: &ServiceResource<'_>) -> ProgramFiles {
        let Resource::Mariadb(server) = entry.resource else { return ProgramFiles::new() };
        config::files(spec, entry.service_name, server)
    }
}

/// Follows the planner of the files.
impl Planner for MariadbServers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for server in MariadbServer::all(cx) {
            data_directory::assess(&server, found);
            planner::assess(&server, found);
            server.announce_new_settings(found);
            // `status` needs the answer to this query.
            server.unsafe_tables();
        }
    }
}

impl Problems for MariadbServers {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        MariadbServer::all(cx).filter_map(|server| server.problem()).collect()
    }

    fn risks(&self, cx: &PlanContext<'_>) -> Vec<String> {
        MariadbServer::all(cx).filter_map(|server| server.unsafe_tables()).collect()
    }
}
