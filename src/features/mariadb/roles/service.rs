//! The files and the state of a database, for the plans and the status of its service.

use crate::desired::database::DatabaseFiles;
use crate::desired::resources::Mariadb;
use crate::desired::{Brick, conditions};
use crate::features::mariadb::config::{self, PACKAGE};
use crate::features::mariadb::data_directory;
use crate::features::mariadb::state::MariadbServer;
use crate::features::tls::database::DatabaseTls;
use crate::features::tls::report::Purpose;
use crate::model::{AbsPath, Condition, NodeName, ServiceName, VolumeName};
use crate::observed::PlanContext;
use crate::observed::database::DatabaseState;
use crate::plan::planner::Assessment;
use crate::tools::logs::files::LogFile;
use crate::tools::node::{Family, NodeFacts};
use crate::tools::pacemaker::{Cib, FailedOperation};

impl DatabaseTls for Mariadb {
    fn certificate(&self) -> Purpose {
        config::CERTIFICATE
    }
}

impl DatabaseFiles for Mariadb {
    fn data_dir(&self) -> &AbsPath {
        &self.data_dir
    }

    fn user(&self) -> &'static str {
        "mysql"
    }

    fn login(&self, node: &NodeFacts) -> (&'static str, &'static str) {
        if node.family == Family::RedHat { ("/var/lib/mysql", "/sbin/nologin") } else { ("/nonexistent", "/bin/false") }
    }

    fn settings_file(&self, service: &ServiceName) -> String {
        config::settings_file(service)
    }

    fn files(&self, service: &ServiceName) -> Vec<String> {
        vec![config::control_file(service), config::settings_file(service)]
    }

    fn outline(&self, below: &str) -> Vec<String> {
        ["version", "identifier"].map(|note| format!("{below}/bricklayer-{note}")).into()
    }

    fn package_candidates(&self) -> Vec<&'static str> {
        vec![PACKAGE]
    }

    fn package(&self, node: &NodeFacts) -> Option<&'static str> {
        (node.family != Family::Other).then_some(PACKAGE)
    }

    /// A brick has only the pieces of the image.
    fn age_command(&self, data_dir: &str) -> String {
        let brick = data_dir.split("/.bricklayer-image/").next().unwrap_or(data_dir);
        format!("ls -lt --full-time {brick}/.shard | head -n 2")
    }
}

impl DatabaseState for Mariadb {
    fn exists(&self, cx: &PlanContext<'_>, service: &ServiceName) -> bool {
        let Some(server) = MariadbServer::of_service(cx, service) else { return true };
        let mut found = Assessment::default();
        data_directory::assess(&server, &mut found);
        found.met.contains(&conditions::database_made(service))
    }

    fn identifier(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Option<String> {
        MariadbServer::of_service(cx, service)?.identifier()
    }

    fn requirements(&self, _: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        vec![conditions::database_made(service)]
    }

    fn parameters(&self, _: &PlanContext<'_>, _: &ServiceName) -> Vec<(String, String)> {
        Vec::new()
    }

    fn package_in_use(&self, cx: &PlanContext<'_>, _: &ServiceName, node: &NodeName) -> Option<&'static str> {
        self.package(cx.node_facts(node).known()?)
    }

    fn log_file(&self, _: &PlanContext<'_>, _: &ServiceName, _: &NodeName) -> Option<LogFile> {
        None
    }

    fn misfit(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
        MariadbServer::of_service(cx, service)?.misfit(node)
    }

    /// The journal of its unit has the message.
    fn own_message(&self, _: &PlanContext<'_>, _: &Cib, _: &FailedOperation) -> Option<String> {
        None
    }

    fn replica_age(&self, _: &PlanContext<'_>, _: &ServiceName, _: &VolumeName, _: &Brick) -> Option<String> {
        None
    }
}
