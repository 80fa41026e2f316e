//! What is left of a node with `state: absent`: in Corosync, in Pacemaker, in the pool, and on the machine itself.

use std::collections::BTreeSet;

use crate::desired::mount_unit;
use crate::features::tls::state::ClusterTls;
use crate::model::{AbsPath, MountName, NodeName, Observed, ServiceName, UnknownReason, canonical_host};
use crate::observed::PlanContext;
use crate::observed::corosync::CorosyncState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::pool::TrustedPool;
use crate::observed::systemd_units::{self, COROSYNC, PACEMAKER, QDEVICE, Units};
use crate::tools::corosync::{self, Keys, join_unit};
use crate::tools::gluster::{self, Peer, Pool};
use crate::tools::pacemaker::MemberState;
use crate::tools::{node, systemd};

pub(super) struct RetiredNode<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) name: &'a NodeName,
    pub(super) corosync: Option<CorosyncState<'a>>,
    pub(super) pacemaker: Option<PacemakerState>,
    /// Its ID, while a remaining node has it in `corosync.conf` or in the running Corosync.
    pub(super) id: Option<u32>,
    pub(super) is_corosync_member: bool,
    pub(super) peer: Option<RetiredPeer>,
    /// `None` unless the machine at its address is known to belong to this cluster.
    pub(super) machine: Option<RetiredMachine>,
    pub(super) is_unreachable: bool,
    /// Why the state of a machine that answers is incomplete.
    pub(super) unknown: Option<UnknownReason>,
}

/// The entry of a retired node in the pool.
pub(super) struct RetiredPeer {
    /// A remaining node that lists it.
    pub(super) viewer: NodeName,
    pub(super) uuid: String,
    pub(super) address: String,
    pub(super) is_connected: bool,
}

#[expect(clippy::struct_excessive_bools, reason = "independent facts about one machine")]
pub(super) struct RetiredMachine {
    /// Whether it has the Corosync key of this cluster.
    pub(super) has_key: bool,
    /// Whether it has the cluster's certificate authority.
    pub(super) has_authority: bool,
    /// False if its glusterd has become part of another pool.
    pub(super) may_stop_glusterd: bool,
    pub(super) has_backups: bool,
    /// The paths of bricklayer's mounts.
    pub(super) mounts: Vec<AbsPath>,
    units: Units,
}

impl<'a> RetiredNode<'a> {
    pub(super) fn observed(cx: &'a PlanContext<'a>, name: &'a NodeName) -> Self {
        let corosync = CorosyncState::observed(cx);
        let settings = corosync.as_ref().map(|state| node_settings(state, name)).unwrap_or_default();
        let id = settings.get("nodeid").and_then(|id| id.parse().ok());
        let running = || corosync.iter().flat_map(CorosyncState::running);
        let is_corosync_member = id.is_some_and(|id| running().any(|(_, cmap)| cmap.members.contains(&id)));
        let (machine, uuid, unknown) = match RetiredMachine::observed(cx, name, corosync.as_ref()) {
            Ok(Some((machine, uuid))) => (Some(machine), uuid, None),
            Ok(None) => (None, None, None),
            Err(why) => (None, None, Some(why)),
        };
        let links = settings.into_iter().filter(|(key, _)| key.ends_with("_addr")).map(|(_, address)| address);
        let names = cx.spec.absent.node(name).names(name).into_iter().chain(links).collect();
        let is_unreachable = cx.query_even_if_drained(name, &node::boot_id()).is_absent();
        Self {
            cx,
            name,
            pacemaker: corosync.as_ref().and_then(|_| PacemakerState::observed(cx).known().cloned()),
            corosync,
            id,
            is_corosync_member,
            peer: find_peer(cx, uuid.as_deref(), &names),
            machine,
            is_unreachable,
            unknown: unknown.filter(|_| !is_unreachable),
        }
    }

    pub(super) fn is_ours(&self) -> bool {
        self.machine.is_some()
    }

    pub(super) fn member(&self) -> Option<&MemberState> {
        self.pacemaker.as_ref()?.state.member(self.name.as_str())
    }

    pub(super) fn running_units(&self) -> Vec<&'static str> {
        let machine = self.machine.as_ref().filter(|machine| machine.has_key);
        machine.map(|machine| systemd_units::running_cluster_units(&machine.units)).unwrap_or_default()
    }

    /// The services with a resource that runs on the node.
    pub(super) fn services(&self) -> Vec<&'a ServiceName> {
        let runs_here = |name: &&ServiceName| {
            let mut resources = self.pacemaker.iter().flat_map(|pacemaker| pacemaker.state.group(name.as_str()));
            resources.any(|resource| resource.on.iter().any(|on| on == self.name.as_str()))
        };
        self.cx.spec.present_services().map(|(name, _)| name).filter(runs_here).collect()
    }

    /// Whether glusterd counts the node as connected, although bricklayer does not reach it.
    pub(super) fn is_unnoticed_peer(&self) -> bool {
        !self.is_ours() && self.peer.as_ref().is_some_and(|peer| peer.is_connected)
    }
}

