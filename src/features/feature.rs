//! The trait through which validation, planning and `status` reach a feature.

use std::collections::BTreeSet;

use super::resource_type::LocatedSecret;
use crate::desired::{Brick, Mount, Resource, Spec, Volume};
use crate::model::{Chapter, Condition, Findings, NodeName, Script, ServiceName, Status, Step, VolumeName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::logs::files::LogFile;
use crate::tools::node::NodeFacts;
use crate::tools::node::host::HostSetup;
use crate::tools::pacemaker::FailedOperation;

/// A script that writes to a service during a drill. `src/drill/scripts/README.md` lists its actions.
pub(crate) struct DrillClient {
    pub(crate) script: Script,
    /// The mount that stores the writes.
    pub(crate) mount: Mount,
    /// The arguments after those that all clients have.
    pub(crate) args: Vec<String>,
    /// What it writes, and where: `rows to the table t`.
    pub(crate) target: String,
    /// Whether it can kill the processes of the service.
    pub(crate) can_crash: bool,
}

/// A type of resource, or an optional section of the spec. Every method is called for every spec, so it first looks up
/// whether the spec uses the feature. By default, a method adds nothing.
#[allow(unused_variables, reason = "the names document the arguments")]
pub(crate) trait Feature: Sync {
    /// Finds mistakes in the spec.
    fn check(&self, spec: &Spec, findings: &mut Findings) {}

    /// The secrets that its section refers to.
    fn secrets<'a>(&self, spec: &'a Spec) -> Vec<LocatedSecret<'a>> {
        Vec::new()
    }

    /// The packages that its section needs on `node`.
    fn packages(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Vec<&'static str> {
        Vec::new()
    }

    /// The packages whose versions it reads. Each node is asked for all packages in one query.
    fn package_candidates(&self, spec: &Spec) -> Vec<&'static str> {
        Vec::new()
    }

    /// The systemd units whose state it reads. Each node is asked for all units in one query.
    fn units(&self, spec: &Spec) -> &'static [&'static str] {
        &[]
    }

    /// The log that `service` must be able to open when it starts on `node`.
    fn log_file(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<LogFile> {
        None
    }

    /// Blocked steps for what it cannot do in this cluster. While there is one, nothing is changed.
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        Vec::new()
    }

    /// The same for a node that is not set up yet.
    fn obstacle_on(&self, cx: &PlanContext<'_>, node: &NodeName, setup: &HostSetup) -> Option<Step> {
        None
    }

    /// Plans its steps, as `Planner::assess` does. They follow those for storage, and precede those for Corosync.
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {}

    /// Whether `package` is installed only after the node has got the next release of its distribution.
    fn postpones(&self, cx: &PlanContext<'_>, facts: &NodeFacts, package: &str) -> bool {
        false
    }

    /// What must hold before packages are installed on `node`.
    fn before_install(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Option<Condition> {
        None
    }

    /// What must hold before Pacemaker gets the configuration of `service`.
    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        Vec::new()
    }

    /// Whether the data of `service` was observed to exist. Until then, the rest of the cluster is configured without it.
    fn has_data(&self, cx: &PlanContext<'_>, service: &ServiceName) -> bool {
        true
    }

    /// Identifies the data of `service`. The CIB keeps it, so that lost data is never replaced by empty data.
    fn data_identifier(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Option<String> {
        None
    }

    /// The parameters of the agent of `resource` that depend on the nodes.
    fn parameters(&self, cx: &PlanContext<'_>, service: &ServiceName, resource: &Resource) -> Vec<(String, String)> {
        Vec::new()
    }

    /// The files without which a node cannot take over `service`.
    fn files(&self, spec: &Spec, service: &ServiceName) -> Vec<String> {
        Vec::new()
    }

    /// Why the programs of `node` do not fit the data of `service`, as during an upgrade of the nodes.
    fn misfit(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
        None
    }

    /// Adds what else would prevent a takeover.
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {}

    /// The client with which a drill writes to `service` on `node`. Without one, it writes to a file.
    fn drill_client(&self, cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<DrillClient> {
        None
    }

    /// Why the cluster is degraded, for `status`.
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        Vec::new()
    }

    /// Advice for `status`.
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        Vec::new()
    }

    /// Adds its own part of `status`, also if the cluster has no services.
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut Vec<String>) {}

    /// Its chapters of the runbook.
    fn chapters(&self, spec: &Spec) -> Vec<Chapter> {
        Vec::new()
    }

    /// The program's own message for a failed operation, if its agent has hidden it.
    fn own_message(
        &self,
        cx: &PlanContext<'_>,
        pacemaker: &PacemakerState,
        failure: &FailedOperation,
    ) -> Option<String> {
        None
    }

    /// Describes how recent its data on each of `bricks` is, for a user who has to choose one replica.
    fn replica_ages(&self, cx: &PlanContext<'_>, volume: &VolumeName, bricks: &[&Brick]) -> Vec<String> {
        Vec::new()
    }

    /// The commands that show the same without bricklayer, for the runbook.
    fn age_commands(&self, spec: &Spec, volume: &Volume) -> BTreeSet<String> {
        BTreeSet::new()
    }
}
