//! The ports on which a resource listens, as far as its keys say so.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::role::DatabaseNeighbour;
use crate::desired::Resource;
use crate::desired::resources::proxy;
use crate::desired::rules::services::ServiceResource;
use crate::features::containers::mappings;
use crate::model::SpecPath;
use crate::tools::node::programs::Socket;

/// Each socket with the key that asks for it. `None` if the keys do not say where the program listens.
pub(crate) fn declared(entry: &ServiceResource<'_>) -> Option<Vec<(Socket, SpecPath)>> {
    let on = |list: &str, port, at: SpecPath| {
        Some(addresses(list)?.into_iter().map(|it| (Socket::tcp(it, port), at.clone())).collect())
    };
    match entry.resource {
        Resource::Ip(_) | Resource::Mount(_) | Resource::Directory(_) => Some(Vec::new()),
        Resource::Systemd(_) | Resource::Lsb(_) | Resource::Ocf(_) => None,
        Resource::Proxy(_) => {
            let on_address = |address| proxy::PORTS.map(|port| (Socket::tcp(Some(address), port), entry.path.clone()));
            Some(entry.earlier_addresses().flat_map(on_address).collect())
        }
        // Its file cannot be read.
        Resource::Compose(it) if it.application.0.containers.is_empty() => None,
        resource if mappings::has_host_network(resource) => None,
        Resource::Compose(_) => {
            let ports = mappings::all_ports(entry).into_iter();
            Some(ports.flat_map(|(port, at)| port.sockets().map(move |it| (it, at.clone()))).collect())
        }
        server => match server.as_database::<dyn DatabaseNeighbour>().map(|it| it.listen(&entry.path)) {
            Some(None) => Some(Vec::new()),
            Some(Some((list, at))) => on(list, server.settings().port()?, at),
            None => on("*", server.settings().port()?, entry.path.clone()),
        },
    }
}

/// False if the keys of both resources keep them apart.
pub(crate) fn may_overlap(one: &ServiceResource<'_>, other: &ServiceResource<'_>) -> bool {
    let (Some(one), Some(other)) = (declared(one), declared(other)) else { return true };
    one.iter().any(|(socket, _)| other.iter().any(|(it, _)| it.overlaps(*socket)))
}

/// `None` if the list has a host name.
fn addresses(list: &str) -> Option<Vec<Option<IpAddr>>> {
    let mut all = Vec::new();
    for item in list.split(',').map(str::trim) {
        match item {
            "*" => all.push(None),
            "localhost" => all.extend([Some(IpAddr::V4(Ipv4Addr::LOCALHOST)), Some(IpAddr::V6(Ipv6Addr::LOCALHOST))]),
            _ => all.push(Some(item.parse().ok()?)),
        }
    }
    Some(all)
}
