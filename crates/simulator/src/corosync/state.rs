//! The state of Corosync and of the quorum device's daemon on one node.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::conf::CorosyncConf;
use crate::NodeName;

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
    /// The address of each host name in `conf`, from when the daemon loaded it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub resolved: BTreeMap<String, String>,
}

/// A running `corosync-qdevice`, with the settings that it read when it started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Qdevice {
    /// The host of the `corosync-qnetd` server.
    pub host: String,
    /// The algorithm by which `corosync-qnetd` chooses the partition that gets the quorum device's votes.
    pub algorithm: String,
    /// The TLS mode: `on`, `off` or `required`.
    pub tls: String,
}
