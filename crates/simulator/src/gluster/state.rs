//! The state of a glusterd: its peers and its copy of each volume's configuration.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The state of a glusterd: the files in `/var/lib/glusterd` and the memory of the process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Glusterd {
    /// Identifies the node in the pool. Generated at the first start.
    pub uuid: String,
    /// The other members of the trusted pool.
    pub peers: Vec<Peer>,
    /// This node's copy of the volume configurations, sorted by name.
    pub volumes: Vec<Volume>,
    /// When glusterd was last started.
    pub started_ms: u64,
    /// The paths of this node's bricks that a peer has added to its configuration since glusterd started. Until
    /// glusterd is restarted, `reset-brick` refuses them.
    #[serde(default)]
    pub bricks_from_peers: BTreeSet<String>,
    /// The process ID of the self-heal daemon.
    pub shd_pid: u32,
    /// Whether it was last started with the address family `inet6`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uses_ipv6: bool,
    /// Whether it was last started with TLS for management traffic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uses_tls: bool,
    /// This node's copy of the options of the whole pool.
    #[serde(default, skip_serializing_if = "PoolOptions::is_new")]
    pub pool_options: PoolOptions,
}

/// The file `/var/lib/glusterd/options`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PoolOptions {
    /// Raised by each change. Peers adopt the highest version.
    pub version: u64,
    pub values: BTreeMap<String, String>,
}

impl PoolOptions {
    fn is_new(&self) -> bool {
        self.version == 0
    }
}

impl Glusterd {
    /// Whether the address families of two peers let them connect in both directions.
    pub(crate) fn has_family_of(&self, peer: &Self) -> bool {
        let is_ipv6 = |(name, value): &(String, String)| value == "inet6" && name == "transport.address-family";
        let needs_ipv6 = || self.volumes.first().is_some_and(|volume| volume.options.iter().any(is_ipv6));
        self.uses_ipv6 == peer.uses_ipv6 && (self.uses_ipv6 || !needs_ipv6())
    }

    /// Adds a volume, or replaces the one with the same name.
    pub fn store_volume(&mut self, volume: Volume) {
        match self.volumes.binary_search_by(|known| known.name.cmp(&volume.name)) {
            Ok(index) => self.volumes[index] = volume,
            Err(index) => self.volumes.insert(index, volume),
        }
    }
}

/// A member of the trusted pool in the configuration of another member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Peer {
    pub uuid: String,
    /// The peer's known host names. `gluster` shows the first one.
    pub names: Vec<String>,
    /// When the handshake after `peer probe` ends.
    pub settles_ms: u64,
    /// Whether the peer is rejected because its configuration of a volume differs.
    pub rejected: bool,
}

/// One glusterd's copy of a volume's configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Volume {
    pub name: String,
    /// The volume's UUID.
    pub id: String,
    /// The volume's status: 0 is created, 1 started, 2 stopped.
    pub status: u8,
    /// The version of the volume's configuration, raised by each change. Peers adopt the highest version.
    pub version: u64,
    /// Replicas of each file, arbiters included. 1 if the volume is not replicated.
    pub replica: usize,
    /// How many of the replicas are arbiters.
    pub arbiter: usize,
    /// Bricks in each erasure-coded set. 0 if the volume is not dispersed.
    pub disperse: usize,
    /// How many bricks of an erasure-coded set can fail without data loss.
    pub redundancy: usize,
    /// The ID of the last `fix-layout` task. None if none was started since bricks were last added.
    #[serde(default)]
    pub rebalance: Option<String>,
    /// The last task that moves files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<MoveTask>,
    /// The bricks, set by set.
    pub bricks: Vec<BrickRef>,
    /// The options that are set, newest first.
    pub options: Vec<(String, String)>,
    /// The quota limits in bytes, by directory.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<String, u64>,
}

/// A `rebalance` or a `remove-brick ... start`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MoveTask {
    pub id: String,
    /// The bricks to empty. A rebalance has none.
    pub leaving: Vec<BrickRef>,
    pub ends_ms: u64,
    /// Once it has ended: how many files have moved, and how many were skipped.
    pub result: Option<(u64, u64)>,
}

/// Whether the value of an option means `on`.
pub(crate) fn is_true(value: &str) -> bool {
    ["on", "yes", "true", "enable", "1"].contains(&value.to_ascii_lowercase().as_str())
}

/// The [`Volume::status`] of a started volume.
pub const STARTED: u8 = 1;

impl Volume {
    /// The number of bricks in each replica set or erasure-coded set.
    #[must_use]
    pub fn set_size(&self) -> usize {
        self.disperse.max(self.replica).max(1)
    }

    /// The value of an option, if it is set.
    #[must_use]
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|(set, _)| set == name).map(|(_, value)| value.as_str())
    }

    pub(crate) fn set_option(&mut self, name: &str, value: &str) {
        match self.options.iter_mut().find(|(known, _)| known == name) {
            Some((_, known)) => value.clone_into(known),
            None => self.options.insert(0, (name.to_owned(), value.to_owned())),
        }
    }

    /// Whether self-heal applies to this type of volume.
    #[must_use]
    pub(crate) fn heals(&self) -> bool {
        self.replica > 1 || self.disperse > 0
    }

    /// Whether `cluster.self-heal-daemon` is on.
    #[must_use]
    pub(crate) fn has_self_heal_daemon(&self) -> bool {
        let is_off = |value: &str| ["off", "disable", "no", "false", "0"].contains(&value);
        !self.options.iter().any(|(name, value)| name == "cluster.self-heal-daemon" && is_off(value))
    }

    /// Whether the options make a client acknowledge a write only on two bricks.
    #[must_use]
    pub(crate) fn has_quorum_of_two(&self) -> bool {
        let has = |option: (&str, &str)| self.options.iter().any(|(name, value)| (&**name, &**value) == option);
        has(("cluster.quorum-type", "fixed")) && has(("cluster.quorum-count", "2"))
    }

    #[must_use]
    pub fn started(&self) -> bool {
        self.status == STARTED
    }
}

/// A brick in the configuration of a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrickRef {
    /// The host name with which the brick was added.
    pub host: String,
    pub path: String,
    /// The glusterd UUID of the brick's node.
    pub uuid: String,
}
