//! The modes of fence devices, and the state of sbd.

use serde::{Deserialize, Serialize};

use crate::NodeName;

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

/// The running daemon.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SbdDaemon {
    /// The text of its file when it started.
    pub(super) settings: String,
    /// A node that has never had quorum is not reset.
    pub(super) had_quorum: bool,
    /// When the watchdog resets the node, once sbd has stopped serving it.
    pub(super) expiry_ms: Option<u64>,
}

/// A smart plug. It keeps its power when the plug of its node is pulled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SmartPlug {
    pub mac: String,
    pub powers: Option<NodeName>,
    /// It is out of its socket, or out of the network.
    pub is_silent: bool,
    /// Its relay does not open.
    pub is_stuck: bool,
}
