//! Imports volumes from `gluster volume info --xml`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use roxmltree::Node as XmlNode;

use super::{SpecBuilder, text};
use crate::desired::timing::{PING_TIMEOUT, TCP_TIMEOUT};
use crate::desired::{Addresses, Brick, Mount, Node, Volume, VolumeState};
use crate::import::ImportError;
use crate::import::names::free_name;
use crate::model::{AbsPath, Address, MountName, NodeName, VolumeName};
use crate::tools::gluster::quota::{self, DirectoryLimits};
use crate::tools::gluster_options::{self, special};

/// The id of a Gluster volume in the import report.
pub(super) fn volume_id(name: &str) -> String {
    format!("volume {name}")
}

/// The id of a Gluster volume option in the import report.
pub(super) fn option_id(volume: &str, option: &str) -> String {
    format!("volume {volume} option {option}")
}

impl SpecBuilder<'_> {
    pub(super) fn volumes(&mut self) -> Result<(), ImportError> {
        let Some(file) = self.volumes else { return Ok(()) };
        let root = file.document.root_element();
        if text(root, "opRet").is_some_and(|status| status != "0") {
            return Err(file.error(root, "`gluster` reported an error instead of the volumes", "run it again"));
        }
        let all = root.descendants().filter(|node| node.has_tag_name("volume") && text(*node, "name").is_some());
        let all: Vec<XmlNode<'_, '_>> = all.collect();
        if self.cib.is_none() {
            self.nodes_of_bricks(&all);
        }
        for volume in all {
            let name = text(volume, "name").unwrap_or_default();
            match (VolumeName::new(name), self.volume(volume)) {
                (Ok(name), Ok(mut volume)) => {
                    self.sort_options(&name, &mut volume);
                    self.spec.volumes.insert(name, volume);
                }
                (Err(error), _) => self.leave(&volume_id(name), error.to_string()),
                (_, Err(reason)) => self.leave(&volume_id(name), reason),
            }
        }
        Ok(())
    }

    /// Moves the options of the whole pool out of `volume`, and removes those that a spec cannot or need not contain.
    fn sort_options(&mut self, name: &VolumeName, volume: &mut Volume) {
        let all = std::mem::take(&mut volume.options);
        for (option, value) in &all {
            let id = option_id(name.as_str(), option);
            let feature = special::feature_of(option).map(|feature| (feature, gluster_options::is_on(&all, feature)));
            match (special::manual_change(option, value), feature) {
                (Some(hint), _) => self.leave(&id, format!("bricklayer does not manage it; to set it again, {hint}")),
                (_, Some((_, is_on))) if special::is_implied(option, value, is_on) => {}
                (_, Some((feature, false))) => self.leave(&id, format!("it has no effect while {feature} is off")),
                _ if gluster_options::is_of_pool(option) => {
                    self.spec.pool_options.insert(option.clone(), value.clone());
                }
                _ => _ = volume.options.insert(option.clone(), value.clone()),
            }
        }
    }

    /// Adds the quota limits, which only a running cluster reports. Without them, the spec does not manage the quota.
    pub(super) fn quota(&mut self, observed: BTreeMap<String, Result<DirectoryLimits, String>>) {
        for (name, limits) in observed {
            let Some(volume) = self.spec.volumes.get_mut(name.as_str()) else { continue };
            match limits {
                Ok(limits) => {
                    let sizes = limits.into_iter().filter_map(|(path, bytes)| Some((path, quota::size_text(bytes?))));
                    volume.quota = sizes.collect();
                }
                Err(error) => {
                    volume.options.remove(special::QUOTA);
                    let reason = format!("its limits are unknown: {error}; see `gluster volume quota {name} list`");
                    self.leave(&option_id(&name, special::QUOTA), reason);
                }
            }
        }
    }

    /// Adds a node for each unknown brick host, for an import without a CIB.
    fn nodes_of_bricks(&mut self, volumes: &[XmlNode<'_, '_>]) {
        let unknown = volumes.iter().flat_map(|volume| bricks(*volume)).filter(|brick| self.node_of(brick).is_none());
        let hosts: BTreeSet<&str> = unknown.filter_map(|brick| Some(host_and_path(brick.name)?.0)).collect();
        for host in hosts.into_iter().filter_map(|host| Address::new(host).ok()) {
            let name: NodeName = free_name(host.as_str(), "node", |name| self.spec.nodes.contains_key(name));
            let management = (host.as_str() != name.as_str()).then_some(host);
            let addresses = Addresses { management, ..Addresses::default() };
            self.spec.nodes.insert(name, Node { id: None, addresses });
        }
    }

    fn volume(&self, volume: XmlNode<'_, '_>) -> Result<Volume, String> {
        let count = |field: &str| text(volume, field).and_then(|count| count.parse::<u32>().ok()).unwrap_or(0);
        let kind = text(volume, "typeStr").unwrap_or_default();
        if kind.contains("Tier") || kind.contains("Stripe") || count("stripeCount") > 1 {
            return Err(format!("the spec has no volumes of the type {kind}"));
        }
        let (replica, arbiter) = (count("replicaCount"), count("arbiterCount"));
        let (disperse, redundancy) = (count("disperseCount"), count("redundancyCount"));
        let bricks = bricks(volume).iter().map(|brick| self.brick(brick)).collect::<Result<Vec<_>, _>>()?;
        let is_at_root = bricks.iter().any(|brick| brick.path.parent().is_none());
        let mut imported = Volume {
            replica: (replica > 1 && disperse == 0).then_some(replica),
            // Old versions report an arbiter for every volume.
            arbiter: (arbiter > 0 && replica == 3 && disperse == 0).then_some(1),
            disperse: (disperse > 0).then_some(disperse),
            redundancy: (disperse > 0 && redundancy > 0).then_some(redundancy),
            bricks,
            allow_root_partition: is_at_root,
            state: if text(volume, "status") == Some("1") { VolumeState::Started } else { VolumeState::Stopped },
            ..Volume::default()
        };
        imported.options = options(volume, imported.replica.is_some());
        // Without these, bricklayer would derive other values.
        if self.cib.is_some() && imported.is_redundant() {
            for (option, default) in [(PING_TIMEOUT, "42"), (TCP_TIMEOUT, "0")] {
                imported.options.entry(option.to_owned()).or_insert_with(|| default.to_owned());
            }
        }
        Ok(imported)
    }

    fn node_called(&self, host: &str) -> Option<&NodeName> {
        let by_name = self.spec.nodes.get_key_value(host).map(|(name, _)| name);
        by_name.or_else(|| self.spec.nodes.keys().find(|node| self.spec.is_called(node, host)))
    }

    /// The node of a brick, if its UUID or its host is known.
    fn node_of(&self, brick: &ListedBrick<'_>) -> Option<&NodeName> {
        let by_uuid = brick.host_id.and_then(|id| self.peers.get(id));
        by_uuid.or_else(|| self.node_called(host_and_path(brick.name)?.0))
    }

    /// Guesses the node of a brick host from its name: `web1` for `web1-storage`. Only an import from files needs this,
    /// because it has no peer UUIDs. `None` if the guess is ambiguous.
    fn node_similar_to(&self, host: &str) -> Option<&NodeName> {
        let suffix = |node: &NodeName| {
            let rest = host.strip_prefix(node.as_str().split('.').next()?)?;
            (!rest.starts_with(|c: char| c.is_ascii_digit())).then_some(rest.len())
        };
        let is_guess_needed = self.peers.is_empty() && host.parse::<IpAddr>().is_err();
        let shortest = self.spec.nodes.keys().filter_map(suffix).min().filter(|_| is_guess_needed)?;
        let mut best = self.spec.nodes.keys().filter(|node| suffix(node) == Some(shortest));
        let first = best.next();
        first.filter(|_| best.next().is_none())
    }

    fn brick(&self, brick: &ListedBrick<'_>) -> Result<Brick, String> {
        let (host, path) = host_and_path(brick.name).ok_or_else(|| format!("`{}` is not a brick", brick.name))?;
        let path = AbsPath::new(path).map_err(|error| error.to_string())?;
        let node = self.node_of(brick).or_else(|| self.node_similar_to(host));
        let node = node.ok_or_else(|| format!("its brick host {host} is not a node of the cluster"))?;
        Ok(Brick { node: node.clone(), path, device: None, filesystem: None })
    }

    /// Adds a mount to the generated spec, and returns its name, which is derived from the mount point.
    pub(super) fn add_mount(&mut self, mount: Mount) -> MountName {
        let path = mount.path.as_str().trim_start_matches('/');
        let name: MountName = free_name(path, "mount", |name| self.spec.mounts.contains_key(name));
        self.spec.mounts.insert(name.clone(), mount);
        name
    }
}

