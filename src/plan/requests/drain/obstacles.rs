//! Why a node cannot be drained now: replicas, services or quorum would be lost, or their state is unknown.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::desired::roles::Lockstep;
use crate::desired::{lockstep, volume_shape};
use crate::model::{
    Blocked, Cause, Next, NodeName, Observed, Request, ServiceName, Step, UnknownReason, VolumeName, Work,
};
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::LockstepState;
use crate::observed::systemd_units::{self, Units};
use crate::observed::{PlanContext, corosync, drained};
use crate::plan::pacemaker::{wait_for_services, why_only_on};
use crate::plan::planner::Assessment;
use crate::plan::requests::request::unknown;
use crate::plan::safety::Rule;
use crate::tools::corosync::cmap;
use crate::tools::gluster;

/// The observed state of a node to drain, and of the nodes that have to continue without it.
pub(super) struct DrainCandidate<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    node: &'a NodeName,
    pub(super) gluster: Rc<GlusterState>,
    pacemaker: Option<Observed<PacemakerState>>,
    pub(super) units: Units,
    /// Whether the node has the drain marker file. `None` if that is unknown.
    pub(super) marked: Option<bool>,
}

impl<'a> DrainCandidate<'a> {
    pub(super) fn observed(cx: &'a PlanContext<'a>, node: &'a NodeName) -> Self {
        let pacemaker = cx.spec.has_manager().then(|| PacemakerState::observed(cx));
        let (gluster, units) = (GlusterState::observed(cx), systemd_units::of_node(cx, node));
        Self { cx, node, gluster, pacemaker, units, marked: cx.is_drained(node) }
    }

    pub(super) fn pacemaker(&self) -> Option<&PacemakerState> {
        self.pacemaker.as_ref()?.known()
    }

    /// Whether the node is in standby. True without Pacemaker.
    pub(super) fn is_standby(&self) -> bool {
        self.pacemaker.is_none()
            || self.pacemaker().is_some_and(|pacemaker| pacemaker.cib.is_standby(self.node.as_str()))
    }

    /// Whether glusterd or a brick of the spec runs on the node to drain.
    pub(super) fn has_gluster_running(&self) -> bool {
        let glusterd = self.units.known().map(systemd_units::glusterd).unwrap_or_default();
        let dirs = self.gluster.brick_dirs.get(self.node).and_then(Observed::known);
        let served = dirs.is_some_and(|dirs| dirs.values().any(|dir| dir.process.is_some()));
        served || glusterd.active() || glusterd.active_state == "activating"
    }

    /// Whether glusterd, the bricks and the cluster daemons are known to be stopped on the node to drain.
    pub(super) fn is_stopped(&self) -> bool {
        self.units.known().is_some()
            && !self.has_gluster_running()
            && systemd_units::running_cluster_units(&self.units).is_empty()
    }

