//! The state of the lockstep protocol: whether a volume uses it already, and which replicas the daemons report as
//! current.

use std::collections::BTreeMap;

use super::program::{self, DaemonReport, Holder};
use crate::desired::resources::mount::{IMAGE_AGENT, LOCKSTEP_AGENT};
use crate::desired::{Spec, Volume, lockstep as desired};
use crate::model::{Next, NodeName, Observed, ResyncStatus, VolumeName};
use crate::observed::gluster::{GlusterState, was_served};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, systemd_units};
use crate::tools::pacemaker::{self, Cib};
use crate::tools::xml::Element;
use crate::tools::{heal_gate, node};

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
        let is_lockstep = |mount: &&Element| match mount.get("provider").zip(mount.get("type")) {
            Some(IMAGE_AGENT) => cib.parameter(mount.id(), "lockstep") == Some("true"),
            agent => agent == Some(LOCKSTEP_AGENT),
        };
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
    there.is_some_and(|there| program::has_options(&there.options))
}

/// Whether a node has the unit of the volume's daemon. Unlike [`MountAgent`], this is known while Pacemaker is off.
pub(crate) fn has_unit(cx: &PlanContext<'_>, volume: &VolumeName) -> bool {
    let query = node::text_of(&program::unit_file(volume.as_str()));
    let answers: Vec<_> = cx.spec.nodes.keys().map(|name| cx.query(name, &query)).collect();
    answers.iter().any(|answer| answer.known().is_some_and(Option::is_some))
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

/// `None` if it is unknown whether the daemon runs.
pub(crate) fn is_daemon_running(cx: &PlanContext<'_>, volume: &VolumeName, node: &NodeName) -> Option<bool> {
    let units = systemd_units::of_node(cx, node);
    Some(units.known()?.get(&program::unit_name(volume.as_str()))?.active())
}

/// Whether the daemon runs and has a heartbeat. Only then does its report show the present. `None` if that is unknown.
pub(crate) fn is_daemon_working(cx: &PlanContext<'_>, volume: &VolumeName, node: &NodeName) -> Option<bool> {
    let vitals = cx.query(node, &program::vitals(volume.as_str()));
    Some(is_daemon_running(cx, volume, node)? && !vitals.known()?.hangs)
}

/// The resync that the daemons of the volume report. The files of a daemon that does not work are outdated.
pub(crate) fn resync(cx: &PlanContext<'_>, volume: &str) -> Option<ResyncStatus> {
    let (name, volume) = cx.spec.volumes.iter().find(|(name, _)| name.as_str() == volume)?;
    let seen = cx.spec.has_manager().then(|| PacemakerState::observed(cx))?;
    let record = ReplicaRecord::of(seen.known()?, name, volume);
    let current = record.only_current()?;
    let (stale, _) = record.reports.iter().find(|(node, report)| **node != current && report.is_some())?;
    let [of_current, of_stale] = [current, *stale].map(|node| {
        let vitals = cx.query(node, &program::vitals(name.as_str()));
        vitals.known().filter(|_| is_daemon_working(cx, name, node) == Some(true)).cloned()
    });
    let phase = of_current.as_ref().and_then(|it| it.phase(current)).or_else(|| of_stale?.phase(stale));
    let full_because = of_current.and_then(|it| it.full_because);
    (phase.is_some() || full_because.is_some()).then(|| ResyncStatus { volume: name.clone(), phase, full_because })
}

/// The lockstep volume of which `node` has the only current replica, if there is one.
pub(crate) fn volume_depending_on<'a>(cx: &PlanContext<'a>, node: &NodeName) -> Option<&'a VolumeName> {
    let depends = |(name, volume): &(&VolumeName, &Volume)| {
        let seen = PacemakerState::observed(cx);
        seen.known().is_some_and(|pacemaker| ReplicaRecord::of(pacemaker, name, volume).only_current() == Some(node))
    };
    desired::volumes(cx.spec).find(depends).map(|(name, _)| name)
}

/// The node that a lockstep daemon waits for, because Pacemaker shows it as down without having fenced it.
pub(crate) fn unfenced_node<'a>(spec: &'a Spec, pacemaker: &PacemakerState) -> Option<&'a NodeName> {
    desired::volumes(spec).find_map(|(name, volume)| {
        let reports = ReplicaRecord::of(pacemaker, name, volume).reports;
        reports.values().flatten().find(|report| report.doubts)?;
        reports.into_iter().find(|(_, report)| report.is_none()).map(|(node, _)| node)
    })
}