impl RetiredMachine {
    /// Also returns the UUID of its glusterd.
    ///
    /// The address may have gone to another machine since. So the machine must have the cluster's key or be in its
    /// pool, and must not be one of the remaining nodes.
    fn observed(
        cx: &PlanContext<'_>,
        name: &NodeName,
        corosync: Option<&CorosyncState<'_>>,
    ) -> Result<Option<(Self, Option<String>)>, UnknownReason> {
        let boot_id = available(cx.query_even_if_drained(name, &node::boot_id()))?;
        let is_other =
            |other| cx.query_even_if_drained(other, &node::boot_id()).known().map(|it| Some(it) != boot_id.as_ref());
        // `count` sends all queries in one round trip.
        if cx.spec.nodes.keys().filter(|other| is_other(*other) != Some(true)).count() > 0 {
            return Ok(None);
        }
        let units = cx.query_even_if_drained(name, &systemd::units([join_unit::UNIT, QDEVICE, PACEMAKER, COROSYNC]));
        let key = cx.query_even_if_drained(name, &corosync::key());
        let pool = cx.query_even_if_drained(name, &gluster::pool());
        let volumes = cx.query_even_if_drained(name, &gluster::volumes());
        let mounts = cx.query_even_if_drained(name, &systemd::own_mounts());
        let backups = cx.query_even_if_drained(name, &node::has_file(node::BACKUP_PROGRAM));
        let (key, pool) = (available(key)?.flatten(), available(pool)?);
        let mut keys = corosync.iter().flat_map(|state| state.nodes.values()).filter_map(|it| it.key.known()?.as_ref());
        let has_key = key.is_some_and(|key| keys.any(|other| other.digest == key.digest));
        let uuid = pool.as_ref().map(|pool| pool.own.clone());
        let is_peer = other_peers(cx).iter().any(|(_, other, _)| Some(other) == uuid.as_ref());
        let authority = ClusterTls::observed(cx).map(|tls| available(tls.is_shared_with(cx, name)));
        let has_authority = authority.transpose()?.flatten().unwrap_or_default();
        if !has_key && !is_peer && !has_authority {
            return Ok(None);
        }
        available(units.clone())?;
        let has_backups = available(backups)?.unwrap_or_default();
        let has_volumes = available(volumes)?.is_some_and(|volumes| !volumes.is_empty());
        let may_stop_glusterd = !cx.spec.volumes.is_empty() && pool.is_none_or(|it| is_unused(cx, &it, has_volumes));
        let mounts = available(mounts)?.unwrap_or_default();
        let mounts = mounts.iter().filter(|mount| is_of_cluster(cx, &mount.owner));
        let mounts = mounts.filter_map(|mount| AbsPath::new(&mount.path).ok()).collect();
        Ok(Some((Self { has_key, has_authority, may_stop_glusterd, has_backups, mounts, units }, uuid)))
    }
}

/// `None` if the program is not installed or does not run.
fn available<T: Clone>(observed: Observed<T>) -> Result<Option<T>, UnknownReason> {
    match observed {
        Observed::Unknown(why) => Err(why),
        other => Ok(other.known().cloned()),
    }
}

/// Whether a glusterd serves nothing but this cluster. A node that was detached while it was off still lists its peers.
fn is_unused(cx: &PlanContext<'_>, pool: &Pool, has_volumes: bool) -> bool {
    let remaining = TrustedPool::observed(cx).by_uuid();
    if pool.peers.is_empty() { !has_volumes } else { pool.peers.keys().any(|uuid| remaining.contains_key(uuid)) }
}

fn is_of_cluster(cx: &PlanContext<'_>, owner: &str) -> bool {
    let name = owner.split(' ').nth(1).and_then(|name| MountName::new(name).ok());
    name.is_some_and(|name| mount_unit::owner(&name, cx.spec) == owner)
}

/// The entry of `name` in the node lists of the remaining nodes, such as `nodeid` and `ring0_addr`.
fn node_settings(state: &CorosyncState<'_>, name: &NodeName) -> Keys {
    let prefix = format!("nodelist.node.{name}.");
    let files = state.nodes.values().filter_map(|it| it.conf.known()?.as_deref()).map(corosync::keys);
    let all = files.chain(state.running().map(|(_, cmap)| cmap.keys.clone())).flatten();
    all.filter_map(|(key, value)| Some((key.strip_prefix(&prefix)?.to_owned(), value))).collect()
}

/// The peers that are none of the remaining nodes, each after a node that lists it and its UUID.
pub(super) fn other_peers(cx: &PlanContext<'_>) -> Vec<(NodeName, String, Peer)> {
    if cx.spec.volumes.is_empty() {
        return Vec::new();
    }
    let pool = TrustedPool::observed(cx);
    let remaining = pool.by_uuid();
    // A node that was reinstalled has a new UUID, but the old entry has its name.
    let is_remaining = |host: &String| cx.spec.nodes.keys().any(|node| cx.spec.is_called(node, host));
    let mut others = Vec::new();
    for viewer in cx.spec.nodes.keys() {
        for (uuid, peer) in pool.pool(viewer).into_iter().flat_map(|pool| &pool.peers) {
            if !remaining.contains_key(uuid) && !peer.hostnames.iter().any(is_remaining) {
                others.push((viewer.clone(), uuid.clone(), peer.clone()));
            }
        }
    }
    others
}

fn find_peer(cx: &PlanContext<'_>, uuid: Option<&str>, names: &BTreeSet<String>) -> Option<RetiredPeer> {
    let others = other_peers(cx);
    let is_named = |host: &String| names.iter().any(|name| canonical_host(name) == canonical_host(host));
    let is_it = |(_, other, peer): &&(NodeName, String, Peer)| match uuid {
        Some(uuid) => other == uuid,
        None => peer.hostnames.iter().any(is_named),
    };
    let (viewer, uuid, peer) = others.iter().find(is_it)?;
    let is_connected = others.iter().any(|(_, other, peer)| other == uuid && peer.connected);
    Some(RetiredPeer {
        viewer: viewer.clone(),
        uuid: uuid.clone(),
        address: peer.hostnames.first()?.clone(),
        is_connected,
    })
}
