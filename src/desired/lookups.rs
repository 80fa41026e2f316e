//! Follows the references between the sections of a spec, such as from a service to its volumes.
//!
//! These methods need the whole spec. They are here so that the file of a section does not depend on all others.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::sections::controls::ControlsSettings;
use super::sections::services::StorageSections;
use super::{Brick, FailoverDomain, Mount, Resource, Service, ServiceState, Spec, Volume, VolumeState};
use crate::model::{FileContents, MountName, NodeName, Relation, SecretRef, ServiceName, VolumeName, canonical_host};
use crate::tools::gluster_options;
use crate::tools::gluster_options::special::{TLS, TLS_FILES};

impl Spec {
    /// The files that its Compose applications and its fence agents were read from.
    pub(crate) fn source_files(&self) -> FileContents {
        let resources = self.services.values().flat_map(|service| &service.resources);
        let all =
            resources.filter_map(|it| if let Resource::Compose(it) = it { Some(&it.application.0) } else { None });
        let devices = self.fence_devices.values();
        let agents = devices.filter_map(|it| Some((it.program_file()?, it.program_text.as_ref()?.as_bytes().into())));
        all.flat_map(|it| it.sources.clone()).chain(agents).collect()
    }

    /// The service that chooses the node of `name`: the end of its chain of `with`.
    pub(crate) fn first_leader<'a>(&'a self, name: &'a ServiceName) -> &'a ServiceName {
        self.services.get(name).and_then(|service| self.leaders(service).last()).unwrap_or(name)
    }

    /// The services that `service` follows through `with`, the nearest first. A circle is an error of its own.
    fn leaders<'a>(&'a self, service: &'a Service) -> impl Iterator<Item = &'a ServiceName> {
        let chain = std::iter::successors(service.with.as_ref(), |it| self.services.get(*it)?.with.as_ref());
        chain.take(self.services.len())
    }

    /// Whether a chain of these relations leads from `service` to `other`.
    pub(crate) fn depends(&self, service: &Service, relations: &[Relation], other: &ServiceName) -> bool {
        let (mut reached, mut left) = (BTreeSet::new(), vec![service]);
        while let Some(service) = left.pop() {
            let next = service.relations().filter(|(it, name)| relations.contains(it) && reached.insert(*name));
            left.extend(next.filter_map(|(_, name)| self.services.get(name)));
        }
        reached.contains(other)
    }

    /// Whether `name` can start after `other` without a circle of dependencies.
    pub(crate) fn can_start_after(&self, name: &ServiceName, other: &ServiceName) -> bool {
        !self.depends(&self.services[other], &[Relation::With, Relation::After], name)
    }

