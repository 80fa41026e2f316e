//! The state of one simulated machine: its files, packages, services and glusterd.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::cluster::lockstep::LockstepState;
use super::cluster::{CorosyncDaemon, NodePacemaker, StartedResource};
use super::disk_state::{ActiveMount, Directory, LocalFilesystem};
use super::host_setup::HostSetup;
use super::memo::Memo;
use super::outage_logs::NodeLogs;
use super::shared::Shared;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NodeName(Arc<str>);

impl NodeName {
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<&str> for NodeName {
    fn from(name: &str) -> Self {
        Self(name.into())
    }
}

impl From<String> for NodeName {
    fn from(name: String) -> Self {
        Self(name.into())
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.0)
    }
}

/// A simulated machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    /// `ID` and `VERSION_ID` from `/etc/os-release`, such as `debian 12`.
    pub os: String,
    /// The family of distributions: `debian`, `redhat` or `other`.
    pub family: String,
    /// The node's address on each network.
    pub aliases: Vec<Alias>,
    /// Versions of the installed packages by name.
    pub packages: Shared<BTreeMap<String, String>>,
    /// Systemd units by full name.
    pub units: Shared<BTreeMap<String, Unit>>,
    /// Regular files by path.
    pub files: Shared<BTreeMap<String, File>>,
    pub root: LocalFilesystem,
    /// Block devices by path, each with its file system unless it is blank.
    pub devices: BTreeMap<String, Option<LocalFilesystem>>,
    /// Mounts by mount point.
    pub mounts: BTreeMap<String, ActiveMount>,
    /// How far the node's clock is ahead of the simulation's clock.
    pub clock_offset_ms: i64,
    pub booted_ms: u64,
    pub power: Power,
    /// Whether the machine and its management controller have no power, so that no fence device can boot it.
    #[serde(default)]
    pub plug_pulled: bool,
    /// The ports that the node's firewall drops, such as `5405/udp`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub closed_ports: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_watchdog: bool,
    /// The sbd process, while it runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sbd: Option<crate::cluster::watchdog::SbdDaemon>,
    #[serde(default, skip_serializing_if = "HostSetup::is_default")]
    pub host: HostSetup,
    pub glusterd: Glusterd,
    /// The Corosync process, while it runs.
    #[serde(default)]
    pub corosync: Option<CorosyncDaemon>,
    #[serde(default)]
    pub pacemaker: NodePacemaker,
    /// What resource agents have started on this node, by resource ID.
    #[serde(default)]
    pub resources: BTreeMap<String, StartedResource>,
    /// The state of the lockstep protocol, by volume.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub lockstep: BTreeMap<String, LockstepState>,
    /// When the simulated split-brain guard script next checks the replicas that it could not reach.
    #[serde(default)]
    pub guard_retry_ms: Option<u64>,
    /// Network interfaces without a link, such as `eth3`.
    #[serde(default)]
    pub unplugged: BTreeSet<String>,
    /// Immutable directories (`chattr +i`).
    #[serde(default)]
    pub sealed: BTreeSet<String>,
    /// Resources that fail to start on this node, each with the error of its agent.
    #[serde(default)]
    pub broken: BTreeMap<String, String>,
    /// Resources that fail to stop on this node, each with the error of its agent.
    #[serde(default)]
    pub unstoppable: BTreeMap<String, String>,
    #[serde(default)]
    pub journal: Shared<NodeLogs>,
    /// The most recently assigned process ID.
    pub next_pid: u32,
}

/// An address of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Alias {
    /// The DNS name of this IP address of a simulated node, if it has one.
    pub name: Option<String>,
    pub ip: String,
}

/// A regular file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct File {
    pub text: String,
    /// The file's permissions in octal, such as `644`.
    pub mode: String,
    /// The file's user and group, such as `root:root`.
    #[serde(default = "default_owner")]
    pub owner: String,
    /// When the file was last written.
    #[serde(default)]
    pub written_ms: u64,
    /// Caches the file's text parsed as `/etc/hosts`.
    #[serde(skip)]
    hosts: Memo<HostAddresses>,
}

/// The addresses in `/etc/hosts` by host name.
type HostAddresses = BTreeMap<String, BTreeSet<String>>;

impl File {
    /// A file that belongs to root.
    #[must_use]
    pub fn new(text: &str, mode: &str) -> Self {
        let (text, mode) = (text.to_owned(), mode.to_owned());
        Self { text, mode, owner: default_owner(), written_ms: 0, hosts: Memo::default() }
    }

    /// The addresses of a host name, if the file is parsed as `/etc/hosts`.
    #[must_use]
    pub fn addresses_of(&self, name: &str) -> Option<&BTreeSet<String>> {
        self.hosts.get_or_derive(|| parse_hosts(&self.text)).get(name)
    }
}

fn parse_hosts(text: &str) -> HostAddresses {
    let mut hosts = HostAddresses::new();
    for line in text.lines() {
        let mut words = line.split('#').next().unwrap_or_default().split_whitespace();
        let Some(address) = words.next() else { continue };
        for name in words {
            hosts.entry(name.to_owned()).or_default().insert(address.to_owned());
        }
    }
    hosts
}