    /// The services with a resource that runs on the node to drain.
    pub(super) fn services_here(&self) -> impl Iterator<Item = &'a ServiceName> {
        let here = |name: &&ServiceName| {
            let state = self.pacemaker().map(|pacemaker| &pacemaker.state);
            let mut members = state.into_iter().flat_map(|state| state.group(name.as_str()));
            members.any(|resource| resource.on.iter().any(|on| on == self.node.as_str()))
        };
        let here: Vec<_> = self.cx.spec.services.keys().filter(here).collect();
        here.into_iter()
    }

    /// How many entries each volume has to heal. Counts only sets with a running brick on this node. Empty if there is
    /// an obstacle, so check [`Self::obstacle`] first.
    pub(super) fn entries_to_heal(&self) -> BTreeMap<String, u64> {
        self.check_volumes().unwrap_or_default()
    }

    /// What keeps the node from being drained.
    pub(super) fn obstacle(&self) -> Option<Blocked> {
        let node = self.node;
        if !self.cx.answers(node) {
            let hint = "drain it once it answers; a node that is off runs nothing";
            return Some(Blocked::new(Cause::Unknown, format!("{node} does not answer"), hint));
        }
        match &self.units {
            Observed::Unknown(why) => return Some(unknown(self.cx, why.to_string())),
            Observed::Known(_) | Observed::Pending(_) => {}
        }
        if self.marked.is_none() {
            return Some(unknown(self.cx, format!("it is not known whether {node} is drained already")));
        }
        if self.is_stopped() && self.is_standby() {
            return None;
        }
        self.cluster_obstacle().or_else(|| self.lockstep_obstacle()).or_else(|| self.replica_obstacle())
    }

    /// The lockstep volumes that need this node, because the other replica is not known to be current or has no daemon.
    pub(super) fn volumes_to_resync(&self) -> Vec<&'a VolumeName> {
        Lockstep.volumes_needing(self.cx, self.pacemaker(), self.node)
    }

    fn lockstep_obstacle(&self) -> Option<Blocked> {
        let node = self.node;
        let name = *self.volumes_to_resync().first()?;
        // A drain that has begun waits for the resync, which continues for as long as the node is a member.
        if self.marked == Some(true) && !systemd_units::running_cluster_units(&self.units).is_empty() {
            return None;
        }
        let because = match Lockstep.volume_depending_on(self.cx, node) {
            Some(name) => format!("{node} has the only current replica of volume {name}"),
            None => format!("no running lockstep daemon reports the other replica of volume {name} as current"),
        };
        Rule::DrainOnlyReplica
            .block(because, format!("run {}, which waits for the resync, then try again", self.cx.suggest(Next::Apply)))
    }

    fn cluster_obstacle(&self) -> Option<Blocked> {
        let pacemaker = match self.pacemaker.as_ref()? {
            Observed::Known(pacemaker) => pacemaker,
            Observed::Pending(_) => return Some(unknown(self.cx, "Pacemaker runs on no node that answers")),
            Observed::Unknown(why) => {
                return Some(unknown(self.cx, format!("the state of Pacemaker is unknown: {why}")));
            }
        };
        if systemd_units::running_cluster_units(&self.units).is_empty() {
            return None;
        }
        let because = "Pacemaker is in maintenance mode and does not move services";
        let hint = "run `crm_attribute --name maintenance-mode --delete` on a node to end it";
        let has_quorum = pacemaker.has_dc_with_quorum();
        Rule::DrainInMaintenance
            .block_if(pacemaker.state.maintenance, because, hint)
            .or_else(|| {
                Rule::DrainLastVote.block_if(!has_quorum, "the cluster has no DC with quorum", self.members_first())
            })
            .or_else(|| self.unnoticed_loss(pacemaker))
            .or_else(|| self.stuck_service(pacemaker))
            .or_else(|| self.service_obstacle(pacemaker))
            .or_else(|| self.quorum_obstacle())
    }

    fn members_first(&self) -> String {
        format!(
            "bring the missing members back first; {} does so for a drained node",
            self.cx.suggest(Next::Resume("NODE"))
        )
    }

    fn stuck_service(&self, pacemaker: &PacemakerState) -> Option<Blocked> {
        let stuck = |name| Some((name, why_only_on(self.cx, pacemaker, name, self.node)?));
        let (name, because) = self.services_here().find_map(stuck)?;
        let hint = match corosync::quorate_without(self.cx, self.node) {
            // An update needs running services.
            Some(true) if matches!(self.cx.intent.request, Some(Request::Update(_))) => "fix that first".to_owned(),
            Some(true) => format!("fix that first, or stop the service with {}", self.cx.suggest(Next::Disable(name))),
            // Stopping the service would not help: the others have no quorum without this node.
            _ => self.members_first(),
        };
        Rule::DrainOnlyHost.block(format!("service {name} cannot run on another node: {because}"), hint)
    }

    fn quorum_obstacle(&self) -> Option<Blocked> {
        let node = self.node;
        let Some(is_quorate) = corosync::quorate_without(self.cx, node) else {
            return Some(unknown(self.cx, format!("it is not known whether the others have quorum without {node}")));
        };
        let because = format!("without {node}, the other members would have no quorum");
        Rule::DrainLastVote.block_if(!is_quorate, because, self.members_first())
    }

    /// Blocks a drain if another member has failed and Pacemaker still reports it as online. Until the token times out,
    /// only a direct query of that member shows the failure.
    fn unnoticed_loss(&self, pacemaker: &PacemakerState) -> Option<Blocked> {
        let is_online = |other: &&NodeName| pacemaker.state.member(other.as_str()).is_some_and(|member| member.online);
        let mut others = self.cx.spec.nodes.keys().filter(|other| *other != self.node).filter(is_online);
        others.find_map(|other| match self.cx.query_even_if_drained(other, &cmap()) {
            Observed::Known(_) => None,
            Observed::Pending(_) => {
                let because = format!("Corosync has stopped on {other}, and the cluster has not noticed that yet");
                Rule::DrainAfterUnnoticedLoss
                    .block(because, format!("try again once {} shows that it is back", self.cx.suggest(Next::Status)))
            }
            Observed::Unknown(why) => {
                Some(unknown(self.cx, format!("it is not known whether {other} is still a member: {why}")))
            }
        })
    }

    /// Blocks a new drain if a service should run but cannot start. The drain would wait for that service forever.
    fn service_obstacle(&self, pacemaker: &PacemakerState) -> Option<Blocked> {
        if self.marked != Some(false) {
            return None;
        }
        let mut found = Assessment::default();
        wait_for_services(self.cx, pacemaker, &mut found);
        found.steps.into_iter().find_map(|Step { subject, work, .. }| match work {
            Work::Blocked(blocked) => {
                Some(Blocked { because: format!("{subject} does not run: {}", blocked.because), ..blocked })
            }
            Work::Run(_) | Work::Wait(_) => None,
        })
    }

    fn replica_obstacle(&self) -> Option<Blocked> {
        let pending = match self.check_volumes() {
            Err(obstacle) => return Some(obstacle),
            Ok(pending) => pending,
        };
        // A drain that has begun waits for the heal.
        let (name, entries) = pending.iter().find(|(_, entries)| **entries > 0 && self.marked == Some(false))?;
        let because = format!(
            "volume {name} has {entries} entries to heal, and {} may have the only up-to-date replica",
            self.node
        );
        Rule::DrainUnhealed.block(because, format!("run {}, then try again", self.cx.suggest(Next::Heal(name))))
    }

    /// Counts the entries to heal in each volume. Fails if a volume needs this node.
    fn check_volumes(&self) -> Result<BTreeMap<String, u64>, Blocked> {
        let node = self.node;
        let mut pending = BTreeMap::new();
        match self.gluster.brick_dirs.get(node) {
            Some(Observed::Unknown(why)) => return Err(unknown(self.cx, why.to_string())),
            _ if !self.has_gluster_running() => return Ok(pending),
            _ => {}
        }
        let volumes = match &self.gluster.volumes {
            Observed::Known(volumes) => volumes,
            Observed::Pending(condition) => {
                return Err(unknown(self.cx, format!("it is not known yet whether {condition}")));
            }
            Observed::Unknown(why) => {
                return Err(unknown(self.cx, format!("the state of the volumes is unknown: {why}")));
            }
        };
        for (name, volume) in volumes.iter().filter(|(_, volume)| volume.started) {
            for set in volume.bricks.chunks(volume_shape::set_size(volume_shape::of_existing(volume))) {
                *pending.entry(name.clone()).or_default() += self.check_set(name, volume, set)?;
            }
        }
        Ok(pending)
    }

    /// Counts the entries to heal in a replica set; 0 if the node to drain serves none of its bricks. Fails if the set
    /// cannot safely lose that node.
    fn check_set(&self, name: &str, volume: &gluster::VolumeInfo, set: &[gluster::BrickInfo]) -> Result<u64, Blocked> {
        let node = self.node;
        let is_own = |brick: &&gluster::BrickInfo| self.gluster.node_of(brick) == Some(node);
        let (own, others): (Vec<_>, Vec<_>) = set.iter().partition(is_own);
        let mut served = false;
        for brick in &own {
            let Some(dir) = self.gluster.brick_dir(node, &brick.path) else {
                let because = format!("brick {node}:{} of volume {name} is not in the spec", brick.path);
                let hint = "add it to the spec, or stop the volume first";
                return Err(Blocked::new(Cause::Unknown, because, hint));
            };
            served |= dir.process.is_some();
        }
        if !served {
            return Ok(0);
        }
        for brick in &others {
            self.check_served(name, brick)?;
        }
        // The daemon lowers the quorum of a lockstep volume, and its record says whether the other replica is current.
        if lockstep::volumes(self.cx.spec)
            .any(|(it, volume)| it.as_str() == name && Lockstep.needs_record(self.cx, it, volume))
        {
            return Ok(0);
        }
        let first = set.first().is_some_and(|first| !is_own(&first));
        let is_needed = !volume_shape::stays_usable(volume, set.len(), others.len(), first);
        let because = format!("volume {name} cannot be used without {node}");
        Rule::DrainLastBrick
            .block_if(is_needed, because, "stop its clients and the volume first")
            .map_or(Ok(()), Err)?;
        let listed = set.iter().map(|brick| {
            let dir = self.gluster.node_of(brick).and_then(|node| self.gluster.brick_dir(node, &brick.path));
            dir.and_then(|dir| dir.pending)
        });
        let listed: Option<Vec<u64>> = listed.collect();
        let listed = listed
            .ok_or_else(|| unknown(self.cx, format!("it is not known how many entries volume {name} has to heal")))?;
        Ok(listed.into_iter().max().unwrap_or(0))
    }

    /// Checks that a brick on another node is online, because it has to serve the data after the drain.
    fn check_served(&self, volume: &str, brick: &gluster::BrickInfo) -> Result<(), Blocked> {
        let called = format!("{}:{}", brick.host, brick.path);
        let Some(holder) = self.gluster.node_of(brick) else {
            return Err(unknown(self.cx, format!("it is not known which node has brick {called} of volume {volume}")));
        };
        let dirs = self.gluster.brick_dirs.get(holder);
        if let Some(Observed::Unknown(why)) = dirs {
            let why = match why {
                UnknownReason::Drained(node) => drained::message(self.cx, node),
                other => other.to_string(),
            };
            return Err(unknown(self.cx, format!("the state of brick {called} of volume {volume} is unknown: {why}")));
        }
        match self.gluster.brick_dir(holder, &brick.path).map(|dir| dir.process) {
            Some(Some(_)) => Ok(()),
            Some(None) => {
                let because = format!("brick {called} of volume {volume} is offline");
                let hint = format!("run {} to start it, then try again", self.cx.suggest(Next::Apply));
                Rule::DrainBesideOfflineBrick.block(because, hint).map_or(Ok(()), Err)
            }
            None => Err(unknown(self.cx, format!("brick {called} of volume {volume} is not in the spec"))),
        }
    }
}
