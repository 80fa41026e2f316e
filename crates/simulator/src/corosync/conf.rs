//! Parses `corosync.conf` as Corosync 3.1 does: sections and values become keys of its configuration map.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::world::memo::Memo;
use crate::world::shared::Shared;

pub const PATH: &str = "/etc/corosync/corosync.conf";

/// Keys that a reload does not change, from Corosync's own list.
const RESTART_ONLY: [&str; 19] = [
    "totem.version",
    "totem.threads",
    "totem.ip_version",
    "totem.ip_dscp",
    "totem.netmtu",
    "totem.transport",
    "totem.cluster_name",
    "totem.interface.0.bindnetaddr",
    "totem.interface.0.mcastaddr",
    "totem.interface.0.broadcast",
    "totem.interface.0.mcastport",
    "totem.interface.0.ttl",
    "quorum.provider",
    "system.move_to_root_cgroup",
    "system.allow_knet_handle_fallback",
    "system.sched_rr",
    "system.priority",
    "system.qb_ipc_type",
    "system.state_dir",
];

/// The `corosync.conf` in Debian's package: a cluster with one node.
pub(crate) const DEBIAN_COROSYNC_CONF: &str = include_str!("debian.corosync.conf");

/// The settings in a `corosync.conf`, by their keys in Corosync's map.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CorosyncConf {
    pub keys: Shared<BTreeMap<String, String>>,
    #[serde(skip)]
    nodes: Memo<Vec<NodeEntry>>,
    /// Caches the lines of `corosync-cmapctl` that follow from `keys`.
    #[serde(skip)]
    pub(super) cmap: Memo<BTreeMap<String, String>>,
}

/// A node in the `nodelist` section.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEntry {
    /// The index of the node in the `nodelist` section of `corosync.conf`.
    pub position: usize,
    pub name: String,
    pub id: u32,
    /// Addresses by link number.
    pub addresses: BTreeMap<usize, String>,
}

