//! The output of `status --history`: lost nodes, their recovery, and service downtime.
//!
//! `None` means "unknown": the nodes' logs do not say. Each time is from the clock of the node that logged the event.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use crate::model::{ClusterName, NodeName, ServiceName, VolumeName};

/// Lost nodes and service downtime, reconstructed from the nodes' own logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct History {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The time of the query: the latest of the nodes' clocks. Null if no node answered.
    #[schemars(with = "Option<String>")]
    pub asked_at: Option<Timestamp>,
    /// The nodes that could not be queried. Events that only they logged are missing.
    #[serde(rename = "unheard")]
    pub unreachable_nodes: Vec<NodeName>,
    /// The losses of nodes, oldest first.
    pub absences: Vec<Absence>,
    /// Service downtime for any other reason, oldest first.
    pub interruptions: Vec<Interruption>,
}

/// One loss of a node, from its failure until it is a full member again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Absence {
    /// The node that was lost.
    pub node: NodeName,
    /// Why the node was lost.
    pub cause: AbsenceCause,
    /// When the outage of the node began: `failedAt` if it is known, else `lostAt`.
    #[schemars(with = "String")]
    pub began_at: Timestamp,
    /// The last entry in the node's journal before the loss. Null if the node kept running or its journal is unknown.
    #[schemars(with = "Option<String>")]
    pub failed_at: Option<Timestamp>,
    /// When the other nodes declared the node lost. Null if none of them logged it, for example because all nodes lost
    /// power.
    #[schemars(with = "Option<String>")]
    pub lost_at: Option<Timestamp>,
    /// The attempts to fence the node.
    pub fencing: Vec<FenceAttempt>,
    /// When the node booted again.
    #[schemars(with = "Option<String>")]
    pub on_at: Option<Timestamp>,
    /// When the node rejoined the cluster, or first started a resource alone.
    #[schemars(with = "Option<String>")]
    pub member_at: Option<Timestamp>,
    /// The self-heals that followed.
    pub heals: Vec<Heal>,
    /// The downtime of the services that ran on the node.
    pub services: Vec<Interruption>,
    /// The downtime of the services while they moved back to the node afterwards.
    #[serde(rename = "takenBack")]
    pub failbacks: Vec<Interruption>,
}

impl Absence {
    /// When the node was back, its volumes were healed, and its services ran again.
    #[must_use]
    pub fn ended_at(&self) -> Timestamp {
        let heals = self.heals.iter().map(|heal| heal.to);
        let services = self.services.iter().chain(&self.failbacks).filter_map(|down| down.until);
        let node = [self.lost_at, self.on_at, self.member_at].into_iter().flatten();
        heals.chain(services).chain(node).fold(self.began_at, Timestamp::max)
    }
}

/// Why a node was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum AbsenceCause {
    /// The node, its network or its cluster software failed.
    Failure,
    /// A user had the node fenced, for example with `fence test`.
    FencedOnRequest,
    /// The node left the cluster cleanly, for example for `node drain`, or because it was shut down.
    Stopped,
}

/// An attempt to fence a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FenceAttempt {
    /// When the attempt to fence the node ended.
    #[schemars(with = "String")]
    pub at: Timestamp,
    /// The fencing action: `reboot` or `off`.
    pub action: String,
    /// The node that executed the action.
    pub by: String,
    /// Whether a user requested the fencing, and not the cluster.
    pub on_request: bool,
    /// The result, as Pacemaker logged it. It starts with `OK` if the node was fenced.
    pub outcome: String,
}

impl FenceAttempt {
    #[must_use]
    pub fn succeeded(&self) -> bool {
        self.outcome.starts_with("OK")
    }
}

/// A self-heal of a volume, from the logs of the self-heal daemons.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Heal {
    /// The volume that was healed.
    pub volume: VolumeName,
    /// When the first entry was healed.
    #[schemars(with = "String")]
    pub from: Timestamp,
    /// When the last entry was healed.
    #[schemars(with = "String")]
    pub to: Timestamp,
    /// How many entries were healed. An entry that was written to during the heal can count more than once.
    pub entries: u64,
}

/// One period of downtime of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Interruption {
    /// The service that was down.
    pub service: ServiceName,
    /// The node on which the service ran before.
    pub from: NodeName,
    /// Why the service went down.
    pub cause: Reason,
    /// When the service went down. If its node was lost: the last entry in that node's journal, if it is known.
    #[schemars(with = "String")]
    pub since: Timestamp,
    /// When the service was up again. Null if it is still down.
    #[schemars(with = "Option<String>")]
    pub until: Option<Timestamp>,
    /// The node on which the service was up again.
    pub to: Option<NodeName>,
    /// The length of the downtime in milliseconds.
    pub down_ms: Option<u64>,
}

/// Why a service went down.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Reason {
    /// The node on which the service ran was lost.
    NodeLost,
    /// A resource of the service failed.
    Failed {
        /// The resource that failed.
        resource: String,
        /// The result of its monitor operation, as Pacemaker logged it: `not running`.
        outcome: String,
    },
    /// The service was stopped: to move it, to restart it, or at a user's request.
    Stopped,
}