fn default_owner() -> String {
    "root:root".to_owned()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Power {
    On,
    /// The machine lost its power without a clean shutdown.
    Off {
        since_ms: u64,
        /// When the machine boots again by itself.
        back_ms: Option<u64>,
        /// Whether glusterd was running when the machine went off. If so, its peers need time to notice the loss.
        served: bool,
    },
}

/// The state of a systemd unit on a simulated node. Its unit file is in `Node::files`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Unit {
    /// The target that starts the unit at boot. `None` if the unit is disabled.
    pub wanted_by: Option<String>,
    pub active: Active,
    /// The text of the unit file in `/etc` when systemd last read it. If the file has changed since, systemd asks for a
    /// `daemon-reload`.
    pub read: Option<String>,
    /// The unit's `MainPID`. Only valid while the unit is active.
    pub pid: u32,
    /// When the unit was last started.
    pub since_ms: u64,
}

/// The `ActiveState` of a systemd unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Active {
    Inactive,
    Active,
    Failed,
    /// The process was killed, and systemd will start it again.
    Restarting {
        at_ms: u64,
    },
}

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
}

impl Glusterd {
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
    /// The bricks, set by set.
    pub bricks: Vec<BrickRef>,
    /// The options that are set, newest first.
    pub options: Vec<(String, String)>,
}

/// The [`Volume::status`] of a started volume.
pub const STARTED: u8 = 1;

impl Volume {
    /// The number of bricks in each replica set or erasure-coded set.
    #[must_use]
    pub fn set_size(&self) -> usize {
        self.disperse.max(self.replica).max(1)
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

impl Node {
    /// A new machine with a blank disk. No packages are installed.
    #[must_use]
    pub(crate) fn blank(aliases: Vec<Alias>) -> Self {
        let ssh = Unit {
            wanted_by: Some("multi-user.target".to_owned()),
            active: Active::Active,
            read: None,
            pid: 96,
            since_ms: 0,
        };
        let mut root = LocalFilesystem { size_kb: 30_787_492, free_kb: 24_512_008, ..LocalFilesystem::new("ext4") };
        for path in ["/etc", "/etc/systemd", "/etc/systemd/system", "/mnt", "/root", "/run", "/tmp", "/var"] {
            root.directories.insert(path.to_owned(), Directory::default());
        }
        Self {
            os: "debian 12".to_owned(),
            family: "debian".to_owned(),
            aliases,
            packages: Shared::default(),
            units: BTreeMap::from([("ssh.service".to_owned(), ssh)]).into(),
            files: BTreeMap::from([("/etc/hosts".to_owned(), File::new("127.0.0.1\tlocalhost\n", "644"))]).into(),
            root,
            devices: BTreeMap::from([("/dev/vdb".to_owned(), None)]),
            mounts: BTreeMap::new(),
            clock_offset_ms: 0,
            booted_ms: 0,
            power: Power::On,
            plug_pulled: false,
            lacks_watchdog: false,
            sbd: None,
            closed_ports: BTreeSet::new(),
            host: HostSetup::default(),
            glusterd: Glusterd::default(),
            corosync: None,
            pacemaker: NodePacemaker::default(),
            resources: BTreeMap::new(),
            lockstep: BTreeMap::new(),
            guard_retry_ms: None,
            unplugged: BTreeSet::new(),
            sealed: BTreeSet::new(),
            broken: BTreeMap::new(),
            unstoppable: BTreeMap::new(),
            journal: Shared::default(),
            next_pid: 400,
        }
    }

    #[must_use]
    pub fn is_on(&self) -> bool {
        self.power == Power::On
    }

    /// Whether glusterd is running.
    #[must_use]
    pub fn serves(&self) -> bool {
        self.is_on() && self.units.get("glusterd.service").is_some_and(|unit| unit.active == Active::Active)
    }

    /// Assigns a process ID.
    pub(crate) fn new_pid(&mut self) -> u32 {
        self.next_pid += 17;
        self.next_pid
    }

    /// Creates or replaces a file. It belongs to root.
    pub fn put(&mut self, path: &str, text: &str, mode: &str) {
        self.files.insert(path.to_owned(), File::new(text, mode));
    }

    /// Whether a system group exists. Packages create them.
    #[must_use]
    pub(crate) fn has_group(&self, group: &str) -> bool {
        let has_any_of = |packages: &[&str]| packages.iter().any(|package| self.packages.contains_key(*package));
        match group {
            "root" => true,
            "haclient" => has_any_of(&["pacemaker"]),
            "postgres" => has_any_of(&["postgresql-common", "postgresql-server"]),
            _ => false,
        }
    }

    /// This node's copy of a volume's configuration.
    #[must_use]
    pub fn volume(&self, name: &str) -> Option<&Volume> {
        self.glusterd.volumes.iter().find(|volume| volume.name == name)
    }
}