impl CorosyncConf {
    /// Parses a file. The error is the message that Corosync prints.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut keys = BTreeMap::new();
        let mut path: Vec<String> = Vec::new();
        let (mut nodes, mut interfaces) = (0, 0);
        for (number, line) in text.lines().enumerate() {
            let line = line.trim();
            let line_number = number + 1;
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            if let Some(section) = line.strip_suffix('{') {
                path.push(match section.trim() {
                    "node" => indexed_section("node", &mut nodes),
                    "interface" => indexed_section("interface", &mut interfaces),
                    other => other.to_owned(),
                });
            } else if line == "}" {
                path.pop().ok_or_else(|| format!("parser error: {PATH}:{line_number}: Unexpected closing brace"))?;
            } else {
                let (key, value) = line.split_once(':').ok_or_else(|| {
                    format!("parser error: {PATH}:{line_number}: Line is not opening or closing section or key value")
                })?;
                keys.insert(format!("{}.{}", path.join("."), key.trim()), value.trim().to_owned());
            }
        }
        if !path.is_empty() {
            return Err(format!("parser error: {PATH}: Missing closing brace"));
        }
        let conf = Self { keys: keys.into(), ..Self::default() };
        conf.check()?;
        Ok(conf)
    }

    fn check(&self) -> Result<(), String> {
        if self.get("totem.version") != Some("2") {
            return Err("parse error in config: This totem parser can only parse version 2 configurations.".to_owned());
        }
        for key in ["totem.token", "totem.consensus", "totem.join", "totem.token_coefficient"] {
            if let Some(value) = self.get(key).filter(|value| value.parse::<u32>().is_err()) {
                return Err(format!(
                    "parse error in config: {PATH}: Value of key {key} is expected to be integer, but \"{value}\" was given"
                ));
            }
        }
        self.check_families()
    }

    fn check_families(&self) -> Result<(), String> {
        for link in 0..8 {
            let addresses = self.nodes().iter().filter_map(|node| node.addresses.get(&link)?.parse::<IpAddr>().ok());
            let addresses: Vec<IpAddr> = addresses.collect();
            if let Some(other) = addresses.iter().find(|address| address.is_ipv6() != addresses[0].is_ipv6()) {
                return Err(format!(
                    "parse error in config: Nodes for link {link} have different IP families (compared {other} with {})",
                    addresses[0]
                ));
            }
        }
        Ok(())
    }

    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.keys.get(key).map(String::as_str)
    }

    fn number(&self, key: &str) -> Option<u64> {
        self.get(key)?.parse().ok()
    }

    fn is_on(&self, key: &str) -> bool {
        matches!(self.get(key), Some("1" | "yes" | "on"))
    }

    #[must_use]
    pub fn nodes(&self) -> &[NodeEntry] {
        self.nodes.get_or_derive(|| {
            let mut nodes = Vec::new();
            while let Some(node) = self.node(nodes.len()) {
                nodes.push(node);
            }
            nodes
        })
    }

    fn node(&self, position: usize) -> Option<NodeEntry> {
        let key = |name: &str| format!("nodelist.node.{position}.{name}");
        let address = |link: usize| Some((link, self.get(&key(&format!("ring{link}_addr")))?.to_owned()));
        let addresses: BTreeMap<usize, String> = (0..8).filter_map(address).collect();
        let first = addresses.values().next()?.clone();
        let name = self.get(&key("name")).map_or(first, str::to_owned);
        let id = self.number(&key("nodeid")).and_then(|id| u32::try_from(id).ok())?;
        Some(NodeEntry { position, name, id, addresses })
    }

    /// The token timeout. It grows with each node after the second (`token_coefficient`).
    #[must_use]
    pub fn token_ms(&self) -> u64 {
        let more = self.nodes().len().saturating_sub(2) as u64;
        self.number("totem.token").unwrap_or(3000) + more * self.number("totem.token_coefficient").unwrap_or(650)
    }

    /// The consensus timeout, by default 1.2 times the token timeout.
    #[must_use]
    pub fn consensus_ms(&self) -> u64 {
        self.number("totem.consensus").unwrap_or(self.token_ms() * 12 / 10)
    }

    #[must_use]
    pub fn cluster(&self) -> &str {
        self.get("totem.cluster_name").unwrap_or_default()
    }

    /// Whether messages are encrypted or signed, which requires an authkey.
    #[must_use]
    pub fn needs_key(&self) -> bool {
        let on = |key: &str| self.get(key).is_some_and(|value| value != "none");
        self.is_on("totem.secauth") || on("totem.crypto_cipher") || on("totem.crypto_hash")
    }

    /// Whether one of two nodes has quorum alone.
    #[must_use]
    pub fn two_node(&self) -> bool {
        self.is_on("quorum.two_node") && self.nodes().len() == 2
    }

    /// Whether there is no quorum until all nodes have been members at the same time. Implied by `two_node`.
    #[must_use]
    pub fn wait_for_all(&self) -> bool {
        if self.get("quorum.wait_for_all").is_some() { self.is_on("quorum.wait_for_all") } else { self.two_node() }
    }

    #[must_use]
    pub fn has_device(&self) -> bool {
        self.get("quorum.device.model").is_some()
    }

    /// Votes of the quorum device, by default one less than the number of nodes.
    #[must_use]
    pub fn device_votes(&self) -> usize {
        let configured = || usize::try_from(self.number("quorum.device.votes")?).ok();
        if self.has_device() { configured().unwrap_or_else(|| self.nodes().len().saturating_sub(1)) } else { 0 }
    }

    /// Votes that must be present before `wait_for_all` is satisfied. Configured votes of a quorum device count only as
    /// part of `expected_votes`.
    #[must_use]
    pub fn wait_for_all_votes(&self) -> usize {
        let expected = self.number("quorum.expected_votes").and_then(|votes| usize::try_from(votes).ok());
        let device_votes = if self.get("quorum.device.votes").is_some() { 0 } else { self.device_votes() };
        expected.unwrap_or_else(|| self.nodes().len() + device_votes)
    }

    /// Votes needed for quorum.
    #[must_use]
    pub fn quorum(&self) -> usize {
        if self.two_node() { 1 } else { usize::midpoint(self.nodes().len(), self.device_votes()) + 1 }
    }

    /// Applies a changed file as a running Corosync does: the keys in `RESTART_ONLY` keep their values.
    pub fn reload(&mut self, file: &Self) {
        let kept: Vec<(String, Option<String>)> =
            RESTART_ONLY.iter().map(|key| ((*key).to_owned(), self.keys.get(*key).cloned())).collect();
        *self = file.clone();
        for (key, value) in kept {
            match value {
                Some(value) => self.keys.insert(key, value),
                None => self.keys.remove(&key),
            };
        }
        (self.nodes, self.cmap) = (Memo::default(), Memo::default());
    }
}

fn indexed_section(name: &str, count: &mut usize) -> String {
    *count += 1;
    format!("{name}.{}", *count - 1)
}
