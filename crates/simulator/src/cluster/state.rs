//! The state of the cluster stack: in the memory of its daemons, in the CIB, and in the resources that agents have
//! started.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::cib_config_cache::CibConfiguration;
use super::corosync_conf::CorosyncConf;
use super::qdevice::Qdevice;
use super::scheduler::SchedulerInput;
use super::xml_element::Element;
use crate::NodeName;
use crate::memo::Memo;
use crate::shared::Shared;

/// The in-memory state of a simulated Corosync daemon.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CorosyncDaemon {
    /// The `corosync.conf` that the daemon has loaded. The file may have changed since.
    pub conf: CorosyncConf,
    /// The authkey that encrypts Corosync's messages. Empty if the configuration needs no key.
    pub key: String,
    /// When this Corosync process started. Other nodes detect a restart by this time.
    pub started_ms: u64,
    /// The members of the partition, including this node, and when the Corosync of each was started.
    pub members: BTreeMap<NodeName, u64>,
    /// Since when a member has been unreachable.
    pub unreachable: BTreeMap<NodeName, u64>,
    /// Since when a node of another partition has been reachable.
    pub found: BTreeMap<NodeName, u64>,
    /// How often each node has become a member.
    pub joins: BTreeMap<NodeName, u32>,
    /// Whether all nodes have been present at the same time, as `wait_for_all` requires.
    pub saw_all: bool,
    /// The quorum device daemon, while it runs.
    #[serde(default)]
    pub qdevice: Option<Qdevice>,
    /// The token timeout before the last reload, if there was one.
    #[serde(default)]
    pub reloaded: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodePacemaker {
    pub daemon: Option<PacemakerDaemon>,
    /// The node's copy of the CIB. The configuration is kept in `/var/lib/pacemaker/cib`, the status only while the
    /// daemons run.
    pub cib: Option<CibCopy>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PacemakerDaemon {
    pub started_ms: u64,
    /// The node's DC (designated controller).
    pub dc: Option<NodeName>,
    /// Since when the node has had no DC, or has been joining a new one.
    pub without_dc_since_ms: u64,
    /// When the node joined its DC.
    pub joined_ms: Option<u64>,
    /// Running operations by resource.
    pub jobs: BTreeMap<String, Job>,
    /// The sequence number (call ID) of the last resource operation on this node.
    pub calls: u32,
    /// Node attributes in the memory of `pacemaker-attrd`.
    #[serde(default)]
    pub attributes: BTreeMap<String, String>,
    /// The last input for which the scheduler had nothing to do. Like the real one, it runs again only after a change.
    #[serde(skip)]
    pub(super) idle_with: Memo<SchedulerInput>,
}

/// A running operation on a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Job {
    pub task: OperationKind,
    pub since_ms: u64,
    pub until_ms: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum OperationKind {
    Start,
    Stop,
    /// The recurring monitor.
    Monitor,
    /// A one-time monitor operation with which Pacemaker finds out whether the resource runs.
    Probe,
}

impl OperationKind {
    /// The name of the operation in Pacemaker, for which a probe is a monitor.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Stop => "stop",
            Self::Monitor | Self::Probe => "monitor",
        }
    }
}

/// One node's copy of the CIB.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CibCopy {
    /// `admin_epoch`, `epoch` and `num_updates`. The highest version is the newest.
    pub version: (u64, u64, u64),
    /// When the configuration was last changed.
    pub written_ms: Option<u64>,
    /// The node on which the configuration was last changed.
    pub origin: String,
    /// The program that last changed the configuration.
    pub client: String,
    /// The user who last changed the configuration.
    pub user: String,
    pub configuration: CibConfiguration,
    /// The CIB's status section: a `node_state` for each node that Pacemaker has seen.
    pub status: Shared<BTreeMap<NodeName, CibNodeState>>,
    /// The fencing history, oldest first.
    pub fencing: Vec<FencingEntry>,
}

impl Default for CibCopy {
    fn default() -> Self {
        let sections = ["crm_config", "nodes", "resources", "constraints"].map(Element::new);
        Self {
            version: (0, 0, 0),
            written_ms: None,
            origin: String::new(),
            client: String::new(),
            user: String::new(),
            configuration: Element::new("configuration").with_children(sections).into(),
            status: Shared::default(),
            fencing: Vec::new(),
        }
    }
}

impl CibCopy {
    /// Raises the epoch and records who changed the configuration.
    pub(crate) fn record_config_change(&mut self, now_ms: u64, origin: &NodeName, client: &str, user: &str) {
        self.version = (self.version.0, self.version.1 + 1, 0);
        self.written_ms = Some(now_ms);
        self.origin = origin.to_string();
        client.clone_into(&mut self.client);
        user.clone_into(&mut self.user);
    }

    /// Records a CIB patch by root with `cibadmin`. The epoch rises twice: by the patch and by the CIB daemon.
    pub(crate) fn record_patch(&mut self, now_ms: u64, origin: &NodeName) {
        self.record_config_change(now_ms, origin, "cibadmin", "root");
        self.version.1 += 1;
    }

    pub(crate) fn record_status_change(&mut self) {
        self.version.2 += 1;
    }

    /// Drops the CIB's status and fencing history, which are lost when Pacemaker stops.
    pub(crate) fn close(&mut self) {
        self.version.2 = 0;
        self.status = Shared::default();
        self.fencing.clear();
    }
}

