//! The ports that a resource needs on its node, and which of them exclude each other.
//!
//! The kernel forwards a published port before any program sees the packet. So on the address of its service, it works beside
//! a program that listens on all addresses. On any address that both need, it would silently take that program's clients.

use std::net::{IpAddr, Ipv4Addr};

use super::sockets;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::features::containers::mappings;
use crate::model::SpecPath;
use crate::tools::node::programs::Socket;

/// Podman's name server listens on the gateway of each network. This one stands for all.
const NAME_SERVER: Socket = Socket { port: 53, is_udp: true, address: Some(IpAddr::V4(Ipv4Addr::new(10, 88, 128, 1))) };

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ClaimKind {
    Listener,
    /// A listener that bricklayer only infers from the files of a program.
    Presumed,
    /// A published port on an address that moves with its service, or on the own loopback address of a container.
    Forwarded,
    /// Any other published port.
    Published,
    NameServer,
}

pub(super) struct PortClaim {
    pub(super) socket: Socket,
    pub(super) kind: ClaimKind,
    /// The key that asks for it.
    pub(super) at: SpecPath,
}

impl PortClaim {
    pub(super) fn is_published(&self) -> bool {
        matches!(self.kind, ClaimKind::Forwarded | ClaimKind::Published)
    }

    /// Whether it excludes a program that listens on `other`, and has no clients on the address of this service.
    pub(super) fn excludes(&self, other: Socket) -> bool {
        self.socket.overlaps(other)
            && match self.kind {
                ClaimKind::Forwarded => other.single_address().is_some(),
                // One name server answers all applications.
                ClaimKind::NameServer => other.single_address().is_none(),
                _ => true,
            }
    }

    /// It follows the id of a resource in a message.
    pub(super) fn describe(&self) -> String {
        match self.kind {
            ClaimKind::NameServer => "port 53/udp for the name server of its containers".to_owned(),
            _ => self.socket.to_string(),
        }
    }
}

pub(super) fn has_containers(entry: &ServiceResource<'_>) -> bool {
    matches!(entry.resource, Resource::Compose(_))
}

pub(super) fn of_resource(spec: &Spec, entry: &ServiceResource<'_>) -> Vec<PortClaim> {
    let claim = |kind, (socket, at)| PortClaim { socket, kind, at };
    if !has_containers(entry) {
        return sockets::declared(entry).into_iter().flatten().map(|it| claim(ClaimKind::Listener, it)).collect();
    }
    let (mut all, moving) = (Vec::new(), mappings::moving_addresses(spec, entry));
    for (port, at) in mappings::all_ports(entry) {
        let kind = |it: Socket| match it.address {
            Some(address) if moving.contains(&address) => ClaimKind::Forwarded,
            Some(address) if address.is_loopback() && address != Ipv4Addr::LOCALHOST => ClaimKind::Forwarded,
            _ => ClaimKind::Published,
        };
        all.extend(port.sockets().map(|it| claim(kind(it), (it, at.clone()))));
    }
    if let Resource::Compose(compose) = entry.resource {
        let containers = || compose.application.0.containers.values();
        for container in containers() {
            let sockets = container.host_ports.iter().map(|&(port, is_udp)| Socket { port, is_udp, address: None });
            all.extend(sockets.map(|it| claim(ClaimKind::Listener, (it, container.at.at("network_mode")))));
        }
        let bridged = containers().find(|it| !it.networks.is_empty());
        all.extend(bridged.map(|it| claim(ClaimKind::NameServer, (NAME_SERVER, it.at.clone()))));
    }
    all
}
