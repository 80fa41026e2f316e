//! Objects that the spec removes with `state: absent`.
//!
//! Such an entry needs no other key, so the spec may not say how the object was configured. Volumes, services and
//! mounts with a `path` keep their `state` in their own types.

use std::collections::{BTreeMap, BTreeSet};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;

use super::nodes::{Addresses, Node};
use crate::desired::format::reader::SectionReader;
use crate::model::{BackupName, ChannelName, DomainName, FenceDeviceName, MountName, NodeName, SpecPath, VolumeName};

/// The names of the objects to remove.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Absent {
    pub nodes: BTreeSet<NodeName>,
    /// The addresses of those `nodes` whose entry still has any.
    pub addresses: BTreeMap<NodeName, Addresses>,
    /// The mounts to remove whose entry has no `path`. Those with a `path` are in `Spec::mounts`.
    pub mounts: BTreeSet<MountName>,
    pub quorum_device: bool,
    pub fence_devices: BTreeSet<FenceDeviceName>,
    /// The nodes whose fence levels are removed.
    pub fence_levels: BTreeSet<NodeName>,
    pub watchdog: bool,
    pub witness: bool,
    pub failover_domains: BTreeSet<DomainName>,
    pub backups: BTreeSet<BackupName>,
    pub notify: BTreeSet<ChannelName>,
    /// The volumes that only keep the `storage` of a removed service.
    pub storage: BTreeSet<VolumeName>,
}

impl Absent {
    pub(crate) fn read(reader: &mut impl SectionReader) -> Self {
        #[derive(Deserialize)]
        struct Entry {
            addresses: Addresses,
        }
        let entries = reader.absent_entries("nodes").into_iter();
        Self {
            nodes: reader.absent_objects("nodes"),
            addresses: entries.map(|(name, Entry { addresses })| (name, addresses)).collect(),
            mounts: reader.absent_objects("mounts"),
            quorum_device: reader.is_absent("quorumDevice"),
            fence_devices: reader.absent_objects("fenceDevices"),
            fence_levels: reader.absent_objects("fenceLevels"),
            watchdog: reader.is_absent("watchdog"),
            witness: reader.is_absent("witness"),
            failover_domains: reader.absent_objects("failoverDomains"),
            backups: reader.absent_objects("backups"),
            notify: reader.absent_objects("notify"),
            storage: BTreeSet::new(),
        }
    }

    /// What the spec still says about a node to remove.
    pub(crate) fn node(&self, name: &NodeName) -> Node {
        Node { id: None, disk: None, addresses: self.addresses.get(name).cloned().unwrap_or_default() }
    }

    /// The position of each object in the spec.
    pub(crate) fn paths(&self) -> Vec<SpecPath> {
        let Self {
            nodes,
            addresses: _,
            mounts,
            quorum_device,
            fence_devices,
            fence_levels,
            watchdog,
            witness,
            failover_domains,
            backups,
            notify,
            storage: _,
        } = self;
        let mut paths = Vec::new();
        paths.extend(nodes.iter().map(|name| SpecPath::of(["nodes"]).at(name)));
        paths.extend(quorum_device.then(|| SpecPath::of(["quorumDevice"])));
        paths.extend(mounts.iter().map(|name| SpecPath::of(["mounts"]).at(name)));
        paths.extend(fence_devices.iter().map(|name| SpecPath::of(["fenceDevices"]).at(name)));
        paths.extend(fence_levels.iter().map(|name| SpecPath::of(["fenceLevels"]).at(name)));
        paths.extend(watchdog.then(|| SpecPath::of(["watchdog"])));
        paths.extend(witness.then(|| SpecPath::of(["witness"])));
        paths.extend(failover_domains.iter().map(|name| SpecPath::of(["failoverDomains"]).at(name)));
        paths.extend(backups.iter().map(|name| SpecPath::of(["backups"]).at(name)));
        paths.extend(notify.iter().map(|name| SpecPath::of(["notify"]).at(name)));
        paths
    }

    /// Whether any of the objects to remove belongs to Corosync or Pacemaker. Nodes do not count: they may run only
    /// GlusterFS.
    pub(crate) fn has_manager(&self) -> bool {
        let Self { quorum_device, fence_devices, fence_levels, watchdog, failover_domains, .. } = self;
        *quorum_device
            || *watchdog
            || !(fence_devices.is_empty() && fence_levels.is_empty() && failover_domains.is_empty())
    }
}

/// The schema of an object that can be removed: `T`, or a map with `state: absent`.
pub(crate) struct OrAbsent<T>(std::marker::PhantomData<T>);

impl<T: JsonSchema> JsonSchema for OrAbsent<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        format!("{}OrAbsent", T::schema_name()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let present = generator.subschema_for::<T>();
        let absent = json_schema!({
            "description": "Removes this object. No other key is needed.",
            "type": "object",
            "properties": { "state": { "const": "absent" } },
            "required": ["state"]
        });
        json_schema!({ "anyOf": [present, absent] })
    }
}
