//! One node's copy of the CIB, with the status of nodes and the history of operations and fencing.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::cache::CibConfiguration;
use super::xml::Element;
use crate::NodeName;
use crate::world::shared::Shared;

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

impl OperationHistory {
    /// The last failure that was not cleaned up.
    #[must_use]
    pub fn failed(&self) -> Option<&Op> {
        self.failure.as_ref().filter(|op| op.rc != Some(rc::OK))
    }

    /// Whether a probe has found a program missing. Pacemaker lists no failure, but keeps the resource off the node.
    #[must_use]
    pub fn is_not_installed(&self) -> bool {
        self.last.as_ref().is_some_and(|last| last.task == OperationKind::Probe && last.rc == Some(rc::INSTALLED))
    }

    /// Whether the resource runs, according to its last operation.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.last.as_ref().is_some_and(|last| match (last.task, last.rc) {
            (OperationKind::Start, _) | (_, Some(rc::OK)) if last.task != OperationKind::Stop => true,
            (OperationKind::Stop, rc) => rc != Some(rc::OK),
            _ => false,
        })
    }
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

/// Sets a cluster option in the first `cluster_property_set`.
pub(crate) fn set_option(cib: &mut CibCopy, name: &str, value: &str) {
    let sets = cib.configuration.child_mut("crm_config");
    if sets.child("cluster_property_set").is_none() {
        sets.children.push(Element::new("cluster_property_set").with("id", "cib-bootstrap-options"));
    }
    let set = sets.child_mut("cluster_property_set");
    set.children.retain(|pair| pair.get("name") != Some(name));
    let id = format!("{}-{name}", set.id());
    set.children.push(Element::new("nvpair").with("id", id).with("name", name).with("value", value));
}

/// Pacemaker's text for an agent's exit status.
pub(crate) fn rc_text(rc: u8) -> &'static str {
    match rc {
        rc::OK => "ok",
        rc::INSTALLED => "not installed",
        rc::CONFIGURED => "not configured",
        rc::STOPPED => "not running",
        _ => "error",
    }
}
