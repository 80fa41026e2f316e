//! The data of a MariaDB server on the bricks, and the server on its node.

use super::commands::{self, MariadbData};
use super::config::{self, PACKAGE, series};
use super::safe_settings::allows_other_engines;
use crate::desired::resources::mariadb::Mariadb;
use crate::desired::rules::services::ServiceResource;
use crate::model::{Next, NodeName, Observed, Risk, ServiceName};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::node::text_of;
use crate::tools::pacemaker::DATABASE;

pub(super) struct MariadbServer<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) name: &'a ServiceName,
    pub(super) entry: ServiceResource<'a>,
    pub(super) desired: &'a Mariadb,
}

impl<'a> MariadbServer<'a> {
    pub(super) fn all(cx: &'a PlanContext<'a>) -> impl Iterator<Item = Self> {
        config::all(cx.spec).map(move |(entry, desired)| Self { cx, name: entry.service_name, entry, desired })
    }

    pub(super) fn of_service(cx: &'a PlanContext<'a>, service: &ServiceName) -> Option<Self> {
        Self::all(cx).find(|server| server.name == service)
    }

    pub(super) fn nodes(&self) -> Vec<&'a NodeName> {
        self.cx.spec.eligible_nodes(self.entry.service)
    }

    pub(super) fn on_bricks(&self) -> Vec<Observed<Option<MariadbData>>> {
        let Some((mount, below)) = self.cx.spec.data_mount(&self.desired.data_dir) else { return Vec::new() };
        let Some(volume) = self.cx.spec.volumes.get(&mount.volume) else { return Vec::new() };
        volume
            .data_bricks()
            .map(|it| self.cx.query(&it.node, &commands::data_in(mount.on_brick(&it.path, below))))
            .collect()
    }

    pub(super) fn replicas(&self) -> Vec<MariadbData> {
        self.on_bricks().iter().filter_map(|data| data.known()?.clone()).collect()
    }

    pub(super) fn saved_identifier(&self) -> Option<String> {
        PacemakerState::observed(self.cx).known()?.cib.meta(self.name.as_str(), DATABASE).map(str::to_owned)
    }

    /// The identifier in the CIB, or else the one on which the bricks agree.
    pub(super) fn identifier(&self) -> Option<String> {
        self.saved_identifier().or_else(|| {
            let mut replicas = self.replicas();
            replicas.pop().map(|it| it.identifier).filter(|last| replicas.iter().all(|it| it.identifier == *last))
        })
    }

    pub(super) fn installed_version(&self, node: &NodeName) -> Option<String> {
        self.cx.node_facts(node).known()?.packages.get(PACKAGE).cloned()
    }

    /// The series of the data and that of `node`, if they differ.
    fn differing_series(&self, node: &NodeName) -> Option<[(u32, u32); 2]> {
        let stored = self.replicas().iter().filter_map(|data| series(&data.version)).max()?;
        Some([stored, series(&self.installed_version(node)?).filter(|it| *it != stored)?])
    }

    /// The series to which a start on `node` would upgrade the data.
    pub(super) fn upgrade_on(&self, node: &NodeName) -> Option<&str> {
        let [stored, installed] = self.differing_series(node)?;
        self.desired.upgrade_to.as_deref().filter(|to| installed > stored && series(to) == Some(installed))
    }

    pub(super) fn file_on(&self, node: &NodeName, path: &str) -> Option<String> {
        self.cx.query(node, &text_of(path)).known()?.clone()
    }

    /// Why the start on `node` would refuse the data.
    pub(super) fn misfit(&self, node: &NodeName) -> Option<String> {
        let [stored, installed] = self.differing_series(node)?;
        let [from, to] = [stored, installed].map(|(major, minor)| format!("{major}.{minor}"));
        let reason = format!("{node} has MariaDB {to}, but the database is from {from}");
        if installed < stored {
            return Some(reason);
        }
        // The start reads the file of the node, which can be older than the spec.
        let text = self.file_on(node, &config::settings_file(self.name));
        let text = text.unwrap_or_else(|| config::settings(self.name, self.desired, &[]));
        if let Some(error) = self.cx.query(node, &commands::settings_errors(text)).known().and_then(|it| it.first()) {
            let apply = self.cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
            return Some(format!("{reason}, and {to} rejects its settings: {error}; correct them, and run {apply}"));
        }
        (self.desired.upgrade_to.as_ref() != Some(&to)).then(|| format!("{reason}, and lacks `upgradeTo: \"{to}\"`"))
    }

    /// The node that runs the server, and the objects in which the server differs from the files there.
    pub(super) fn outdated(&self) -> Option<(&'a NodeName, Observed<Vec<String>>)> {
        let node = PacemakerState::observed(self.cx).known()?.node_running(self.cx.spec, &self.entry.id())?;
        self.cx.answers(node).then(|| (node, self.cx.query(node, &commands::outdated(self.name))))
    }

    /// The problem that some tables lose commits in a failover.
    pub(super) fn unsafe_tables(&self) -> Option<String> {
        let (name, (node, _)) = (self.name, self.outdated().filter(|_| !allows_other_engines(self.desired))?);
        let tables = self.cx.query(node, &commands::unsafe_tables(name));
        let (first, others) = tables.known()?.split_first()?;
        let others = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        Some(format!(
            "MariaDB of service {name} can lose commits to table {first}{others} in a failover: convert to InnoDB with \
             `{} {name} convert` on {node}, which blocks writes to each table while it is copied",
            config::control_file(name)
        ))
    }

    pub(super) fn problem(&self) -> Option<String> {
        let (name, apply) = (self.name, self.cx.suggest(Next::Apply));
        match self.outdated()?.1 {
            Observed::Known(objects) if objects.is_empty() => None,
            Observed::Known(objects) => {
                Some(format!("MariaDB of service {name} differs from the spec in {}: run {apply}", objects.join(", ")))
            }
            Observed::Pending(_) => Some(format!("MariaDB of service {name} lacks its client: run {apply}")),
            Observed::Unknown(why) => Some(format!("the users of MariaDB of service {name} are unknown: {why}")),
        }
    }
}
