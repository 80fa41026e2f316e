//! The output of `status`: the observed state of the cluster, its nodes, its storage and its services.
//!
//! `None` means "unknown", never "no", unless the comment of a field says otherwise.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use crate::model::{
    AbsPath, BackupStatus, ClusterName, DrillStatus, FailoverStatus, Finding, MemberPhase, MountName, NodeName,
    ResyncStatus, ServiceName, ServicePhase, Situation, Verification, VolumeName, VolumePhase,
};

/// The observed state of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The overall health.
    pub health: Health,
    /// What users notice, its cause, and what to do.
    pub situation: Situation,
    /// The reasons why the cluster is not healthy, one sentence each.
    pub because: Vec<String>,
    /// Those of `because` that do not follow from the loss of a node or a replica.
    #[serde(skip)]
    pub separate_problems: Vec<String>,
    /// Those of `because` that are risks of the setup. They are the same after the restart of a node, or gone.
    #[serde(skip)]
    pub standing_risks: Vec<String>,
    /// Problems that need attention soon, although everything works now, one sentence each.
    pub notices: Vec<String>,
    /// Those of `notices` that give advice about the setup. The short output omits those that do not fit.
    #[serde(skip)]
    pub reminders: Vec<String>,
    /// The command that sets the cluster up, if none of it exists yet.
    #[serde(skip)]
    pub first_command: Option<String>,
    /// The addresses and the storage of the services, for the status page.
    #[serde(skip)]
    pub overview: super::overview::Overview,
    /// The nodes.
    pub nodes: Vec<NodeStatus>,
    /// The trusted pool of GlusterFS, as each node reports it.
    pub pool: Vec<PoolView>,
    /// The volumes.
    pub volumes: Vec<VolumeStatus>,
    /// The bricks.
    pub bricks: Vec<BrickStatus>,
    /// The mounts, one entry for each mount and node. Mounts that belong to a service are not listed.
    pub mounts: Vec<MountStatus>,
    /// Pacemaker and Corosync, or rgmanager. Omitted if the spec does not configure them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub manager: Option<ManagerStatus>,
    /// The backups of the spec. Omitted if it has none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub backups: Vec<BackupStatus>,
    /// The certificate authorities and the certificates of the nodes. Omitted without TLS.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub certificates: Vec<CertificateStatus>,
    /// Objects that the spec no longer contains. They stay as they were last applied.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub omitted: Vec<Finding>,
}

impl Status {
    /// Adds notices that are reminders.
    pub fn remind(&mut self, reminders: impl IntoIterator<Item = String>) {
        for reminder in reminders {
            self.notices.push(reminder.clone());
            self.reminders.push(reminder);
        }
    }
}

/// A certificate for TLS.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CertificateStatus {
    /// `glusterfs`, `postgresql`, or an authority with its number: `authority 1`.
    pub name: String,
    /// The node that uses it. Omitted for an authority, which all nodes share.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeName>,
    /// When it expires.
    #[schemars(with = "String")]
    pub expires: Timestamp,
    /// The whole days until then, by the clock of the node. Negative once it has expired.
    pub days_left: i64,
}

/// The observed state of the cluster manager, from the partition with quorum if there is one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ManagerStatus {
    /// Whether the services are managed by rgmanager, and not by Pacemaker. Omitted if they are not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rgmanager: bool,
    /// Whether the cluster has quorum and a designated controller (DC).
    pub quorate: Option<bool>,
    /// The designated controller (DC): the node that makes Pacemaker's decisions.
    pub coordinator: Option<String>,
    /// Whether the cluster is in maintenance mode.
    pub maintenance: Option<bool>,
    /// The cluster members.
    pub members: Vec<MemberStatus>,
    /// The connection of each node to the quorum device.
    pub quorum_device: Vec<QuorumDeviceStatus>,
    /// The services.
    pub services: Vec<ServiceStatus>,
    /// Whether each running service can fail over to each other node that may run it.
    pub failover: Vec<FailoverStatus>,
    /// The last drill of each service that had one. Omitted if there was none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub drills: Vec<DrillStatus>,
    /// Whether fencing works for each node.
    pub fencing: Vec<FencingStatus>,
    /// Past fencing actions, newest first.
    pub fenced: Vec<FencedStatus>,
    /// The ids of resources in Pacemaker that bricklayer does not manage. They are left unchanged.
    pub foreign: Vec<String>,
}

/// The connection of one node to the quorum device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct QuorumDeviceStatus {
    /// The host of the quorum device.
    pub host: String,
    /// The name of the node.
    pub node: NodeName,
    /// Whether the quorum device gives the node its vote.
    pub votes: Option<bool>,
    /// The state of the connection, as Corosync reports it: `Connected`, `Connect failed`. It is `off` if the node does
    /// not run `corosync-qdevice`.
    pub connection: Option<String>,
}

/// A member of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MemberStatus {
    /// The name of the node.
    pub name: NodeName,
    /// The node id in Corosync. Null if the spec does not define it.
    pub id: Option<u32>,
    /// The state of the member. Null if the other members still count the node as online, but it does not answer.
    pub state: Option<MemberPhase>,
}

/// The services of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ServiceList {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The services.
    pub services: Vec<ServiceStatus>,
}

/// A service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ServiceStatus {
    /// The name of the service.
    pub name: ServiceName,
    /// The node on which the service runs. Null if it does not run, or if that is unknown.
    pub owner: Option<String>,
    /// The state of the service. Null if it is unknown.
    pub state: Option<ServicePhase>,
    /// Why the service cannot start yet, in one sentence. Null if it does not wait for anything.
    pub waits_for: Option<String>,
    /// The last failure of a resource of the service. Null if there was none since the last cleanup.
    pub failure: Option<String>,
}

