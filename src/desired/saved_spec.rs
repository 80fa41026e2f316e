//! The part of the spec that each apply saves in the CIB, so that a service keeps running if a later spec omits it.
//!
//! `observed/omitted.rs` restores the omitted objects from this saved copy.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use serde::{Deserialize, Serialize};

use super::{
    Corosync, FailoverDomain, FenceDevice, FenceLevels, Fencing, Mount, MountState, QuorumDevice, Service, Spec,
    Volume, Watchdog, agent_secrets, single_container,
};
use crate::model::{ClusterName, DomainName, FenceDeviceName, MountName, NodeName, ServiceName, VolumeName};

/// The version of the saved spec. Form 1 of the records on nodes had none. Form 2 is written without `formatVersion`,
/// because adding the field would change the CIB of every cluster; later forms must write it.
pub(crate) const FORMAT_VERSION: u64 = 2;

/// The format version of a saved spec, if a newer bricklayer has written it.
pub(crate) fn newer_version(text: &str) -> Option<u64> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Header {
        format_version: u64,
    }
    let Header { format_version } = serde_json::from_str(text).ok()?;
    (format_version > FORMAT_VERSION).then_some(format_version)
}

/// The sections of the spec that configure Corosync and Pacemaker, and the volumes and mounts that services use.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct SavedSpec {
    pub(crate) cluster: Option<ClusterName>,
    pub(crate) nodes: BTreeSet<NodeName>,
    pub(crate) corosync: Option<Corosync>,
    pub(crate) quorum_device: Option<QuorumDevice>,
    pub(crate) fence_devices: BTreeMap<FenceDeviceName, FenceDevice>,
    pub(crate) fence_levels: FenceLevels,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) watchdog: Option<Watchdog>,
    pub(crate) fencing: Option<Fencing>,
    pub(crate) failover_domains: BTreeMap<DomainName, FailoverDomain>,
    pub(crate) services: BTreeMap<ServiceName, Service>,
    pub(crate) mounts: BTreeMap<MountName, Mount>,
    pub(crate) volumes: BTreeMap<VolumeName, Volume>,
}

impl SavedSpec {
    pub(crate) fn new(spec: &Spec) -> Self {
        let mut saved = Self {
            cluster: Some(spec.cluster.clone()),
            nodes: spec.nodes.keys().cloned().collect(),
            corosync: spec.corosync.clone(),
            quorum_device: spec.quorum_device.clone(),
            fence_devices: spec
                .fence_devices
                .iter()
                .map(|(name, device)| (name.clone(), without_secrets(name, device)))
                .collect(),
            fence_levels: spec.fence_levels.clone(),
            watchdog: spec.watchdog.clone(),
            fencing: spec.fencing.clone(),
            ..Self::default()
        };
        for (name, service) in spec.present_services() {
            let kept = |volume: &Volume| Volume { absent_bricks: Vec::new(), ..volume.clone() };
            let volumes =
                service.used_mounts(&spec.mounts).filter_map(|(_, it)| spec.volumes.get_key_value(&it.volume));
            saved.volumes.extend(volumes.map(|(name, volume)| (name.clone(), kept(volume))));
            saved.mounts.extend(service.used_mounts(&spec.mounts).map(cloned));
            saved.failover_domains.extend(domain(service, &spec.failover_domains).map(cloned));
            saved.services.insert(name.clone(), without_references(service.clone()));
        }
        saved
    }

    /// Parses the spec that an earlier apply saved in the CIB. `None` if the JSON is invalid or has a newer format.
    pub(crate) fn read(text: &str) -> Option<Self> {
        let mut saved: Self = serde_json::from_str(text).ok().filter(|_| newer_version(text).is_none())?;
        // Every node can change the CIB, and must not make bricklayer send it a file of the operator.
        for (name, device) in &mut saved.fence_devices {
            *device = without_secrets(name, device);
        }
        saved.services = saved.services.into_iter().map(|(name, it)| (name, without_references(it))).collect();
        // The ports of a container behind the proxy are not those that it lists, so they stay unknown.
        for (name, service) in saved.services.iter_mut().filter(|(_, it)| it.https.is_empty()) {
            single_container::expand(name, service);
        }
        Some(saved)
    }

    /// `spec` with the saved sections and objects in place of its own.
    pub(crate) fn in_place_of(self, spec: &Spec) -> Spec {
        let mut spec = spec.clone();
        (spec.corosync, spec.quorum_device) = (self.corosync, self.quorum_device);
        (spec.fence_devices, spec.fence_levels) = (self.fence_devices, self.fence_levels);
        (spec.watchdog, spec.fencing) = (self.watchdog, self.fencing);
        spec.failover_domains.extend(self.failover_domains);
        spec.services.extend(self.services);
        spec.mounts.extend(self.mounts);
        spec.volumes.extend(self.volumes);
        spec
    }

