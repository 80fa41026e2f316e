//! The state of the lockstep protocol: whether a volume uses it already, and which replicas the daemons report as
//! current.

use std::collections::BTreeMap;

use super::PlanContext;
use super::gluster::GlusterState;
use super::pacemaker::PacemakerState;
use crate::desired::{Volume, lockstep as desired};
use crate::model::{NodeName, Observed, VolumeName};
use crate::tools::lockstep::{self, CurrentReplicas, DaemonReport};
use crate::tools::node;
use crate::tools::pacemaker::{self, Cib};
use crate::tools::xml::Element;

/// How Pacemaker mounts a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MountAgent {
    /// No resource mounts the volume.
    Missing,
    /// A resource mounts it without lockstep.
    Plain,
    Lockstep,
    /// Pacemaker may have a configuration, but does not answer.
    Unknown,
}

impl MountAgent {
    pub(crate) fn observed(cx: &PlanContext<'_>, volume: &VolumeName) -> Self {
        let is_new = |node| cx.query(node, &pacemaker::has_run()).known() == Some(&false);
        match PacemakerState::observed(cx) {
            Observed::Known(pacemaker) => Self::in_cib(&pacemaker.cib, volume),
            // `count` sends all queries in one round trip.
            Observed::Pending(_) if cx.spec.nodes.keys().filter(|node| !is_new(*node)).count() == 0 => Self::Missing,
            Observed::Pending(_) | Observed::Unknown(_) => Self::Unknown,
        }
    }

    pub(crate) fn in_cib(cib: &Cib, volume: &VolumeName) -> Self {
        let mounts = cib.mounts_of(volume.as_str());
        let is_lockstep = |mount: &&Element| mount.get("provider").zip(mount.get("type")) == Some(lockstep::AGENT);
        if mounts.iter().any(is_lockstep) {
            Self::Lockstep
        } else if mounts.is_empty() {
            Self::Missing
        } else {
            Self::Plain
        }
    }
}

/// Whether the volume is known to have the options of the protocol. GlusterFS then does not heal it.
pub(crate) fn has_options(gluster: &GlusterState, volume: &str) -> bool {
    let there = gluster.volumes.known().and_then(|volumes| volumes.get(volume));
    there.is_some_and(|there| lockstep::has_options(&there.options))
}

/// Whether the volume has the options of the protocol, and a node has the unit of its daemon. Unlike [`MountAgent`], this
/// is known while Pacemaker is off.
pub(crate) fn is_installed(cx: &PlanContext<'_>, volume: &VolumeName) -> bool {
    let has_unit = |name: &&NodeName| {
        cx.query(name, &node::text_of(&lockstep::unit_file(volume.as_str()))).known().is_some_and(Option::is_some)
    };
    has_options(&GlusterState::observed(cx), volume.as_str()) && cx.spec.nodes.keys().filter(has_unit).count() > 0
}

/// Whether a brick of the volume has ever run, so that it may have data and clients.
pub(crate) fn was_served(gluster: &GlusterState, name: &VolumeName, volume: &Volume) -> bool {
    let Some(there) = gluster.volumes.known().and_then(|volumes| volumes.get(name.as_str())) else { return false };
    let dirs = gluster.bricks(name, volume).iter().map(|brick| gluster.brick_dir(&brick.node, brick.path.as_str()));
    there.started || dirs.into_iter().any(|dir| dir.is_none_or(|dir| dir.pending.is_some()))
}

/// Whether the spec asks for lockstep, but the service may still use the volume without it.
pub(crate) fn awaits_switch(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> bool {
    volume.uses_lockstep()
        && match MountAgent::observed(cx, name) {
            MountAgent::Plain => true,
            MountAgent::Missing | MountAgent::Lockstep => false,
            MountAgent::Unknown => {
                let gluster = GlusterState::observed(cx);
                was_served(&gluster, name, volume) && !has_options(&gluster, name.as_str())
            }
        }
}

/// Whether a service may have written to the volume under the protocol. Only the record then shows that a resync is
/// complete: the heal index is also empty before the resync begins, and before its writes are on disk.
pub(crate) fn needs_record(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> bool {
    volume.uses_lockstep()
        && match MountAgent::observed(cx, name) {
            MountAgent::Lockstep => true,
            MountAgent::Missing | MountAgent::Plain => false,
            MountAgent::Unknown => has_options(&GlusterState::observed(cx), name.as_str()),
        }
}

/// The reports of the daemons of one volume.
pub(crate) struct ReplicaRecord<'a> {
    /// The report of each brick node. A node that has left the cluster has none.
    pub(crate) reports: BTreeMap<&'a NodeName, Option<DaemonReport>>,
}

impl<'a> ReplicaRecord<'a> {
    pub(crate) fn of(pacemaker: &PacemakerState, name: &VolumeName, volume: &'a Volume) -> Self {
        let attribute = lockstep::attribute(name.as_str());
        let report = |node: &NodeName| {
            pacemaker.state.member(node.as_str()).filter(|member| member.online && !member.unclean)?;
            DaemonReport::parse(pacemaker.cib.attributes.get(node.as_str())?.get(&attribute)?)
        };
        Self { reports: desired::nodes(volume).map(|node| (node, report(node))).collect() }
    }

    /// The report with the highest epoch.
    pub(crate) fn newest(&self) -> Option<&DaemonReport> {
        self.reports.values().flatten().max_by_key(|report| report.epoch)
    }

    /// The node with the only current replica, if the other replica is recorded as outdated.
    pub(crate) fn only_current(&self) -> Option<&'a NodeName> {
        let CurrentReplicas::Only(current) = &self.newest()?.current else { return None };
        self.reports.keys().find(|node| node.as_str() == current).copied()
    }

    /// Whether both daemons report that both replicas are current.
    pub(crate) fn is_in_sync(&self) -> bool {
        self.reports.values().all(|report| report.as_ref().is_some_and(|it| it.current == CurrentReplicas::Both))
    }
}