/// Whether the node is in the cluster, so that its attributes count.
pub(crate) fn is_member(pacemaker: &PacemakerState, node: &NodeName) -> bool {
    pacemaker.state.member(node.as_str()).is_some_and(|member| member.online && !member.unclean)
}

/// The reports of the daemons of one volume.
pub(crate) struct ReplicaRecord<'a> {
    /// The report of each brick node. A node that has left the cluster has none.
    pub(crate) reports: BTreeMap<&'a NodeName, Option<DaemonReport>>,
    /// Whether a daemon has opened its gate. It does so only after it has confirmed its record.
    has_open_gate: bool,
}

impl<'a> ReplicaRecord<'a> {
    pub(crate) fn of(pacemaker: &PacemakerState, name: &VolumeName, volume: &'a Volume) -> Self {
        let attribute = program::attribute(name.as_str());
        let report = |node: &NodeName| {
            let attributes = pacemaker.cib.attributes.get(node.as_str()).filter(|_| is_member(pacemaker, node))?;
            attributes.get(&attribute)?.parse::<DaemonReport>().ok()
        };
        let reports: BTreeMap<_, _> = desired::nodes(volume).map(|node| (node, report(node))).collect();
        let gate = heal_gate::attribute(name.as_str());
        let has_open_gate =
            reports.iter().any(|(node, it)| it.is_some() && pacemaker.cib.is_open(node.as_str(), &gate));
        Self { reports, has_open_gate }
    }

    /// The report with the highest epoch.
    pub(crate) fn newest(&self) -> Option<&DaemonReport> {
        self.reports.values().flatten().max_by_key(|report| report.record.epoch)
    }

    /// When the current replicas last changed.
    pub(crate) fn since(&self) -> Option<jiff::Timestamp> {
        let seconds = i64::try_from(self.newest()?.record.since).ok().filter(|seconds| *seconds > 0)?;
        jiff::Timestamp::from_second(seconds).ok()
    }

    /// The node with the only current replica, if the other replica is recorded as outdated.
    pub(crate) fn only_current(&self) -> Option<&'a NodeName> {
        let Holder::Only(current) = &self.newest()?.record.holder else { return None };
        self.reports.keys().find(|node| node.as_str() == current.node && !self.is_lost()).copied()
    }

    /// Whether each current replica was replaced or put back to a snapshot. Only `service recover` ends that.
    pub(crate) fn is_lost(&self) -> bool {
        let is_replaced =
            |(own, report): (&&NodeName, &Option<DaemonReport>)| match self.newest().map(|it| &it.record.holder) {
                Some(Holder::Only(current)) => {
                    own.as_str() == current.node
                        && report.as_ref().is_some_and(|report| report.run.replica() != current.id)
                }
                _ => false,
            };
        self.reports.iter().any(is_replaced)
            || self.reports.values().all(|it| it.as_ref().is_some_and(|it| it.rejects.is_some()))
    }

    /// A message and a hint, if the current replica [is lost](Self::is_lost).
    pub(crate) fn loss_notice(&self, cx: &PlanContext<'_>, volume: &VolumeName) -> Option<(String, String)> {
        let service = desired::service(cx.spec, volume).filter(|_| self.is_lost())?;
        let recover = |node: &&NodeName| cx.suggest(Next::Recover(service.as_str(), node.as_str()));
        let commands: Vec<String> = self.reports.keys().map(recover).collect();
        Some((
            format!("the current replica of volume {volume} was replaced or put back to a snapshot"),
            format!("to go on with older data, run {}", commands.join(" or ")),
        ))
    }

    /// Whether the replica on `node` has every acknowledged write. `None` if that is unknown, as on a node that has
    /// booted alone: its peer may have continued without it.
    pub(crate) fn is_current(&self, node: &NodeName) -> Option<bool> {
        match &self.newest()?.record.holder {
            _ if self.is_lost() => Some(false),
            Holder::None => None,
            Holder::Only(current) => Some(current.node == node.as_str()),
            Holder::Both => {
                let is_alone = self.reports.values().any(Option::is_none);
                (self.is_in_sync() || (is_alone && self.has_open_gate)).then_some(true)
            }
        }
    }

    /// Whether both daemons have a record.
    pub(crate) fn has_begun(&self) -> bool {
        self.reports.values().all(|report| report.as_ref().is_some_and(|it| it.record.holder != Holder::None))
    }

    /// Whether both daemons report that both replicas are current.
    pub(crate) fn is_in_sync(&self) -> bool {
        self.reports
            .values()
            .all(|report| report.as_ref().is_some_and(|it| it.record.holder == Holder::Both && it.rejects.is_none()))
    }
}
