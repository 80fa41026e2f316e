//! Imports volumes from `gluster volume info --xml`.

use std::collections::{BTreeMap, BTreeSet};

use roxmltree::Node as XmlNode;

use super::machines::ListedBrick;
use super::{SpecBuilder, text};
use crate::desired::sections::clients::VolumeClient;
use crate::desired::sections::verify::VerifySetting;
use crate::desired::timing::{PING_TIMEOUT, TCP_TIMEOUT};
use crate::desired::{Brick, Mount, TlsSpec, Volume, VolumeState};
use crate::features::access::options::{ADDRESSES, NAMES};
use crate::import::ImportError;
use crate::import::names::free_name;
use crate::import::source::SourceFile;
use crate::model::{AbsPath, MountName, VolumeName};
use crate::tools::gluster::VolumeShape;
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

/// The `volume` elements of a file, each with its name.
pub(super) fn listed_volumes<'a>(file: &'a SourceFile<'a>) -> impl Iterator<Item = (&'a str, XmlNode<'a, 'a>)> {
    let all = file.document.descendants().filter(|node| node.has_tag_name("volume"));
    all.map(|volume| (text(volume, "name").unwrap_or_default(), volume))
}

impl SpecBuilder<'_> {
    pub(super) fn volumes(&mut self) -> Result<(), ImportError> {
        let Some(file) = self.volumes else { return Ok(()) };
        let root = file.document.root_element();
        if text(root, "opRet").is_some_and(|status| status != "0") {
            return Err(file.error(root, "`gluster` reported an error instead of the volumes", "run it again"));
        }
        self.assign_bricks(listed_volumes(file).flat_map(|(_, volume)| ListedBrick::all(volume)));
        let mut names = BTreeSet::new();
        for (name, volume) in listed_volumes(file).filter(|(name, _)| names.insert(*name)) {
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

    /// Writes the lines without which the defaults would encrypt and close the volumes.
    pub(super) fn keep_access(&mut self) {
        if self.spec.leaves_tls_to_default() {
            self.spec.tls = Some(TlsSpec::Off);
        }
        for volume in self.spec.volumes.values_mut() {
            if [ADDRESSES, NAMES].iter().all(|list| !volume.options.contains_key(*list)) {
                volume.clients = Some(vec![VolumeClient::anyone()]);
            }
        }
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

    fn volume<'a>(&self, volume: XmlNode<'a, 'a>) -> Result<Volume, String> {
        let count = |field: &str| text(volume, field).and_then(|count| count.parse::<u32>().ok()).unwrap_or(0);
        let kind = text(volume, "typeStr").unwrap_or_default();
        if kind.contains("Tier") || kind.contains("Stripe") || (kind.is_empty() && count("stripeCount") > 1) {
            return Err(format!("the spec has no volumes of the type {kind}"));
        }
        let counts = VolumeShape {
            replica: count("replicaCount"),
            arbiter: count("arbiterCount"),
            disperse: count("disperseCount"),
            redundancy: count("redundancyCount"),
        };
        let VolumeShape { replica, arbiter, disperse, redundancy } = counts.of_type(kind);
        let bricks = ListedBrick::all(volume).map(|brick| self.brick(&brick)).collect::<Result<Vec<_>, _>>()?;
        let is_started = text(volume, "status").map_or(text(volume, "statusStr") == Some("Started"), |it| it == "1");
        let is_at_root = bricks.iter().any(|brick| brick.path.parent().is_none());
        let mut imported = Volume {
            replica: (replica > 1).then_some(replica),
            arbiter: (arbiter > 0).then_some(arbiter),
            disperse: (disperse > 0).then_some(disperse),
            redundancy: (redundancy > 0).then_some(redundancy),
            bricks,
            verify: (replica > 1).then_some(VerifySetting::Never),
            allow_root_partition: is_at_root,
            state: if is_started { VolumeState::Started } else { VolumeState::Stopped },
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

    fn brick(&self, brick: &ListedBrick<'_>) -> Result<Brick, String> {
        let (host, path) = brick.host_and_path().ok_or_else(|| format!("`{}` is not a brick", brick.name))?;
        let path = AbsPath::new(path).map_err(|error| error.to_string())?;
        let node = self.brick_nodes.get(&brick.element.id());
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
