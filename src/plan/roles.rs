//! What features add to a plan. `phases` says when each role is used.

use std::collections::BTreeMap;
use std::time::Duration;

use super::planner::{Assessment, Planner};
use crate::desired::{Spec, Volume};
use crate::model::Roles;
use crate::model::{Blocked, Condition, NodeName, PacemakerConfig, ServiceName, Step, VolumeName};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::gluster::VolumeInfo;
use crate::tools::node::NodeFacts;
use crate::tools::node::host::HostSetup;

type Planners = &'static [&'static dyn Planner];

pub(crate) struct PlanRoles {
    /// Planners whose steps follow those for the packages, and precede those for the storage.
    pub(crate) before_storage: Planners,
    /// Planners whose steps precede those for Corosync and Pacemaker.
    pub(crate) before_manager: Planners,
    pub(crate) after_manager: Planners,
    /// Changes that take several rounds, and that delay the steps of other planners meanwhile.
    pub(crate) transitions: Planners,
    /// Sees the complete plan, because all changes wait until the nodes have stored the spec.
    pub(crate) controls: &'static dyn Planner,
    /// Replaces all planners while the cluster has `state: absent`.
    pub(crate) removal: &'static dyn Planner,
    /// Replaces all steps if a node has another cluster manager than Pacemaker, and returns whether one has.
    pub(crate) other_manager: fn(&PlanContext<'_>, &mut Assessment) -> bool,
    pub(crate) cluster_checks: &'static [&'static dyn ClusterCheck],
    pub(crate) node_checks: &'static [&'static dyn NodeCheck],
    pub(crate) install_order: &'static [&'static dyn InstallOrder],
    pub(crate) service_requirements: &'static [&'static dyn ServiceRequirements],
    /// What must hold before Pacemaker gets the fence devices.
    pub(crate) fence_requirements: fn(&PlanContext<'_>) -> Vec<Condition>,
    /// Whether glusterd on a node refuses connections until a planned restart.
    pub(crate) glusterd_awaits_restart: fn(&PlanContext<'_>, &NodeName) -> bool,
    /// Whether a path on a node is a file of bricklayer itself, and has no settings from the spec.
    pub(crate) is_own_file: fn(&str) -> bool,
    pub(crate) leftovers: &'static [LeftoverPaths],
}

/// The paths that a feature can have for a removed service, each with its kind. The flag says whether its data goes too.
type LeftoverPaths = fn(&ServiceName, bool) -> Vec<(&'static str, String)>;

impl PlanRoles {
    pub(crate) fn get() -> &'static Self {
        Self::FILLED
    }
}

pub(crate) trait ClusterCheck: Sync {
    /// Blocked steps for what cannot be done in this cluster. While there is one, nothing is changed.
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step>;
}

pub(crate) trait NodeCheck: Sync {
    /// The blocked step for what cannot be done on a node that is not set up yet.
    fn obstacle_on(&self, cx: &PlanContext<'_>, node: &NodeName, setup: &HostSetup) -> Option<Step>;
}

pub(crate) trait InstallOrder: Sync {
    /// Whether `package` is installed only after the node has got the next release of its distribution.
    fn postpones(&self, cx: &PlanContext<'_>, facts: &NodeFacts, package: &str) -> bool;

    /// What must hold before packages are installed on `node`.
    fn before_install(&self, spec: &Spec, node: &NodeName, facts: &NodeFacts) -> Option<Condition>;
}

pub(crate) trait ServiceRequirements: Sync {
    /// What must hold before Pacemaker gets the configuration of `service`.
    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition>;
}

/// The volume options that decide who may mount a volume.
pub(crate) trait AccessOptions: Sync {
    /// `there` is `None` if the volume does not exist yet.
    fn desired(&self, cx: &PlanContext<'_>, name: &VolumeName, there: Option<&VolumeInfo>) -> BTreeMap<String, String>;

    /// Whether a change of `option` must precede the other changes of its volume.
    fn comes_first(&self, option: &str) -> bool;

    /// Which clients lose access if the `new` options are added to those that are `set`.
    fn lockout(&self, new: &BTreeMap<String, String>, set: &BTreeMap<String, String>) -> Option<String>;
}

/// How long Pacemaker waits for a lost node to reset itself.
pub(crate) trait WatchdogWait: Sync {
    /// `None` if the wait stays as it is.
    fn desired(&self, cx: &PlanContext<'_>) -> Option<Duration>;

    /// Whether Pacemaker is to begin to rely on watchdogs, or to wait for them less long.
    fn is_shortened(&self, cx: &PlanContext<'_>) -> bool;
}

/// What other planners need for the dependencies of services.
pub(crate) trait DependencySteps: Sync {
    /// Adds the monitors of gateways and mounts, and the rules that follow them.
    fn add_monitors(&self, cx: &PlanContext<'_>, pacemaker: Option<&PacemakerState>, config: &mut PacemakerConfig);

    /// The step for a service that its dependencies leave no node.
    fn without_node(&self, cx: &PlanContext<'_>, pacemaker: &PacemakerState, service: &ServiceName) -> Option<Step>;

    /// The wait for the services that `service` needs, or why these or its mounts stay unavailable.
    fn await_needed(&self, cx: &PlanContext<'_>, pacemaker: &PacemakerState, service: &ServiceName) -> Option<Step>;

    /// Why `service` cannot move to a node, would not stay there, or would leave another service behind.
    fn relocation_obstacle(
        &self,
        cx: &PlanContext<'_>,
        pacemaker: &PacemakerState,
        service: &ServiceName,
        to: &NodeName,
    ) -> Option<Blocked>;
}

/// The steps that other planners need for a volume in lockstep.
pub(crate) trait LockstepSteps: Sync {
    /// The wait until both replicas are current. `None` if they are, or if the volume has no record.
    fn await_resync(&self, cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<Step>;

    /// Declares the replicas on `from` the only current ones. The error is a blocked step.
    fn recover<'a>(
        &self,
        cx: &'a PlanContext<'a>,
        pacemaker: &'a PacemakerState,
        service: &ServiceName,
        from: &NodeName,
    ) -> Result<RecoverySteps<'a>, Box<Step>>;
}

pub(crate) struct RecoverySteps<'a> {
    /// The nodes that must be off first.
    pub(crate) lost_nodes: Vec<&'a NodeName>,
    pub(crate) steps: Vec<Step>,
}
