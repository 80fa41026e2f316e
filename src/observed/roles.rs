//! What features add to the observed state.

use std::borrow::Cow;

use super::PlanContext;
use super::closed_gate::ClosedGate;
use super::failover::takeover::{Gaps, Readiness, Takeover};
use super::gluster::GlusterState;
use super::pacemaker::PacemakerState;
use crate::desired::{Spec, Volume};
use crate::model::Roles;
use crate::model::{Blocked, NodeName, ResyncStatus, ServiceName, VolumeName};
use crate::tools::pacemaker::Cib;

pub(crate) struct StateRoles {
    pub(crate) takeover_checks: &'static [&'static dyn TakeoverCheck],
    pub(crate) node_obstacles: &'static [NodeObstacle],
    /// Each replaces a part of the spec with the stage that a change of several runs has reached.
    pub(crate) stages: &'static [fn(&PlanContext<'_>, &mut Cow<'_, Spec>)],
}

impl StateRoles {
    pub(crate) fn get() -> &'static Self {
        Self::FILLED
    }
}

/// Why a service would fail to start on a node, according to one feature.
type NodeObstacle = fn(&PlanContext<'_>, &ServiceName, &NodeName) -> Option<String>;

/// Why `service` must not move to `node`: its programs, files or accounts do not fit.
pub(crate) fn why_unfit(cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
    StateRoles::get().node_obstacles.iter().find_map(|obstacle| obstacle(cx, service, node))
}

pub(crate) trait TakeoverCheck: Sync {
    /// Adds what would prevent a takeover.
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps);
}

/// What the dependencies of a service allow now.
pub(crate) trait DependencyState: Sync {
    /// Why they keep `service` from starting until a user acts.
    fn obstacle(&self, cx: &PlanContext<'_>, pacemaker: &PacemakerState, service: &ServiceName) -> Option<Blocked>;

    /// Whether `service` needs a service that is disabled.
    fn needs_disabled(&self, cib: &Cib, service: &ServiceName) -> bool;

    /// Why the mounts that `service` needs keep it off `node`.
    fn missing_mount(
        &self,
        cx: &PlanContext<'_>,
        pacemaker: &PacemakerState,
        service: &ServiceName,
        node: &NodeName,
    ) -> Option<Blocked>;

    /// Lets a service fail over only if the services that it needs do.
    fn limit_failovers(&self, pacemaker: &PacemakerState, all: &mut Vec<Readiness<'_>>);
}

/// The state of the volumes in lockstep.
pub(crate) trait LockstepState: Sync {
    /// Decides which volumes of `spec` run in lockstep now.
    fn choose(&self, cx: &PlanContext<'_>, cib: Option<&Cib>, spec: &mut Cow<'_, Spec>);

    /// Whether Pacemaker mounts the volume with the agent of the protocol.
    fn has_agent(&self, cib: &Cib, volume: &VolumeName) -> bool;

    /// Whether the volume has the options of the protocol. GlusterFS then does not heal it.
    fn has_options(&self, gluster: &GlusterState, volume: &str) -> bool;

    /// Whether the spec asks for lockstep, but the service may still use the volume without it.
    fn awaits_switch(&self, cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> bool;

    /// Whether only the record of the protocol shows that a replica is current.
    fn needs_record(&self, cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> bool;

    /// `None` unless a daemon reports the progress of a resync, or why it is a full one.
    fn running_resync(&self, cx: &PlanContext<'_>, volume: &str) -> Option<ResyncStatus>;

    /// The volumes that need `node`, because the other replica is not known to be current or has no daemon.
    fn volumes_needing<'a>(
        &self,
        cx: &PlanContext<'a>,
        pacemaker: Option<&PacemakerState>,
        node: &'a NodeName,
    ) -> Vec<&'a VolumeName>;

    /// The volume of which `node` has the only current replica.
    fn volume_depending_on<'a>(&self, cx: &PlanContext<'a>, node: &NodeName) -> Option<&'a VolumeName>;

    /// The node that a daemon waits for, because Pacemaker shows it as down without having fenced it.
    fn unfenced_node<'a>(&self, spec: &'a Spec, pacemaker: &PacemakerState) -> Option<&'a NodeName>;

    /// Why the daemons let the service start on no available node.
    fn closed_gate(
        &self,
        cx: &PlanContext<'_>,
        pacemaker: &PacemakerState,
        service: &ServiceName,
        volume: &VolumeName,
    ) -> ClosedGate;

    /// Why the protocol would prevent a takeover.
    fn takeover_gap(
        &self,
        takeover: &Takeover<'_>,
        name: &VolumeName,
        volume: &Volume,
        gaps: &mut Gaps,
    ) -> Option<String>;
}