/// The cluster's state of a node (`node_state`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[allow(clippy::struct_excessive_bools, reason = "they are the attributes of the CIB's node_state, one for one")]
pub struct CibNodeState {
    /// Whether the node is a member of the Corosync partition.
    pub in_ccm: bool,
    /// Whether Pacemaker's controller on the node can be reached.
    pub online: bool,
    /// Whether the node has joined the DC.
    pub member: bool,
    /// Whether Pacemaker expects the node to be a member. An expected node that is missing must be fenced.
    pub expected: bool,
    /// Whether the DC has seen only the node's Corosync so far. The real CIB then has no `expected` at all.
    #[serde(default)]
    pub unseen: bool,
    /// Whether the DC has recorded the node as down without fencing it or seeing it shut down.
    #[serde(default)]
    pub presumed_down: bool,
    /// Transient attributes, which a reboot removes.
    pub attributes: BTreeMap<String, String>,
    /// Operations by resource.
    pub history: BTreeMap<String, OperationHistory>,
}

impl CibNodeState {
    /// Whether the node's Pacemaker is offline with `expected="down"`.
    #[must_use]
    pub fn is_down(&self) -> bool {
        !(self.online || self.expected || self.unseen)
    }
}

/// The latest operations on a resource of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OperationHistory {
    /// The agent's full name, such as `ocf:heartbeat:pgsql`.
    pub agent: String,
    /// The last start, stop or probe.
    pub last: Option<Op>,
    /// The recurring monitor since the last start, stop or probe.
    pub monitor: Option<Op>,
    /// The last operation with an unexpected result, until it is cleaned up.
    pub failure: Option<Op>,
    /// Digest of the parameters with which the resource was started.
    pub digest: String,
}

/// A finished or running operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Op {
    /// The operation's sequence number on its node (call ID).
    pub call: u32,
    pub task: OperationKind,
    /// The interval of a recurring operation. Zero for other operations.
    pub interval_ms: u64,
    /// The agent's exit status; `None` while the operation runs.
    pub rc: Option<u8>,
    /// The agent's reason for a failure.
    pub reason: String,
    /// When the operation began.
    pub at_ms: u64,
    pub took_ms: u64,
}

/// The end of the reason that Pacemaker gives for an agent that is not installed.
pub const NO_SUCH_FILE: &str = ": No such file or directory";

impl Op {
    /// The operation's execution status (`op-status`) as number and text: whether Pacemaker could run the agent.
    #[must_use]
    pub fn execution(&self) -> (i32, &'static str) {
        match self.rc {
            None => (-1, "pending"),
            Some(_) if self.reason.ends_with(NO_SUCH_FILE) => (7, "Not installed"),
            Some(_) => (0, "complete"),
        }
    }
}

/// Exit statuses of resource agents, as OCF defines them.
pub mod rc {
    /// `OCF_SUCCESS`
    pub const OK: u8 = 0;
    /// `OCF_ERR_GENERIC`
    pub const ERROR: u8 = 1;
    /// `OCF_ERR_CONFIGURED`
    pub const CONFIGURED: u8 = 6;
    /// `OCF_ERR_INSTALLED`
    pub const INSTALLED: u8 = 5;
    /// `OCF_NOT_RUNNING`
    pub const STOPPED: u8 = 7;
}

/// An entry of the fencing history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FencingEntry {
    pub target: NodeName,
    /// The node that runs the fence agent.
    pub by: NodeName,
    /// The client that requested the fencing: `pacemaker-controld.NUMBER` or `stonith_admin.NUMBER`.
    pub client: String,
    pub since_ms: u64,
    /// When the fencing ends or ended.
    pub until_ms: u64,
    /// Whether the fencing succeeded. `None` while it runs.
    pub success: Option<bool>,
    /// Why the fencing failed.
    pub reason: String,
}

/// How a simulated fence device behaves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum FenceMode {
    /// Reboots the node.
    #[default]
    Works,
    /// Reports an error.
    Fails,
    /// The fence agent hangs until it times out.
    Hangs,
    /// The fence agent reports success but leaves the node running.
    FalseSuccess,
    /// Turns the node off and does not turn it on again.
    OnlyOff,
}

/// A resource that an agent has started on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StartedResource {
    /// The agent's type, such as `IPaddr2`.
    pub agent: String,
    /// The parameters with which the resource was started.
    pub parameters: BTreeMap<String, String>,
    pub since_ms: u64,
    /// When the resource last read its configuration or, for the heal gate agent, last checked for stale replicas.
    pub read_ms: u64,
    /// The text of a database server's configuration file when the server started.
    #[serde(default)]
    pub config: String,
}

/// A `PostgreSQL` data directory on a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DataDirectory {
    /// Major version, such as `15`.
    pub version: String,
    /// The unique system identifier that `initdb` gives to the database.
    pub identifier: String,
    /// The lines that were appended to the `postgresql.conf` in the data directory.
    #[serde(default)]
    pub config: String,
    /// Roles that can log in, with their password verifiers.
    #[serde(default)]
    pub roles: BTreeMap<String, String>,
    /// Databases with their owners.
    #[serde(default)]
    pub databases: BTreeMap<String, String>,
}
