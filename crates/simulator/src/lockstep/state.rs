//! The state of the lockstep protocol on one node.

use lockstep::{Mode, Step};
use serde::{Deserialize, Serialize};

use crate::NodeName;
use crate::gluster::state::{BrickRef, Volume};
use crate::host::disk::Process;

/// The protocol's state for one volume on one node. It outlives the daemon's process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LockstepState {
    pub(super) setup: Setup,
    /// `None` until the bricks have run.
    pub(super) identity: Option<Identity>,
    pub(super) record: Record,
    pub(super) volatile: Volatile,
}

impl LockstepState {
    pub(crate) fn holder(&self) -> &Holder {
        &self.record.holder
    }
}

/// The arguments with which the daemon was last started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Setup {
    pub unit: String,
    pub volume: String,
    pub node: NodeName,
    pub host: String,
    pub peer: NodeName,
    pub peer_host: String,
    pub first: bool,
    pub mount_point: String,
    /// The names of the two node attributes. They are stored because each round reads them.
    pub report_attribute: String,
    pub gate_attribute: String,
}

/// A record is about these very bricks. If one of them is replaced, the node has a new replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Identity {
    pub id: u64,
    /// When each brick first ran.
    pub stamps: Vec<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Record {
    pub epoch: u64,
    pub holder: Holder,
    /// When the record got this holder, in seconds since 1970.
    pub since: i64,
}

/// The current replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Holder {
    #[default]
    None,
    Both,
    /// The replica with this node and ID.
    Only(NodeName, u64),
}

/// One run of a node's Pacemaker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Run {
    pub replica: u64,
    /// Pacemaker's process ID, or 0 while it does not run. A simulated node never reuses an ID.
    pub pacemaker: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Side {
    Own,
    Peer,
}

/// The bricks that the firewall lets the client reach.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Reach {
    #[default]
    Both,
    /// Requests to the outdated brick wait.
    Held,
    /// Requests to the outdated brick fail.
    Current,
}

/// When the healer began, and with how many entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HealStart {
    pub at_ms: u64,
    pub entries: u64,
}

/// The state that ends with the boot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[allow(clippy::struct_excessive_bools, reason = "they are independent variables of the daemon")]
pub struct Volatile {
    pub run: Run,
    pub trusted: bool,
    pub noted_run: Option<Run>,
    pub step: Step,
    pub sealed_epoch: Option<u64>,
    pub mode: Mode,
    /// The opposite of the fact `unclean`.
    pub clean: bool,
    pub blamed_run: Option<Run>,
    pub paused_ms: u64,
    pub cool_until_ms: u64,
    /// Whether the client's volfile has `quorum-count 1`.
    pub count_one: bool,
    pub reach: Reach,
    /// The side of the only current replica, for the firewall.
    pub current_side: Option<Side>,
    /// The side with which the client has gone on alone.
    pub reads_from: Option<Side>,
    pub runs_healer: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heal_start: Option<HealStart>,
    pub client: Option<Client>,
    pub request: Option<Request>,
    /// Whether a start may have failed because the client lacked a brick.
    pub disturbed: bool,
    /// The resource of the mount, from its stop until its next start.
    pub unmounted: Option<String>,
}

impl LockstepState {
    /// Drops everything that a power cut takes.
    pub(crate) fn end_boot(&mut self) {
        self.volatile = Volatile::default();
    }

    /// The holder that names this node's replica.
    pub(super) fn own_replica(&self) -> Holder {
        Holder::Only(self.setup.node.clone(), self.identity.as_ref().map_or(0, |identity| identity.id))
    }
}

impl Setup {
    pub fn side_of(&self, brick: &BrickRef) -> Side {
        if brick.host == self.host { Side::Own } else { Side::Peer }
    }

    /// Each brick of this node, with its replica on the peer.
    pub fn pairs<'a>(&'a self, volume: &'a Volume) -> impl Iterator<Item = (&'a BrickRef, &'a BrickRef)> {
        let own_first = |[a, b]: &'a [BrickRef; 2]| if self.side_of(a) == Side::Own { (a, b) } else { (b, a) };
        volume.bricks.as_chunks().0.iter().map(own_first)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Client {
    pub mount_point: String,
    /// Whether another resource agent has mounted the volume. Only clusters of release 0.3.0 have such a client.
    pub inherited: bool,
    /// The `quorum-count` that the client has read from its volfile.
    pub(super) count: usize,
    /// The connection to each brick of the volume. `None` if it is closed.
    pub(super) connections: Vec<Option<Connection>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Connection {
    /// The brick process that has accepted the connection.
    pub(super) process: Process,
    pub(super) silent_since_ms: Option<u64>,
}

impl Client {
    pub(super) fn has_quorum(&self) -> bool {
        self.connections.chunks(2).all(|set| set.iter().flatten().count() >= self.count)
    }
}

/// The agent's request for the permission to mount.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Request {
    pub granted: bool,
    /// When the start operation began.
    pub(super) since_ms: u64,
    pub(super) failed_attempts: u64,
    /// When the agent asks again, after a mount has failed.
    pub(super) retry_ms: Option<u64>,
    pub(super) gate_closed_since_ms: Option<u64>,
}
