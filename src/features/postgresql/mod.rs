//! The resource `postgresql`: a PostgreSQL server whose data is on a volume.

pub(crate) mod archiving;
mod diagnosis;
pub(crate) mod encryption;
pub(crate) mod lookups;
mod pgbackrest_version;
mod planner;
mod replicas;
mod roles;
mod rules;
pub mod server;
pub(crate) mod state;
mod takeover;
mod upgrade;

use crate::desired::Spec;
use crate::desired::database::DatabaseFiles;
use crate::desired::resources::postgresql::config_folder;
use crate::desired::roles::{Daemons, SpecRules};
use crate::model::{Condition, Findings, NodeName, ServiceName, Step};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::{ClusterCheck, InstallOrder, NodeCheck};
use crate::report::roles::{Notices, Problems};
use crate::tools::node::NodeFacts;
use crate::tools::node::host::HostSetup;
use state::Database;

pub(crate) use server::USER;

pub(super) struct Servers;

impl SpecRules for Servers {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
    }
}

impl Daemons for Servers {
    fn units(&self, spec: &Spec) -> &'static [&'static str] {
        if lookups::all(spec).next().is_some() { planner::UNITS } else { &[] }
    }
}

impl NodeCheck for Servers {
    fn obstacle_on(&self, cx: &PlanContext<'_>, node: &NodeName, setup: &HostSetup) -> Option<Step> {
        planner::unlabelled_mount(cx, node, setup)
    }
}

impl ClusterCheck for Servers {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        let databases = Database::all(cx).filter(|_| cx.intent.request.is_none());
        databases.flat_map(|database| pgbackrest_version::obstacles(&database)).collect()
    }
}

impl Planner for Servers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        planner::assess(cx, found);
    }
}

impl InstallOrder for Servers {
    fn postpones(&self, cx: &PlanContext<'_>, facts: &NodeFacts, package: &str) -> bool {
        let mut users = Database::all(cx).filter(|it| it.desired.package(facts) == Some(package)).peekable();
        users.peek().is_some() && users.all(|it| upgrade::platform::awaits_release(cx, (it.name, it.desired), facts))
    }

    fn before_install(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Option<Condition> {
        planner::before_install(spec, node, facts)
    }
}

impl TakeoverCheck for Servers {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        takeover::check_settings(takeover, gaps);
    }
}

impl Problems for Servers {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let of_upgrades = Database::all(cx).flat_map(|database| upgrade::status::problems(&database));
        of_upgrades.chain(state::settings_not_in_force(cx)).collect()
    }
}

impl Notices for Servers {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let of_upgrades = Database::all(cx).flat_map(|database| upgrade::status::notices(&database));
        let of_backups = Database::all(cx).filter_map(|database| pgbackrest_version::notice(&database));
        Database::all(cx)
            .filter_map(|database| database.suggested_settings())
            .chain(of_upgrades)
            .chain(of_backups)
            .collect()
    }
}

/// The logs of a service's server on Debian and on Red Hat, and its other files. The state of an upgrade stays as long as
/// the data.
pub(super) fn leftovers(service: &ServiceName, with_data: bool) -> Vec<(&'static str, String)> {
    let logs = ["/var/log/postgresql", "/var/lib/pgsql"].map(|folder| ("log", format!("{folder}/{service}.log")));
    let files = with_data.then(|| upgrade::program::state_folder(service)).into_iter().chain([config_folder(service)]);
    logs.into_iter().chain(files.map(|it| ("file", it))).collect()
}