    /// JSON in printable ASCII, because Pacemaker 2.1 damages other characters.
    pub(crate) fn text(&self) -> String {
        let json = serde_json::to_string(self).expect("names are strings");
        json.encode_utf16().fold(String::new(), |mut text, unit| {
            match u8::try_from(unit) {
                Ok(byte @ b' '..=b'~') => text.push(byte.into()),
                _ => _ = write!(text, "\\u{unit:04x}"),
            }
            text
        })
    }

    /// Removes a service from the saved spec, and the objects that only this service used.
    pub(crate) fn forget(&mut self, service: &ServiceName) {
        self.services.remove(service);
        for other in self.services.values_mut() {
            other.apart_from.remove(service);
        }
        let used: BTreeSet<MountName> = self
            .services
            .values()
            .flat_map(|service| service.used_mounts(&self.mounts))
            .map(|(name, _)| name.clone())
            .collect();
        self.mounts.retain(|name, _| used.contains(name));
        let volumes: BTreeSet<&VolumeName> = self.mounts.values().map(|mount| &mount.volume).collect();
        self.volumes.retain(|name, _| volumes.contains(name));
        let domains: BTreeSet<&DomainName> =
            self.services.values().filter_map(|service| service.failover_domain.as_ref()).collect();
        self.failover_domains.retain(|name, _| domains.contains(name));
    }

    /// Adds a saved service to `spec`, and the objects that it refers to unless `spec` has them.
    pub(crate) fn add_service(&self, name: &ServiceName, service: &Service, spec: &mut Spec) {
        for (name, mount) in service.used_mounts(&self.mounts) {
            let state = if spec.absent.mounts.contains(name) { MountState::Absent } else { mount.state };
            spec.mounts.entry(name.clone()).or_insert_with(|| Mount { state, ..mount.clone() });
            if let Some(volume) = self.volumes.get(&mount.volume) {
                spec.volumes.entry(mount.volume.clone()).or_insert_with(|| volume.clone());
            }
        }
        let mut service = Service { is_omitted: true, ..service.clone() };
        if let Some((name, domain)) = domain(&service, &self.failover_domains) {
            if spec.absent.failover_domains.contains(name) {
                service.failover_domain = None;
            } else {
                spec.failover_domains.entry(name.clone()).or_insert_with(|| domain.clone());
            }
        }
        spec.services.insert(name.clone(), service);
    }
}

/// The fence device as it is saved in the CIB: its options point to the secret files on the nodes. References to
/// secrets are never read back from the CIB, because they name files on the operator's machine, and every node can
/// change the CIB.
fn without_secrets(name: &FenceDeviceName, device: &FenceDevice) -> FenceDevice {
    let mut device = FenceDevice { program: None, program_text: None, ..device.clone() };
    let secrets = std::mem::take(&mut device.secrets);
    device.options.extend(secrets.keys().map(|option| agent_secrets::fence_option(name, option)));
    device
}

/// Removes all references to secrets from a service before it is saved.
fn without_references(mut service: Service) -> Service {
    for resource in &mut service.resources {
        resource.settings_mut().forget_secrets();
    }
    Service { is_omitted: false, ..service }
}

fn cloned<K: Clone, V: Clone>((key, value): (&K, &V)) -> (K, V) {
    (key.clone(), value.clone())
}

fn domain<'a>(
    service: &Service,
    all: &'a BTreeMap<DomainName, FailoverDomain>,
) -> Option<(&'a DomainName, &'a FailoverDomain)> {
    all.get_key_value(service.failover_domain.as_ref()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_cib_cannot_refer_to_a_file_of_the_operator() {
        let text = r#"{"cluster": "c",
            "fenceDevices": {"pdu": {"agent": "fence_apc", "secrets": {"password": {"file": "/home/ann/key"}}}},
            "services": {"web": {"resources": [
                {"systemd": {"unit": "nginx", "files": {"/etc/key": {"secret": {"env": "TOKEN"}}}}}
            ]}}}"#;
        let SavedSpec { cluster, fence_devices, services, .. } = SavedSpec::read(text).unwrap();
        let empty = Spec::new(cluster.unwrap(), crate::desired::TransportSpec::Simulated);
        let spec = Spec { fence_devices, services, ..empty };
        assert_eq!((spec.fence_devices.len(), spec.services.len()), (1, 1));
        assert!(crate::desired::secrets(&spec).is_empty());
    }
}