/// Whether fencing works for a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FencingStatus {
    /// The name of the node.
    pub node: NodeName,
    /// How long the node took to be fenced in the last `fence test`, in milliseconds. Null if it was never tested.
    pub measured_ms: Option<u64>,
    /// Whether the node was ever fenced successfully, in a test or after a failure.
    pub has_worked: bool,
}

/// A past fencing action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FencedStatus {
    /// The node that was fenced.
    pub node: String,
    /// The action: `reboot` or `off`.
    pub action: String,
    /// The result: `success`, `failed` or `pending`.
    pub outcome: String,
    /// When the action ended, according to the clock of the node that reported it.
    pub at: Option<String>,
}

/// The overall health of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Health {
    /// Everything works, with full redundancy.
    Healthy,
    /// Something does not work, or has lost its redundancy.
    Degraded,
    /// No problem was found, but parts of the cluster could not be checked.
    Unknown,
}

/// The observed state of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatus {
    /// The name of the node.
    pub name: NodeName,
    /// Whether bricklayer could reach the node.
    pub reachable: bool,
    /// Whether the node is drained. The other values of a drained node are unknown.
    pub drained: Option<bool>,
    /// Whether `cluster stop` has stopped the node, or has begun to.
    pub stopped: Option<bool>,
    /// The operating system: `debian 12`.
    pub os: Option<String>,
    /// The installed version of GlusterFS.
    pub glusterfs: Option<Installed>,
    /// Whether glusterd is running.
    pub glusterd: Option<bool>,
}

/// Whether a program is installed on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Installed {
    /// This version is installed.
    Version(String),
    /// The program is not installed.
    Missing,
}

/// The trusted pool of GlusterFS, as one node reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PoolView {
    /// The node that reports this view of the trusted pool.
    pub node: NodeName,
    /// The peers that the reporting node lists. Null if they are unknown.
    pub peers: Option<Vec<PeerStatus>>,
}

/// A peer in the trusted pool, as another node reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PeerStatus {
    /// The name of the peer in the spec, or its host name if the spec does not contain it.
    pub name: String,
    /// The state, as glusterd reports it: `Peer in Cluster`.
    pub state: String,
    /// Whether the node is connected to the peer.
    pub connected: bool,
}

/// The observed state of a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VolumeStatus {
    /// The name of the volume.
    pub name: VolumeName,
    /// The layout of the volume's bricks: `replica 2`, `2 x (2 + 1)`.
    pub shape: String,
    /// The state of the volume. Null if it is unknown.
    pub state: Option<VolumePhase>,
    /// How many entries still have to be healed. Above 10,000, this is an estimate.
    pub heal_pending: Option<u64>,
    /// How many of the entries to heal are in split-brain. Null also if there are too many entries to check them.
    pub split_brain: Option<u64>,
    /// Which replicas are current. Omitted unless the volume runs in lockstep.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lockstep: Option<LockstepStatus>,
    /// The last comparison of the replicas. Omitted if there was none, or if its node does not answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verification: Option<Verification>,
    /// The image with the files of the service. Omitted if there is none, or if no brick answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<ImageStatus>,
}

/// The file system in the image on a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ImageStatus {
    /// Its mount point.
    pub path: AbsPath,
    /// Its size in bytes.
    pub size: u64,
    /// The free space in bytes. Null unless a node has it mounted.
    pub free: Option<u64>,
    /// Its snapshots. Null unless it has btrfs, and a node has it mounted.
    pub snapshots: Option<super::snapshots::SnapshotStatus>,
}

impl VolumeStatus {
    #[must_use]
    pub fn resync(&self) -> Option<&ResyncStatus> {
        self.lockstep.as_ref()?.resync.as_ref()
    }
}

/// The record of a volume that runs in lockstep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LockstepStatus {
    /// The two replicas.
    pub replicas: Vec<ReplicaStatus>,
    /// Since when only one replica is current. Null if both are, or if that is unknown.
    #[schemars(with = "Option<String>")]
    pub alone_since: Option<Timestamp>,
    /// The progress of the resync. Omitted unless a daemon reports one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resync: Option<ResyncStatus>,
}

/// The replica of a lockstep volume on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaStatus {
    /// The name of the node.
    pub node: NodeName,
    /// Whether the replica has every acknowledged write.
    pub current: Option<bool>,
}

/// The observed state of a brick.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BrickStatus {
    /// The volume to which the brick belongs.
    pub volume: VolumeName,
    /// The node on which the brick is stored.
    pub node: NodeName,
    /// The directory of the brick.
    pub path: AbsPath,
    /// Whether the brick process is running and responds.
    pub online: Option<bool>,
    /// The process id of the brick process, even if the process does not respond.
    pub pid: Option<u32>,
    /// How many entries other bricks still have to heal from this brick. Above 10,000, this is an estimate.
    pub pending: Option<u64>,
    /// The free space in bytes.
    pub free: Option<u64>,
    /// The size of the file system in bytes.
    pub size: Option<u64>,
}

/// The observed state of a mount on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MountStatus {
    /// The name of the mount.
    pub name: MountName,
    /// The volume to mount.
    pub volume: VolumeName,
    /// The mount point.
    pub path: AbsPath,
    /// The name of the node.
    pub node: NodeName,
    /// Whether the volume is mounted.
    pub mounted: Option<bool>,
}

/// Reads the time of a fencing as `crm_mon` prints it: `2026-11-24 22:07:57Z`, or with a space before the time zone.
#[must_use]
pub fn fencing_time(text: &str) -> Option<jiff::Timestamp> {
    text.replace(" +", "+").replace(" -", "-").parse().ok()
}
