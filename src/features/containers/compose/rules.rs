//! Finds what a Compose application cannot do in its service. `spec/compose` finds the mistakes of its files alone.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Component, Path};

use super::settings;
use crate::desired::resources::Compose;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Cidr, Mount, Resource, Service, Spec};
use crate::features::containers::mappings::{self, PODMAN};
use crate::features::containers::sources;
use crate::model::{Findings, SpecPath};

pub(crate) fn check(spec: &Spec, entry: &ServiceResource<'_>, compose: &Compose, findings: &mut Findings) {
    // The path of the resource itself leads into the Compose file.
    let (name, at) = (entry.service_name, SpecPath::of(&entry.path.0[..entry.path.0.len() - 1]));
    let earlier = || entry.service.resources[..entry.index].iter();
    if let Some(first) = earlier().find_map(with_file) {
        let hint = match in_subfolder(&first.file, &compose.file) {
            Some(file) => {
                format!("remove this line, and add `include: [{file}]` to {}; or move it to a new service", first.file)
            }
            None => "move this line to a new service, with its own `storage` and `ip`".to_owned(),
        };
        findings.error(at.clone(), "duplicate-unit", format!("service {name} already has a Compose file"), hint);
    }
    check_addresses(spec, entry, compose, findings);
    check_outgoing(spec, entry, compose, findings);
    let Some(storage) = settings::storage(spec, entry) else {
        if !earlier().any(|it| matches!(it, Resource::Mount(_))) {
            let hint = format!("add `storage: 10GiB` to service {name}, or list a `mount` before `compose`");
            findings.error(at, "compose-storage", "the application has no storage for its volumes", hint);
        }
        return;
    };
    sources::check(spec, entry, findings);
    let subfolder = |it: &Mount| it.options.iter().find(|it| it.starts_with("subdir-mount=")).cloned();
    let is_twin = |other: &ServiceResource<'_>| {
        with_file(other.resource).is_some()
            && settings::storage(spec, other)
                .is_some_and(|it| it.volume == storage.volume && subfolder(it) == subfolder(storage))
    };
    if let Some(other) = all_resources(spec).filter(|it| it.service_name != name).find(is_twin) {
        let message =
            format!("service {} keeps its volumes in the same folder of volume {}", other.service_name, storage.volume);
        let hint = format!(
            "add `storage: 10GiB` to service {name}; the data that it has so far stays in {}/compose",
            storage.path
        );
        findings.error_if_new(at, "compose-shared", message, hint);
    }
}

fn with_file(resource: &Resource) -> Option<&Compose> {
    if let Resource::Compose(it @ Compose { short_form: None, .. }) = resource { Some(it) } else { None }
}

/// The path of `file` from the folder of `first`, if it is in a folder below. Only then does it keep its own relative paths.
fn in_subfolder(first: &str, file: &str) -> Option<String> {
    let [first, file] = [first, file].map(|it| Path::new(it.trim_start_matches("./")));
    let below = file.strip_prefix(first.parent()?).ok()?;
    let is_plain = below.components().all(|it| matches!(it, Component::Normal(_)));
    (is_plain && below.components().count() > 1).then(|| below.display().to_string())
}

fn check_outgoing(spec: &Spec, entry: &ServiceResource<'_>, compose: &Compose, findings: &mut Findings) {
    let own = mappings::moving_addresses(spec, entry);
    let networks = compose.application.0.containers.values().flat_map(|it| it.networks.values());
    let sources: BTreeSet<_> = networks.filter_map(|it| it.source.as_ref()).collect();
    for (address, at) in sources.into_iter().filter(|(it, _)| !own.contains(&(*it).into())) {
        let message =
            format!("{address} is not an address of service {}, so no answer would arrive", entry.service_name);
        let hint = match own.iter().find(|it| it.is_ipv4()) {
            Some(own) => format!("write {own}, here or in compose.override.yaml"),
            None => "add it to the service as `ip`, or remove this option".to_owned(),
        };
        findings.error_if_new(at.clone(), "compose-network", message, hint);
    }
}

/// The networks with a `subnet`, each with its first use.
fn subnets(compose: &Compose) -> BTreeMap<&str, (Cidr, SpecPath)> {
    let containers = compose.application.0.containers.values().rev();
    let uses = containers.flat_map(|container| container.networks.iter().map(move |(name, it)| (container, name, it)));
    let read = uses.filter_map(|(container, name, it)| {
        Some((name.as_str(), (Cidr::try_from(it.subnet.clone()?).ok()?, container.at.at("networks").at(name))))
    });
    read.collect()
}

/// The bridge of a subnet would take its traffic from the node. The node itself checks its other networks.
fn check_addresses(spec: &Spec, entry: &ServiceResource<'_>, compose: &Compose, findings: &mut Findings) {
    let of_nodes = spec.nodes.iter().flat_map(|(name, it)| [it.management(name), spec.storage_of(name)]);
    let of_nodes =
        of_nodes.filter_map(|it| it.parse::<IpAddr>().ok()).map(|address| Cidr { address, prefix: Some(32) });
    let of_services = spec.services.values().flat_map(Service::addresses).filter_map(Cidr::network);
    let mut taken: Vec<Cidr> = of_nodes.chain(of_services).chain([PODMAN]).collect();
    for other in all_resources(spec).take_while(|it| it.path != entry.path) {
        if let Resource::Compose(other) = other.resource {
            taken.extend(subnets(other).into_values().map(|(subnet, _)| subnet));
        }
    }
    for (name, (subnet, at)) in subnets(compose) {
        if let Some(other) = taken.iter().find(|it| it.contains(subnet) || subnet.contains(**it)) {
            let message =
                format!("the subnet of network {name} overlaps {}, which the cluster uses", String::from(*other));
            findings.error(
                at,
                "compose-network",
                message,
                "choose another subnet, or remove `ipam` and the fixed addresses",
            );
        }
        taken.push(subnet);
    }
    let mut fixed = BTreeSet::new();
    for container in compose.application.0.containers.values() {
        for (name, address) in container.networks.iter().filter_map(|(name, it)| Some((name, it.address?))) {
            if !fixed.insert(address) {
                let at = container.at.at("networks").at(name).at("ipv4_address");
                findings.error(
                    at,
                    "compose-network",
                    format!("another container has {address}"),
                    "choose another address",
                );
            }
        }
    }
}
