//! The resource `postgresql`: a PostgreSQL server whose data is on a volume.

mod diagnosis;
mod drill;
pub(crate) mod lookups;
mod planner;
mod replicas;
mod rules;
pub mod server;
pub(crate) mod spec;
pub(crate) mod state;
mod takeover;
mod upgrade;

use std::collections::BTreeSet;

use super::feature::{DrillClient, Feature};
use super::resource_type::ResourceType;
use crate::desired::{Brick, Resource, Spec, Volume};
use crate::model::{Condition, Findings, NodeName, ServiceName, Step, VolumeName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::logs::files::LogFile;
use crate::tools::node::NodeFacts;
use crate::tools::node::host::HostSetup;
use crate::tools::pacemaker::FailedOperation;
use state::Database;

pub(crate) use server::USER;
pub use spec::Postgresql;

pub(super) struct Databases;

impl Feature for Databases {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }

    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str> {
        let mut all: BTreeSet<&str> = lookups::all(spec).flat_map(|_| server::packages()).collect();
        if !all.is_empty() {
            all.extend(server::ORDERING_PACKAGES);
        }
        all.into_iter().collect()
    }

    fn units(&self, spec: &Spec) -> &'static [&'static str] {
        if lookups::all(spec).next().is_some() { planner::UNITS } else { &[] }
    }

    fn obstacle_on(&self, cx: &PlanContext<'_>, node: &NodeName, setup: &HostSetup) -> Option<Step> {
        planner::unlabelled_mount(cx, node, setup)
    }

    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }

    fn postpones(&self, cx: &PlanContext<'_>, facts: &NodeFacts, package: &str) -> bool {
        let mut users = Database::all(cx).filter(|it| it.desired.server_package(facts) == Some(package)).peekable();
        users.peek().is_some() && users.all(|it| upgrade::platform::awaits_release(cx, (it.name, it.desired), facts))
    }

    fn before_install(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Option<Condition> {
        planner::before_install(spec, node, facts)
    }

    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        planner::requirements(cx, service)
    }

    fn has_data(&self, cx: &PlanContext<'_>, service: &ServiceName) -> bool {
        planner::database_exists(cx, service)
    }

    fn data_identifier(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Option<String> {
        state::identifier(cx, service)
    }

    fn parameters(&self, cx: &PlanContext<'_>, service: &ServiceName, resource: &Resource) -> Vec<(String, String)> {
        if matches!(resource, Resource::Postgresql(_)) { planner::program_parameters(cx, service) } else { Vec::new() }
    }

    fn files(&self, spec: &Spec, service: &ServiceName) -> Vec<String> {
        let files = [server::CONTROL_FILE.to_owned(), spec::settings_file(service), spec::access_file(service)];
        if lookups::of_service(&spec.services[service]).is_some() { files.into() } else { Vec::new() }
    }

    fn log_file(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<LogFile> {
        let programs = Database::of_service(cx, service)?.programs(node)?;
        Some(LogFile { path: programs.log_file(service.as_str()), user: server::USER, package: Some(programs.package) })
    }

    fn misfit(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
        upgrade::status::misfit(&Database::of_service(cx, service)?, node)
    }

    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        takeover::check_settings(takeover, gaps);
    }

    fn drill_client(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<DrillClient> {
        drill::client(&Database::of_service(cx, service)?, node)
    }

    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let of_upgrades = Database::all(cx).flat_map(|database| upgrade::status::problems(&database));
        of_upgrades.chain(state::settings_not_in_force(cx)).collect()
    }

    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let of_upgrades = Database::all(cx).flat_map(|database| upgrade::status::notices(&database));
        Database::all(cx).filter_map(|database| database.suggested_settings()).chain(of_upgrades).collect()
    }

    fn own_message(
        &self,
        cx: &PlanContext<'_>,
        pacemaker: &PacemakerState,
        failure: &FailedOperation,
    ) -> Option<String> {
        diagnosis::start_error(cx, pacemaker, failure)
    }

    fn replica_ages(&self, cx: &PlanContext<'_>, volume: &VolumeName, bricks: &[&Brick]) -> Vec<String> {
        replicas::ages(cx, volume, bricks)
    }

    fn age_commands(&self, spec: &Spec, volume: &Volume) -> BTreeSet<String> {
        replicas::age_commands(spec, volume)
    }
}