/// The options that users have set on a volume, without those that glusterd sets at creation and bricklayer's own.
fn options(volume: XmlNode<'_, '_>, replicated: bool) -> BTreeMap<String, String> {
    let mut options = BTreeMap::new();
    for option in volume.descendants().filter(|node| node.has_tag_name("option")) {
        let (Some(option), Some(value)) = (text(option, "name"), text(option, "value")) else { continue };
        let by_glusterd = gluster_options::at_creation(option, replicated);
        let is_own = by_glusterd.is_some_and(|own| gluster_options::same(option, own, value));
        if !is_own && !option.starts_with("user.bricklayer.") {
            options.insert(option.to_owned(), value.to_owned());
        }
    }
    options
}

struct ListedBrick<'a> {
    /// The brick as `gluster` lists it: `HOST:PATH`.
    name: &'a str,
    /// The UUID of the brick's node in the trusted pool. Old versions do not list it.
    host_id: Option<&'a str>,
}

fn bricks<'a>(volume: XmlNode<'a, '_>) -> Vec<ListedBrick<'a>> {
    let bricks = volume.descendants().filter(|node| node.has_tag_name("brick"));
    let listed = bricks.filter_map(|brick| {
        // Newer versions put the name into an element of its own, and repeat it as text.
        let name = text(brick, "name").or_else(|| brick.text())?.trim();
        (!name.is_empty()).then(|| ListedBrick { name, host_id: text(brick, "hostUuid") })
    });
    listed.collect()
}

fn host_and_path(brick: &str) -> Option<(&str, &str)> {
    let at = brick.find(":/")?;
    Some((&brick[..at], &brick[at + 1..]))
}
