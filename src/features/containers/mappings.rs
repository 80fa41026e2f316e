//! The ports of the containers of a resource.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;

use crate::desired::resources::ports::PortMapping;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Cidr, Resource, Spec};
use crate::model::SpecPath;
use crate::tools::node::programs::Socket;

/// `default_subnet` in containers.conf(5). The private networks of services are parts of it.
pub(crate) const PODMAN: Cidr = Cidr { address: IpAddr::V4(Ipv4Addr::new(10, 88, 0, 0)), prefix: Some(16) };

/// With these, Podman reserves no port that it publishes.
pub(super) const PODMAN_SETTINGS: &str = "/etc/containers/containers.conf.d/bricklayer.conf";

/// One line of `ports`, on one address.
pub(crate) struct PublishedPort {
    pub(super) address: IpAddr,
    pub(super) mapping: PortMapping,
}

impl PublishedPort {
    pub(super) fn first(&self) -> SocketAddr {
        (self.address, self.mapping.outside).into()
    }

    fn numbers(&self) -> RangeInclusive<u16> {
        self.mapping.outside..=self.mapping.outside + self.mapping.further
    }

    pub(crate) fn sockets(&self) -> impl Iterator<Item = Socket> + use<> {
        let (address, is_udp) = (self.address, self.mapping.is_udp);
        self.numbers().map(move |port| Socket { is_udp, ..Socket::tcp(Some(address), port) })
    }

    /// The value of Podman's `--publish`.
    pub(super) fn argument(&self) -> String {
        PortMapping { address: Some(self.address), ..self.mapping }.to_string()
    }
}

/// The resources `container` and `compose`.
pub(super) fn with_containers(spec: &Spec) -> impl Iterator<Item = ServiceResource<'_>> {
    all_resources(spec).filter(|it| matches!(it.resource, Resource::Compose(_)))
}

/// Whether a container of the resource can listen on any port of the node.
pub(crate) fn has_host_network(resource: &Resource) -> bool {
    match resource {
        Resource::Compose(it) => {
            it.application.0.containers.values().any(|it| it.network_mode.as_deref() == Some("host"))
        }
        _ => false,
    }
}

/// The addresses that are always on the node of a resource: those of its service, and of the services that this follows.
pub(crate) fn moving_addresses(spec: &Spec, entry: &ServiceResource<'_>) -> Vec<IpAddr> {
    entry.service_addresses().chain(spec.addresses_of_leaders(entry.service)).collect()
}

/// The lines of `ports` of all containers of a resource.
pub(super) fn port_lines<'a>(entry: &ServiceResource<'a>) -> Vec<(SpecPath, &'a str)> {
    match entry.resource {
        Resource::Compose(compose) => {
            let lines = compose.application.0.containers.values().flat_map(|it| &it.ports);
            lines.map(|(at, text)| (at.clone(), text.as_str())).collect()
        }
        _ => Vec::new(),
    }
}

/// The valid ones among them, each with its line.
pub(crate) fn all_ports(entry: &ServiceResource<'_>) -> Vec<(PublishedPort, SpecPath)> {
    let of_line =
        |(at, text): (SpecPath, &str)| ports(entry, text).into_iter().flatten().map(move |it| (it, at.clone()));
    port_lines(entry).into_iter().flat_map(of_line).collect()
}

/// The address on which the container publishes a TCP port, unless `localhost` reaches that port.
pub(crate) fn remote_address(entry: &ServiceResource<'_>, port: u16) -> Option<IpAddr> {
    let all =
        all_ports(entry).into_iter().filter(|_| !has_host_network(entry.resource)).flat_map(|(it, _)| it.sockets());
    let all: Vec<Socket> = all.filter(|it| !it.is_udp && it.port == port).collect();
    all.first()?.address.filter(|_| !all.iter().any(|it| it.is_on(Ipv4Addr::LOCALHOST.into())))
}

/// Reads a line of `ports`, and returns it for each address.
pub(super) fn ports(entry: &ServiceResource<'_>, text: &str) -> Option<Vec<PublishedPort>> {
    let mapping = PortMapping::parse(text)?;
    let mut addresses: Vec<IpAddr> = mapping.address.map_or_else(|| entry.earlier_addresses().collect(), |it| vec![it]);
    if addresses.is_empty() {
        addresses.push(Ipv4Addr::LOCALHOST.into());
    }
    Some(addresses.into_iter().map(|address| PublishedPort { address, mapping }).collect())
}
