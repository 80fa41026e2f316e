//! The state of a simulated cluster: its nodes, the network between them, and the clock.
//!
//! [`World`] is plain data. It is saved to disk between runs, and tests compare and change it directly. Each fake
//! program changes it in a module of its own; `time.rs` changes it as time passes.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::hash::mix;
use super::name::NodeName;
use super::node::{Alias, Node, Power};
use crate::backups::state::BackupWorld;
use crate::drill::state::DrillData;
use crate::fencing::state::{FenceMode, SmartPlug};
use crate::gluster::state::{BrickRef, Peer, Volume};
use crate::heal_gate::rules::GateRule;
use crate::host::disk::{ActiveMount, Directory, LocalFilesystem};
use crate::rgmanager::state::ClusterConfService;
use crate::systemd::names;
use crate::systemd::state::{Active, Unit};

/// The real time when a simulation starts: 2026-01-01T00:00:00Z.
const EPOCH_MS: u64 = 1_767_225_600_000;
/// How long glusterd considers an unreachable peer connected if it sends no request to it. TCP keepalive then closes
/// the connection. Measured.
const KEEPALIVE_TIMEOUT_MS: u64 = 26_000;
/// How long glusterd considers an unreachable peer connected after sending it a request. Measured: more than eight
/// minutes.
const REQUEST_TIMEOUT_MS: u64 = 600_000;
/// How long two glusterds need to connect after a start.
const HANDSHAKE_MS: u64 = 300;
/// The [`Cut::network`] of a firewall that drops only the packets of GlusterFS, on all networks.
pub(crate) const GLUSTER_PORTS: usize = 24007;

/// A simulated cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct World {
    /// Milliseconds since the start of the simulation. All other simulated times count from there, too.
    pub clock_ms: u64,
    pub nodes: BTreeMap<NodeName, Node>,
    /// DNS records: IP addresses by name.
    pub dns: BTreeMap<String, String>,
    /// Further packages in the repositories of all nodes, each with its systemd units.
    #[serde(default)]
    pub packages: BTreeMap<String, BTreeSet<String>>,
    /// The services of rgmanager, RHEL 6's resource manager. A node with its package simulates RHEL 6.
    #[serde(default)]
    pub rgmanager: BTreeMap<String, ClusterConfService>,
    /// Broken network links.
    pub cuts: BTreeSet<Cut>,
    /// Volumes that are locked by a hanging transaction, and until when.
    pub locks: BTreeMap<String, u64>,
    /// Unanswered glusterd requests: the node that sent each, and the unreachable peer.
    pub asked: BTreeSet<(NodeName, NodeName)>,
    /// Fence devices that do not work as they should, by resource ID.
    #[serde(default)]
    pub fence_modes: BTreeMap<String, FenceMode>,
    /// The smart plugs, by their address and outlet: `192.168.7.21 1`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub smart_plugs: BTreeMap<String, SmartPlug>,
    /// How often each node was fenced.
    #[serde(default)]
    pub fenced: BTreeMap<NodeName, u64>,
    /// Whether the quorum device's host is unreachable.
    #[serde(default)]
    pub qnetd_off: bool,
    /// For each volume, how many entries the simulated self-heal leaves pending until `gluster volume heal` runs.
    #[serde(default)]
    pub left_behind: BTreeMap<String, u64>,
    /// For each volume, how many files clients keep writing to. `remove-brick` does not move them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub busy_files: BTreeMap<String, u64>,
    /// The volumes whose bricks have changed under a running database, which can lose rows.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub changed_under_database: BTreeSet<String>,
    /// The simulated time of the last `gluster volume heal`, by volume.
    #[serde(default)]
    pub crawled: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "BackupWorld::is_empty")]
    pub backups: BackupWorld,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drill: Option<DrillData>,
    /// State of the random number generator for simulated UUIDs and ports.
    pub draws: u64,
    /// A safety rule to disable in the heal gate, which keeps services off stale replicas. Tests use it to show that
    /// data is lost without the rule.
    #[serde(skip)]
    pub gate_without: Option<GateRule>,
    /// Whether Pacemaker considers its nodes overloaded. It then notifies agents of a lost node only after fencing.
    #[serde(skip)]
    pub overloaded: bool,
    /// How long the current simulated command hangs, in addition to its usual run time.
    #[serde(skip)]
    pub hang_ms: u64,
    /// Whether the next glusterd transaction fails because another one is in progress.
    #[serde(skip)]
    pub busy: bool,
    /// Simulated run time not yet added to the clock. It is deferred so that a batch of commands sees one state.
    #[serde(skip)]
    pub owed_ms: u64,
}

