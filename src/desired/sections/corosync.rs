//! The sections `corosync` and `quorumDevice` of a spec.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{Address, Interval};

/// When an unreachable node counts as lost, and when a node joins the cluster after a reboot.
///
/// ```yaml
/// corosync:
///   token: 20s
///   start: onBoot
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Corosync {
    /// How long a node may be unreachable before it counts as lost (Corosync's token timeout). The default is `3s`. A
    /// longer token tolerates longer pauses of the network or of a host; a shorter one makes failover faster.
    ///
    /// Before the remaining nodes fence the lost node, they wait for another 1.2 times the token (Corosync's consensus
    /// timeout). With two nodes, they wait for a fifth of the token, but at least 0.2 s and at most 2 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token: Option<Interval>,
    /// When a node joins the cluster after a reboot. The default is `onBoot`.
    pub start: Start,
}

/// When a node joins the cluster after a reboot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Start {
    /// Immediately.
    #[default]
    OnBoot,
    /// The node joins the cluster after its bricks are healed, or after 15 minutes at the latest. If no other node runs
    /// Pacemaker, the node joins immediately. Use this if services return to a node by themselves (`failback`).
    ///
    /// It waits only 30 s for an offline brick of a set with more than two bricks, and not at all for a volume in
    /// lockstep.
    AfterHeal,
}

/// A host outside the cluster that runs corosync-qnetd and has an additional vote. Use it for an even number of nodes:
/// if they split into two halves, one half keeps quorum.
///
/// ```yaml
/// quorumDevice: {host: qd1, algorithm: ffsplit, tls: required}
/// ```
///
/// bricklayer does not log in to this host, unless you write `witness` instead. Install and start corosync-qnetd there
/// yourself, and make its port 5403 reachable from the nodes. After a power failure of the whole cluster, no service starts until all nodes and this
/// host have been online at the same time. From then on, one of two nodes keeps quorum with the vote of this host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct QuorumDevice {
    /// The name or IP address of the host that runs corosync-qnetd.
    pub host: Address,
    /// Which part of a split cluster gets the vote. The default is `ffsplit`.
    #[serde(default)]
    pub algorithm: Algorithm,
    /// Whether the nodes and the host use TLS. Write `required`, or `off` if you trust the network.
    ///
    /// With `on` or `required`, each node needs a certificate that the host has signed. `bricklayer plan` prints the
    /// command that creates the certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<Tls>,
}

/// Which part of a split cluster gets the vote of the quorum device (corosync-qdevice(8)).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Algorithm {
    /// Exactly one of two equal halves of a split cluster gets the vote.
    #[default]
    Ffsplit,
    /// The part with the most nodes gets the vote, even if that is a single node (last man standing).
    Lms,
}

/// Whether the nodes use TLS to talk to the quorum device (corosync-qdevice(8)).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Tls {
    /// The nodes never use TLS with the quorum device.
    #[default]
    Off,
    /// The nodes use TLS if the host of the quorum device supports it.
    On,
    /// The nodes always use TLS. If the host of the quorum device does not support TLS, it has no vote.
    Required,
}
