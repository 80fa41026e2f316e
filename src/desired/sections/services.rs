//! The section `services` of a spec.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::images::Storage;
use crate::desired::Mount;
use crate::desired::resources::proxy::Backend;
use crate::desired::resources::resource_type::SharedMounts;
use crate::model::{DomainName, HostName, Interval, MountName, Relation, ServiceName, SpecPath};

pub use crate::desired::resources::{Cidr, Ip, Lsb, MountResource, Ocf, Operations, Resource, Systemd, Timeouts};
pub(crate) use crate::desired::resources::{FileAccess, StorageSections};

/// A group of resources that always run together on one node. They start in the order of the list and stop in reverse
/// order. If the node fails, Pacemaker starts the service on another node.
///
/// ```yaml
/// services:
///   service01:
///     failoverDomain: dom01
///     autostart: false
///     resources:
///       - ip: {address: 192.168.7.99/24}
///       - mount: gldata00
///       - postgresql: {dataDir: /gldata00/pgsql}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Service {
    /// The room for the data of the service, which it finds in `/srv/NAME`: `200GiB`. The `disk` of each node reserves
    /// a copy. You can raise it at any time, but not lower it. A map also sets the snapshots and the file system:
    /// `storage: {size: 200GiB, snapshots: {hourly: 48}}`.
    ///
    /// It stands for a volume and a mount with an image, both with the name of the service; `plan` shows them. To give
    /// them further keys, write only those: `mounts: {db: {path: /data}}`.
    #[serde(default, skip_serializing)]
    pub(crate) storage: Option<Storage>,
    /// The host names under which browsers reach the service, each with the port behind it: `{wiki.example.com: 8080}`.
    /// The service then runs with the one that has the `proxy`, and needs no `ip`. Clients cannot reach that port directly.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub https: BTreeMap<HostName, Backend>,
    /// The failover domain, which determines the nodes for this service. By default, the service may run on any node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover_domain: Option<DomainName>,
    /// Whether the service starts as soon as it is configured for the first time. After that, use
    /// `bricklayer service enable` and `bricklayer service disable`. The default is `true`.
    #[serde(default = "default_autostart")]
    pub autostart: bool,
    /// Whether the service runs. By default, it keeps the state that `bricklayer service enable` or
    /// `bricklayer service disable` has set. If you set `started` or `stopped` here, every `bricklayer apply` restores
    /// that state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<ServiceState>,
    /// What Pacemaker does if a running resource of the service fails. The default is `restart`.
    #[serde(default)]
    pub recovery: Recovery,
    /// With `recovery: restart`, how often the service is restarted on one node before it moves to another one. By
    /// default, it is always restarted on the same node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub max_restarts: Option<u32>,
    /// How long Pacemaker remembers a failure. After this time without another failure, Pacemaker forgets all earlier
    /// failures. The default is `10m`, or more if starting or stopping a resource may take longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart_window: Option<Interval>,
    /// Whether the service may start on a node with a stale replica, which lacks recent writes. The default is
    /// `strict`.
    #[serde(default)]
    pub heal_gate: HealGate,
    /// The reason why recent writes may be lost: `a cache that can be rebuilt`. Required if `healGate` is `prefer` or
    /// `off` and the service has a database on a volume without client quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accept_data_loss: Option<String>,
    /// The services that must run before this one starts: `[db]`. It stops before them, and restarts whenever one of
    /// them restarts or moves.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub after: BTreeSet<ServiceName>,
    /// The service on whose node this one runs: `db`. It moves and stops with that service. If it cannot run on that
    /// node, it stops, and the other service stays. This sets no order; add `after` for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub with: Option<ServiceName>,
    /// The services whose nodes this one avoids when it starts: `[db]`. It shares a node with them if no other node can
    /// run it. It then stays there, unless its failover domain has `failback`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub apart_from: BTreeSet<ServiceName>,
    /// The mounts of all nodes that the service uses: `[shared]`. It runs only where they are mounted, and bricklayer
    /// stops it before it unmounts them or restores their files.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub needs_mounts: BTreeSet<MountName>,
    /// An address that each node pings: `192.168.7.1`. The service leaves a node that gets no answer for a node that
    /// gets one. If no node gets an answer, the service stays where it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<IpAddr>,
    /// The resources of the service, in the order in which they start. Required unless `state` is `absent`.
    #[serde(default)]
    pub resources: Vec<Resource>,
    /// Whether the spec has lost the service, and this is the copy from the CIB.
    #[serde(skip)]
    pub(crate) is_omitted: bool,
}

impl Resource {
    pub(crate) fn floating_address(&self) -> Option<Cidr> {
        if let Self::Ip(ip) = self { Some(ip.address) } else { None }
    }
}

impl Service {
    pub(crate) fn has_database(&self) -> bool {
        self.resources.iter().any(|resource| resource.settings().is_database())
    }

    /// Its floating addresses, in the order in which they start.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = Cidr> {
        self.resources.iter().filter_map(Resource::floating_address)
    }

    /// The services in `after`, `with` and `apartFrom`.
    pub(crate) fn relations(&self) -> impl Iterator<Item = (Relation, &ServiceName)> {
        let after = self.after.iter().map(|other| (Relation::After, other));
        let with = self.with.iter().map(|other| (Relation::With, other));
        after.chain(with).chain(self.apart_from.iter().map(|other| (Relation::ApartFrom, other)))
    }

    /// The mounts in `all` that the service has as resources or in `needsMounts`.
    pub(crate) fn used_mounts<'a>(
        &'a self,
        all: &'a BTreeMap<MountName, Mount>,
    ) -> impl Iterator<Item = (&'a MountName, &'a Mount)> {
        self.mounts(all).chain(self.needs_mounts.iter().filter_map(|name| all.get_key_value(name)))
    }

    /// The mounts in `all` that are resources of the service.
    pub fn mounts<'a>(
        &'a self,
        all: &'a BTreeMap<MountName, Mount>,
    ) -> impl Iterator<Item = (&'a MountName, &'a Mount)> {
        self.resources.iter().filter_map(|resource| match resource {
            Resource::Mount(mount) => all.get_key_value(&mount.name),
            _ => None,
        })
    }
}

impl SharedMounts for BTreeMap<ServiceName, Service> {
    fn is_shared(&self, mount: &Mount) -> bool {
        let resources = self.values().flat_map(|service| &service.resources);
        let mut shared = resources.flat_map(|it| it.settings().shared_directories(&SpecPath::default()));
        shared.any(|(_, path)| path.is_in(mount.path.as_str()))
    }
}

fn default_autostart() -> bool {
    true
}

/// Whether a service is started, stopped or removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ServiceState {
    /// The service is started.
    Started,
    /// The service is stopped.
    Stopped,
    /// The service is stopped and removed. Its `storage` stays until `bricklayer apply --allow destructive` deletes
    /// it. Set its other mounts to `absent` too, or systemd mounts them on every node.
    Absent,
}

/// What Pacemaker does if a running resource of a service fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Recovery {
    /// Restart the resource on the same node. If it does not start there, move the service to another node.
    #[default]
    Restart,
    /// Move the service to another node.
    Relocate,
    /// Stop the service. It stays stopped until you run `bricklayer service enable`.
    Disable,
}

/// Whether a service may run on a stale replica, which lacks recent writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum HealGate {
    /// The service starts only on a node with an up-to-date replica.
    #[default]
    Strict,
    /// The service prefers a node with an up-to-date replica. If there is none, it starts on a stale one, and recent
    /// writes are lost.
    Prefer,
    /// The service starts on any node. If its replica is stale, recent writes are lost.
    Off,
}