/// A network link that drops all packets in one direction.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Cut {
    /// The node whose packets are lost.
    pub from: NodeName,
    /// The node that does not receive the packets.
    pub to: NodeName,
    /// The affected network, as an index into [`Node::aliases`]. `None` means all networks.
    #[serde(default)]
    pub network: Option<usize>,
    pub since_ms: u64,
    /// When the link recovers by itself.
    pub until_ms: Option<u64>,
}

/// The state of a connection between two glusterds, as one of them sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerConnection {
    Connected,
    /// The peer is unreachable, but glusterd has not noticed yet and waits for its answers.
    Silent,
    Disconnected,
}

impl World {
    /// A cluster of blank machines. Each node has one address on each network, in the order of the networks.
    ///
    /// An address can be a host name, which gets a DNS record and a generated IP address, or an IP address without a
    /// name. The node's own name resolves to its first address.
    #[must_use]
    pub fn empty(nodes: impl IntoIterator<Item = (NodeName, Vec<String>)>) -> Self {
        let mut world = Self::default();
        for (number, (name, addresses)) in nodes.into_iter().enumerate() {
            let mut aliases: Vec<Alias> = Vec::new();
            let addresses = if addresses.is_empty() { vec![name.to_string()] } else { addresses };
            for (network, address) in addresses.into_iter().enumerate() {
                let generated_ip = || format!("10.{network}.{}.{}", number / 250, number % 250 + 1);
                let alias = match address.parse::<IpAddr>() {
                    Ok(ip) => Alias { name: None, ip: ip.to_string() },
                    Err(_) => Alias { name: Some(address), ip: generated_ip() },
                };
                aliases.push(alias);
            }
            for alias in &aliases {
                if let Some(host) = &alias.name {
                    world.dns.insert(host.clone(), alias.ip.clone());
                }
            }
            world.dns.entry(name.to_string()).or_insert_with(|| aliases[0].ip.clone());
            world.nodes.insert(name, Node::blank(aliases));
        }
        world
    }

    /// Adds a blank machine outside of the cluster, unless it exists, and gives it the name or IP address `host`.
    pub fn add_machine(&mut self, name: &NodeName, host: &str) {
        let alias = match host.parse::<IpAddr>() {
            Ok(ip) => Alias { name: None, ip: ip.to_string() },
            Err(_) => Alias { name: Some(host.to_owned()), ip: "10.255.0.1".to_owned() },
        };
        self.dns.extend(alias.name.clone().map(|host| (host, alias.ip.clone())));
        self.nodes.entry(name.clone()).or_insert_with(|| Node::blank(Vec::new())).aliases = vec![alias];
    }

    /// Sets the IP address of the network interface of `node` that has the host name `host`.
    pub fn set_ip(&mut self, node: &NodeName, host: &str, ip: IpAddr) {
        let aliases = self.nodes.get_mut(node).into_iter().flat_map(|node| &mut node.aliases);
        for alias in aliases.filter(|alias| alias.name.as_deref() == Some(host)) {
            alias.ip = ip.to_string();
            self.dns.insert(host.to_owned(), alias.ip.clone());
        }
    }

    /// Formats `device` with XFS for bricks, and mounts it at `path` with a systemd unit.
    pub fn give_storage(&mut self, node: &NodeName, device: &str, path: &str) {
        let Some(node) = self.nodes.get_mut(node) else { return };
        node.make_directories(path);
        node.devices.insert(device.to_owned(), Some(LocalFilesystem::new("xfs")));
        let unit = names::mount_unit(path);
        let text = format!(
            "[Mount]\nWhat={device}\nWhere={path}\nType=xfs\nOptions=dirsync\n\n[Install]\nWantedBy=local-fs.target\n"
        );
        node.put(&format!("/etc/systemd/system/{unit}"), &text, "644");
        let wanted_by = Some("local-fs.target".to_owned());
        node.units.insert(unit, Unit { wanted_by, active: Active::Active, read: Some(text), pid: 0, since_ms: 0 });
        node.mounts.insert(
            path.to_owned(),
            ActiveMount { source: device.to_owned(), fstype: "xfs".to_owned(), tcp_timeout: None, dirsync: true },
        );
    }

    /// The node with this name.
    ///
    /// # Panics
    /// If it does not exist.
    pub fn node_mut(&mut self, name: &NodeName) -> &mut Node {
        self.nodes.get_mut(name).expect("a node of this world")
    }

    /// The time on a node's clock, in milliseconds since 1970.
    #[must_use]
    pub fn clock_of(&self, node: &Node) -> u64 {
        Self::since_1970(self.clock_ms).saturating_add_signed(node.clock_offset_ms)
    }

    /// Converts simulated time to milliseconds since 1970.
    #[must_use]
    pub(crate) fn since_1970(ms: u64) -> u64 {
        EPOCH_MS + ms
    }

    /// The next pseudorandom number. It depends only on the simulated state, so runs are repeatable.
    pub(crate) fn next_random(&mut self) -> u64 {
        self.draws = self.draws.wrapping_add(1);
        mix(self.draws)
    }

