//! What plans and `status` need from the database of a service.

use super::PlanContext;
use crate::desired::Brick;
use crate::model::{Condition, NodeName, ServiceName, VolumeName};
use crate::tools::logs::files::LogFile;
use crate::tools::pacemaker::{Cib, FailedOperation};

pub(crate) trait DatabaseState {
    /// Whether its data was observed to exist. Until then, the rest of the cluster is configured without the service.
    fn exists(&self, cx: &PlanContext<'_>, service: &ServiceName) -> bool;

    /// Identifies its data. The CIB keeps the identifier, so that lost data is never replaced by empty data.
    fn identifier(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Option<String>;

    /// What must hold before Pacemaker gets the configuration of the service.
    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition>;

    /// The parameters of its agent that depend on the nodes.
    fn parameters(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<(String, String)>;

    /// The package with the server that runs the data on `node`. Before an upgrade, it differs from that of the spec.
    fn package_in_use(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<&'static str>;

    /// The log that the server must be able to open when it starts on `node`.
    fn log_file(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<LogFile>;

    /// Why the programs of `node` do not fit the data, as during an upgrade of the nodes.
    fn misfit(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String>;

    /// The server's own message for a failed operation, if its agent has hidden it.
    fn own_message(&self, cx: &PlanContext<'_>, cib: &Cib, failure: &FailedOperation) -> Option<String>;

    /// Describes how recent its data on a brick of `volume` is. `None` if its data is on another volume.
    fn replica_age(
        &self,
        cx: &PlanContext<'_>,
        service: &ServiceName,
        volume: &VolumeName,
        brick: &Brick,
    ) -> Option<String>;
}

pub(crate) fn of<'a>(cx: &PlanContext<'a>, service: &ServiceName) -> Option<&'a (dyn DatabaseState + 'static)> {
    cx.spec.database(service)
}

/// Why `node` cannot run the database of `service`.
pub(crate) fn misfit(cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
    of(cx, service)?.misfit(cx, service, node)
}

/// Describes how recent the databases on each of `bricks` are, for a user who has to choose one replica. This queries
/// every brick, so call it only if there is a choice.
pub(crate) fn replica_ages(cx: &PlanContext<'_>, volume: &VolumeName, bricks: &[&Brick]) -> Vec<String> {
    let databases = cx.spec.databases::<dyn DatabaseState>();
    databases.flat_map(|(name, it)| bricks.iter().filter_map(|brick| it.replica_age(cx, name, volume, brick))).collect()
}