    /// The addresses of all services that `service` follows through `with`.
    pub(crate) fn addresses_of_leaders<'a>(&'a self, service: &'a Service) -> impl Iterator<Item = IpAddr> {
        self.leaders(service).filter_map(|it| self.services.get(it)).flat_map(Service::addresses).map(|it| it.address)
    }

    /// Whether the service in `with` follows `service` too. Those behind the proxy did not choose to give way.
    pub(crate) fn moves_with_leader(&self, service: &Service) -> bool {
        let leader = service.with.as_ref().and_then(|it| self.services.get(it));
        !service.https.is_empty()
            || leader.is_some_and(|it| it.resources.iter().any(|it| matches!(it, Resource::Proxy(_))))
    }

    /// Whether lost nodes are fenced, by a device or by their watchdog.
    #[must_use]
    pub fn has_fencing(&self) -> bool {
        !self.fence_devices.is_empty() || self.watchdog.is_some()
    }

    /// Whether the other nodes keep quorum if any one node is lost, while that node loses it.
    pub(crate) fn has_three_votes(&self) -> bool {
        self.nodes.len() + usize::from(self.quorum_device.is_some()) >= 3
    }

    /// Whether the spec configures Corosync and Pacemaker. If not, bricklayer leaves both as they are.
    #[must_use]
    pub fn has_manager(&self) -> bool {
        self.corosync.is_some()
            || self.quorum_device.is_some()
            || self.has_fencing()
            || !self.failover_domains.is_empty()
            || !self.services.is_empty()
            || self.absent.has_manager()
    }

    /// Whether bricklayer turns TLS on, by the key `tls` or by default.
    pub(crate) fn has_tls(&self) -> bool {
        self.tls
            .as_ref()
            .map_or_else(|| self.leaves_tls_to_default() && !self.tls_stays, |tls| tls.settings().is_some())
    }

    /// Whether the spec has volumes, and neither `tls` nor volume options for certificates of the user's own.
    pub(crate) fn leaves_tls_to_default(&self) -> bool {
        let is_own = |option: &str| TLS.contains(&option) || TLS_FILES.contains(&option);
        let mut options = self.present_volumes().flat_map(|(_, volume)| volume.options.keys());
        self.tls.is_none() && !self.volumes.is_empty() && !options.any(|option| is_own(option))
    }

    /// `None` unless the spec asks for controls on the nodes.
    pub(crate) fn controls_settings(&self) -> Option<&ControlsSettings> {
        self.controls.as_ref()?.settings()
    }

    /// The user's own certificate authority.
    pub(crate) fn own_authority(&self) -> Option<&SecretRef> {
        self.tls.as_ref()?.settings()?.authority.as_ref()
    }

    /// All names and addresses of `node` in the spec.
    pub(crate) fn names_of(&self, node: &NodeName) -> BTreeSet<String> {
        self.nodes.get(node).map(|configured| configured.names(node)).unwrap_or_default()
    }

    /// Whether `name` is a name or an address of `node` in the spec.
    pub(crate) fn is_called(&self, node: &NodeName, name: &str) -> bool {
        let host = canonical_host(name);
        self.names_of(node).iter().any(|own| canonical_host(own) == host)
    }

    /// The address that GlusterFS uses for `node`.
    pub(crate) fn storage_of<'a>(&'a self, node: &'a NodeName) -> &'a str {
        self.nodes.get(node).map_or(node.as_str(), |configured| configured.storage(node))
    }

    /// The name or address that Corosync uses for `node`. The default is its storage address.
    pub(crate) fn cluster_address_of<'a>(&'a self, node: &'a NodeName) -> &'a str {
        let configured = self.nodes.get(node).and_then(|node| node.addresses.cluster.as_ref());
        configured.map_or_else(|| self.storage_of(node), |address| address.name.as_str())
    }

    /// The options of the trusted pool: `poolOptions`, and those among the `options` of volumes.
    pub(crate) fn all_pool_options(&self) -> BTreeMap<String, String> {
        let of_volumes = self.present_volumes().flat_map(|(_, volume)| &volume.options);
        let all = of_volumes.filter(|(name, _)| gluster_options::is_of_pool(name)).chain(&self.pool_options);
        all.map(|(name, value)| (name.clone(), value.clone())).collect()
    }

    /// The volumes without `state: absent`. The entry of a removed volume may still contain its old configuration.
    pub(crate) fn present_volumes(&self) -> impl Iterator<Item = (&VolumeName, &Volume)> {
        self.volumes.iter().filter(|(_, volume)| volume.state != VolumeState::Absent)
    }

    #[must_use]
    pub fn domain_of(&self, service: &Service) -> Option<&FailoverDomain> {
        self.failover_domains.get(service.failover_domain.as_ref()?)
    }

    /// The nodes on which `service` may run: first the nodes of its failover domain, then all others unless the domain
    /// is restricted. A lockstep volume limits them to the nodes of its bricks.
    pub(crate) fn eligible_nodes<'a>(&'a self, service: &Service) -> Vec<&'a NodeName> {
        let domain = self.domain_of(service);
        let is_member = |node: &&NodeName| domain.is_some_and(|domain| domain.nodes.contains_key(*node));
        let others =
            self.nodes.keys().filter(|node| !is_member(node) && domain.is_none_or(|domain| !domain.restricted));
        self.nodes.keys().filter(is_member).chain(others).filter(|node| self.can_mount(service, node)).collect()
    }

    /// Whether `node` has a brick of each lockstep volume of `service`.
    pub(crate) fn can_mount(&self, service: &Service, node: &NodeName) -> bool {
        service.volumes(self).all(|(_, volume)| !volume.uses_lockstep() || volume.has_brick_on(node))
    }

    /// The services without `state: absent`. The entry of a removed service may still contain its old configuration.
    pub(crate) fn present_services(&self) -> impl Iterator<Item = (&ServiceName, &Service)> {
        self.services.iter().filter(|(_, service)| service.state != Some(ServiceState::Absent))
    }

    /// Whether a service lists the mount. Pacemaker then mounts it, and only on the node on which the service runs.
    pub(crate) fn is_managed(&self, mount: &MountName) -> bool {
        let is_listed = |resource: &Resource| matches!(resource, Resource::Mount(listed) if listed.name == *mount);
        self.present_services().flat_map(|(_, service)| &service.resources).any(is_listed)
    }

    /// The mounts that any service has in `needsMounts`.
    pub(crate) fn needed_mounts(&self) -> BTreeSet<&MountName> {
        self.present_services().flat_map(|(_, service)| &service.needs_mounts).collect()
    }

    pub(crate) fn storage(&self) -> StorageSections<'_> {
        StorageSections { nodes: &self.nodes, volumes: &self.volumes, mounts: &self.mounts, services: &self.services }
    }
}

impl Brick {
    /// The name of the brick in GlusterFS: `node01m:/glvol00/brick`.
    pub(crate) fn gluster_name(&self, spec: &Spec) -> String {
        format!("{}:{}", spec.storage_of(&self.node), self.path)
    }
}

impl Mount {
    /// The nodes of `spec` that can mount the volume.
    pub(crate) fn on<'a>(&'a self, spec: &'a Spec) -> Vec<&'a NodeName> {
        match &self.nodes {
            Some(nodes) => nodes.iter().filter(|node| spec.nodes.contains_key(*node)).collect(),
            None => spec.nodes.keys().collect(),
        }
    }
}

impl Service {
    pub fn volumes<'a>(&'a self, spec: &'a Spec) -> impl Iterator<Item = (&'a VolumeName, &'a Volume)> {
        self.mounts(&spec.mounts).filter_map(|(_, mount)| spec.volumes.get_key_value(&mount.volume))
    }

    /// The only node that is left with replicas of the service if `lost` are gone, and if no quorum of bricks protects
    /// its data.
    pub(crate) fn only_replica_without<'a>(&'a self, spec: &'a Spec, lost: &[NodeName]) -> Option<&'a NodeName> {
        let volumes = self.volumes(spec).filter(|(_, volume)| volume.may_diverge() || volume.uses_lockstep());
        let nodes = volumes.flat_map(|(_, volume)| &volume.bricks).map(|brick| &brick.node);
        let (gone, left): (Vec<_>, Vec<_>) = nodes.partition(|node| lost.contains(node));
        left.first().copied().filter(|first| !gone.is_empty() && left.iter().all(|node| node == first))
    }

    /// The volumes of the service that survive the loss of a brick.
    pub(crate) fn redundant_volumes<'a>(
        &'a self,
        spec: &'a Spec,
    ) -> impl Iterator<Item = (&'a VolumeName, &'a Volume)> {
        self.volumes(spec).filter(|(_, volume)| volume.is_redundant())
    }
}