    /// Generates a UUID.
    pub(crate) fn uuid(&mut self) -> String {
        let (high, low) = (self.next_random(), self.next_random());
        let bits = |value: u64, shift: u32, mask: u64| (value >> shift) & mask;
        format!(
            "{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}",
            bits(high, 32, 0xffff_ffff),
            bits(high, 16, 0xffff),
            bits(high, 0, 0xfff),
            bits(low, 48, 0x3fff) | 0x8000,
            bits(low, 0, 0xffff_ffff_ffff)
        )
    }

    /// Resolves a host name on the node `at`: from `/etc/hosts` or else from DNS.
    #[must_use]
    pub(crate) fn resolve(&self, at: &NodeName, name: &str) -> Vec<String> {
        self.addresses(at, name).map(Cow::into_owned).collect()
    }

    /// Like [`resolve`](Self::resolve), without a copy of each address.
    fn addresses<'a>(&'a self, at: &NodeName, name: &'a str) -> impl Iterator<Item = Cow<'a, str>> + Clone + use<'a> {
        let in_hosts = || self.nodes.get(at)?.files.get("/etc/hosts")?.addresses_of(name);
        let (single, listed) = match name.parse::<IpAddr>() {
            Ok(IpAddr::V4(_)) => (Some(name.into()), None),
            Ok(IpAddr::V6(ip)) => (Some(ip.to_string().into()), None),
            Err(_) => match in_hosts() {
                Some(addresses) => (None, Some(addresses)),
                None => (self.dns.get(name).map(Cow::from), None),
            },
        };
        single.into_iter().chain(listed.into_iter().flatten().map(Cow::from))
    }

    /// The node to which a host name or address refers on the node `at`.
    #[must_use]
    pub(crate) fn node_called(&self, at: &NodeName, name: &str) -> Option<&NodeName> {
        let address = self.addresses(at, name).next()?;
        if address.starts_with("127.") || address == "::1" {
            return self.nodes.get_key_value(at).map(|(name, _)| name);
        }
        self.nodes.iter().find(|(_, node)| node.aliases.iter().any(|alias| alias.ip == address)).map(|(name, _)| name)
    }

    /// The host name by which `at` identifies `other` after `other` has connected to it as `used`.
    ///
    /// Both connect over the same network, so this is the name of `other`'s address there. An address without a name
    /// stands for itself.
    #[must_use]
    pub(crate) fn peer_host_name(&self, at: &NodeName, used: &str, other: &NodeName) -> String {
        let used_addresses = self.resolve(other, used);
        let network = self.nodes[at].aliases.iter().position(|alias| used_addresses.contains(&alias.ip)).unwrap_or(0);
        let aliases = &self.nodes[other].aliases;
        let alias = aliases.get(network).unwrap_or(&aliases[0]);
        let hosts = self.nodes[at].files.get("/etc/hosts").map_or("", |file| &file.text);
        let in_hosts = hosts
            .lines()
            .map(|line| line.split_whitespace().collect::<Vec<_>>())
            .find_map(|words| (words.first() == Some(&alias.ip.as_str())).then(|| words.get(1).copied()).flatten());
        let in_dns = || self.dns.iter().find(|(_, ip)| **ip == alias.ip).map(|(name, _)| name.as_str());
        in_hosts.or(alias.name.as_deref()).or_else(in_dns).unwrap_or(&alias.ip).to_owned()
    }

    /// The node whose glusterd has this UUID.
    #[must_use]
    pub fn node_with(&self, uuid: &str) -> Option<&NodeName> {
        self.nodes.iter().find(|(_, node)| node.glusterd.uuid == uuid).map(|(name, _)| name)
    }

    /// A cut between two nodes on the network that their glusterds use. A cut in one direction is enough to stop them,
    /// because they need answers.
    #[must_use]
    pub(crate) fn cut_between(&self, a: &NodeName, b: &NodeName) -> Option<&Cut> {
        if self.cuts.is_empty() {
            // Most simulations have no cut, and finding the network is slow.
            return None;
        }
        self.cut_on(a, b, self.glusterd_network(a, b)).or_else(|| self.cut_on(a, b, Some(GLUSTER_PORTS)))
    }

    /// A cut between two nodes, in either direction, that affects `network`. If `network` is `None`, only a cut of all
    /// networks counts.
    #[must_use]
    pub fn cut_on(&self, a: &NodeName, b: &NodeName, network: Option<usize>) -> Option<&Cut> {
        let affects_network = |cut: &&Cut| cut.network.is_none() || cut.network == network;
        let between = |cut: &&Cut| (&cut.from == a && &cut.to == b) || (&cut.from == b && &cut.to == a);
        self.cuts.iter().filter(affects_network).find(between)
    }

    /// The network of the name by which `a` knows its peer `b`.
    fn glusterd_network(&self, a: &NodeName, b: &NodeName) -> Option<usize> {
        let uuid = &self.nodes[b].glusterd.uuid;
        let peer = self.nodes[a].glusterd.peers.iter().find(|peer| peer.uuid == *uuid)?;
        self.network_of(a, peer.names.first()?)
    }

    /// The network of a host name or address on the node `at`, as an index into [`Node::aliases`].
    #[must_use]
    pub(crate) fn network_of(&self, at: &NodeName, name: &str) -> Option<usize> {
        let addresses = self.addresses(at, name);
        let matches = |alias: &Alias| addresses.clone().any(|address| address == alias.ip);
        self.nodes.values().find_map(|node| node.aliases.iter().position(matches))
    }

    /// Whether `a` can reach `b` on the network that their glusterds use.
    #[must_use]
    pub fn reaches(&self, a: &NodeName, b: &NodeName) -> bool {
        a == b || (self.nodes[b].is_on() && self.cut_between(a, b).is_none())
    }

    /// Whether `a` can reach `b` on this network.
    #[must_use]
    pub(crate) fn reaches_over(&self, a: &NodeName, b: &NodeName, network: Option<usize>) -> bool {
        a == b || (self.nodes[b].is_on() && self.cut_on(a, b, network).is_none())
    }

    /// The connection from the glusterd of `a` to that of `b`, as `a` sees it.
    #[must_use]
    pub(crate) fn connection(&self, a: &NodeName, b: &NodeName) -> PeerConnection {
        let (node_a, node_b) = (&self.nodes[a], &self.nodes[b]);
        let silent_since = match (node_b.power, self.cut_between(a, b)) {
            (Power::Off { since_ms, served, .. }, _) => served.then_some(since_ms),
            (Power::On, Some(cut)) => node_b.serves().then_some(cut.since_ms),
            (Power::On, None) => {
                let connected_ms = node_a.glusterd.started_ms.max(node_b.glusterd.started_ms) + HANDSHAKE_MS;
                let is_connected = node_b.serves()
                    && connected_ms <= self.clock_ms
                    && node_a.glusterd.has_family_of(&node_b.glusterd)
                    && node_a.glusterd.uses_tls == node_b.glusterd.uses_tls;
                return if is_connected { PeerConnection::Connected } else { PeerConnection::Disconnected };
            }
        };
        let sent_request = self.asked.contains(&(a.clone(), b.clone()));
        let timeout_ms = if sent_request { REQUEST_TIMEOUT_MS } else { KEEPALIVE_TIMEOUT_MS };
        match silent_since {
            Some(since) if node_a.glusterd.started_ms < since && self.clock_ms < since + timeout_ms => {
                PeerConnection::Silent
            }
            _ => PeerConnection::Disconnected,
        }
    }

    /// The peers of `at` whose machines still exist, and the connection to each.
    #[must_use]
    pub(crate) fn members(&self, at: &NodeName) -> Vec<(NodeName, &Peer, PeerConnection)> {
        let peers = self.nodes[at].glusterd.peers.iter();
        peers.filter_map(|peer| self.node_with(&peer.uuid).map(|n| (n.clone(), peer, self.connection(at, n)))).collect()
    }

    /// The node and the directory of a brick.
    #[must_use]
    pub fn brick(&self, uuid: &str, path: &str) -> Option<(&NodeName, &Directory)> {
        let node = self.node_with(uuid)?;
        Some((node, self.nodes[node].directory(path)?))
    }

    /// Whether a brick's process runs and responds.
    #[must_use]
    pub(crate) fn brick_is_up(&self, uuid: &str, path: &str) -> bool {
        let answers = |directory: &Directory| directory.process.is_some_and(|process| !process.hangs);
        self.brick(uuid, path).is_some_and(|(node, directory)| self.nodes[node].is_on() && answers(directory))
    }

    /// Whether a brick is up and has free space.
    #[must_use]
    pub(crate) fn takes_writes(&self, brick: &BrickRef) -> bool {
        let node = self.node_with(&brick.uuid).map(|node| &self.nodes[node]);
        let full = node.and_then(|node| node.filesystem(&brick.path)).is_some_and(LocalFilesystem::is_full);
        !full && self.brick_is_up(&brick.uuid, &brick.path)
    }

    /// The newest configuration of a volume that any glusterd has.
    #[must_use]
    pub fn volume(&self, name: &str) -> Option<&Volume> {
        self.nodes.values().filter_map(|node| node.volume(name)).max_by_key(|volume| volume.version)
    }

    /// The `NODE:PATH` key under which other bricks count their pending heals for this brick.
    #[must_use]
    pub(crate) fn brick_key(&self, uuid: &str, path: &str) -> Option<String> {
        Some(format!("{}:{path}", self.node_with(uuid)?))
    }
}
