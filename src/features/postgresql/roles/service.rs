//! The files and the state of a database, for the plans and the status of its service.

use crate::desired::database::DatabaseFiles;
use crate::desired::resources::postgresql::USER;
use crate::desired::resources::postgresql::{Postgresql, access_file, settings_file};
use crate::desired::{Brick, Profile};
use crate::features::postgresql::server::{self, ServerPrograms};
use crate::features::postgresql::state::{self, Database};
use crate::features::postgresql::{diagnosis, planner, replicas, upgrade};
use crate::model::{AbsPath, Condition, NodeName, ServiceName, VolumeName};
use crate::observed::PlanContext;
use crate::observed::database::DatabaseState;
use crate::tools::logs::files::LogFile;
use crate::tools::node::{Family, NodeFacts};
use crate::tools::pacemaker::{Cib, FailedOperation};

impl DatabaseFiles for Postgresql {
    fn data_dir(&self) -> &AbsPath {
        &self.data_dir
    }

    fn profile(&self) -> Profile {
        Profile::Postgresql
    }

    fn user(&self) -> &'static str {
        USER
    }

    fn login(&self, node: &NodeFacts) -> (&'static str, &'static str) {
        (if node.family == Family::RedHat { "/var/lib/pgsql" } else { "/var/lib/postgresql" }, "/bin/bash")
    }

    fn settings_file(&self, service: &ServiceName) -> String {
        settings_file(service)
    }

    fn files(&self, service: &ServiceName) -> Vec<String> {
        vec![server::CONTROL_FILE.to_owned(), settings_file(service), access_file(service)]
    }

    fn outline(&self, below: &str) -> Vec<String> {
        let files = ["/PG_VERSION", "/global/pg_control", "/bricklayer-libc", ".upgrade/[1-9][0-9]/PG_VERSION"];
        files.map(|file| format!("{below}{file}")).into()
    }

    fn package_candidates(&self) -> Vec<&'static str> {
        server::packages().chain(server::ORDERING_PACKAGES.iter().copied()).collect()
    }

    fn package(&self, node: &NodeFacts) -> Option<&'static str> {
        Some(ServerPrograms::of(node, self.version)?.package)
    }

    fn age_command(&self, data_dir: &str) -> String {
        format!("{} {data_dir}", server::program_for("pg_controldata", data_dir))
    }
}

impl DatabaseState for Postgresql {
    fn exists(&self, cx: &PlanContext<'_>, service: &ServiceName) -> bool {
        planner::database_exists(cx, service)
    }

    fn identifier(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Option<String> {
        state::identifier(cx, service)
    }

    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        planner::requirements(cx, service)
    }

    fn parameters(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<(String, String)> {
        planner::program_parameters(cx, service)
    }

    fn package_in_use(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<&'static str> {
        Some(Database::of_service(cx, service)?.programs(node)?.package)
    }

    fn log_file(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<LogFile> {
        let programs = Database::of_service(cx, service)?.programs(node)?;
        Some(LogFile { path: programs.log_file(service.as_str()), user: server::USER, package: Some(programs.package) })
    }

    fn misfit(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
        upgrade::status::misfit(&Database::of_service(cx, service)?, node)
    }

    fn own_message(&self, cx: &PlanContext<'_>, cib: &Cib, failure: &FailedOperation) -> Option<String> {
        diagnosis::start_error(cx, cib, failure)
    }

    fn replica_age(
        &self,
        cx: &PlanContext<'_>,
        service: &ServiceName,
        volume: &VolumeName,
        brick: &Brick,
    ) -> Option<String> {
        replicas::age(&Database::of_service(cx, service)?, volume, brick)
    }
}
