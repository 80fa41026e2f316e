//! Finds ports that two resources need, addresses that a resource lacks, and addresses that no resource uses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::claims::{self, ClaimKind, PortClaim, has_containers};
use super::role::DatabaseNeighbour;
use super::sockets;
use super::web_servers::WebServer;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Spec};
use crate::features::containers::mappings;
use crate::model::Findings;
use crate::tools::node::programs::Socket;

struct PortUse<'a> {
    entry: &'a ServiceResource<'a>,
    claim: PortClaim,
}

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let entries: Vec<_> = all_resources(spec).collect();
    let mut by_port: BTreeMap<u16, Vec<PortUse<'_>>> = BTreeMap::new();
    let mut reported = BTreeSet::new();
    for entry in &entries {
        let presumed = WebServer::of(entry).into_iter().flat_map(|it| it.sockets(entry));
        let presumed = presumed.map(|socket| PortClaim { socket, kind: ClaimKind::Presumed, at: entry.path.clone() });
        for claim in claims::of_resource(spec, entry).into_iter().chain(presumed) {
            let (earlier, own) = (by_port.entry(claim.socket.port).or_default(), PortUse { entry, claim });
            check_address(spec, &own, findings);
            if let Some(other) = earlier.iter().find(|other| is_conflict(spec, &own, other))
                && reported.insert(own.claim.at.clone())
            {
                report_conflict(&own, other, findings);
            }
            earlier.push(own);
        }
        check_use(spec, entry, findings);
    }
}

fn is_conflict(spec: &Spec, one: &PortUse<'_>, other: &PortUse<'_>) -> bool {
    let share_a_node = || {
        let nodes = spec.eligible_nodes(one.entry.service);
        spec.eligible_nodes(other.entry.service).iter().any(|node| nodes.contains(node))
    };
    // The rules of these types report it as an error.
    let is_error = || match (one.entry.resource, other.entry.resource) {
        _ if one.claim.is_published() && other.claim.is_published() => one.claim.socket == other.claim.socket,
        _ if has_containers(one.entry) || has_containers(other.entry) => false,
        (Resource::Mariadb(_), it) | (it, Resource::Mariadb(_)) => it.settings().port().is_some(),
        (one, other) => one.key() == other.key() && one.settings().label() == other.settings().label(),
    };
    // A service without an address is reached at that of the service which it follows.
    let passes = |port: &PortUse<'_>, program: &PortUse<'_>| {
        let own: Vec<IpAddr> = program.entry.service_addresses().collect();
        let used = if own.is_empty() { mappings::moving_addresses(spec, program.entry) } else { own };
        !port.claim.excludes(program.claim.socket)
            && !program.claim.is_published()
            && !used.iter().any(|it| port.claim.socket.is_on(*it))
    };
    let is_same = one.entry.path == other.entry.path && !has_containers(one.entry);
    one.claim.socket.overlaps(other.claim.socket)
        && !(is_same || is_error() || passes(one, other) || passes(other, one))
        && share_a_node()
}

fn report_conflict(own: &PortUse<'_>, other: &PortUse<'_>, findings: &mut Findings) {
    let describe = |it: &PortUse<'_>| {
        let verb = if it.claim.kind == ClaimKind::NameServer { "needs" } else { "listens on" };
        format!("{} {verb} {}", it.entry.id(), it.claim.describe())
    };
    let effect =
        match (own.entry.service_name == other.entry.service_name, [own, other].map(|it| it.claim.is_published())) {
            (true, [false, false]) => "so the service cannot start",
            (true, _) => "so only one of them can answer there",
            (false, _) => "so one of them fails when a failover puts both on one node",
        };
    let narrow = |it: &PortUse<'_>, rival: &PortUse<'_>| {
        if has_containers(it.entry) && it.claim.kind == ClaimKind::Listener {
            return Some(format!(
                "remove `network_mode: host` from {}, so that its `ports` are on an `ip`",
                it.entry.id()
            ));
        }
        let taken = rival.claim.socket.single_address().filter(|_| it.claim.socket.single_address().is_none())?;
        let address = it.entry.earlier_addresses().find(|address| *address != taken)?;
        match it.entry.resource {
            Resource::Compose(_) => Some(format!("publish it only on {address}")),
            other => match other.as_database::<dyn DatabaseNeighbour>() {
                Some(database) => Some(database.how_to_listen_on(address)),
                None => Some(WebServer::of(it.entry)?.hint((address, it.claim.socket.port).into())),
            },
        }
    };
    let hint = narrow(own, other).or_else(|| narrow(other, own));
    let hint = hint.unwrap_or_else(|| "give one of them another port, or let each listen only on its own `ip`".into());
    let message = format!("{}, and {}, {effect}", describe(own), describe(other));
    // A change of an application is refused only for its own errors.
    let is_certain = [own, other].iter().all(|it| it.claim.kind != ClaimKind::Presumed);
    let containers = [own, other].into_iter().filter(|it| is_certain && has_containers(it.entry));
    match containers.min_by_key(|it| it.claim.kind == ClaimKind::NameServer) {
        Some(it) => findings.error_if_new(it.claim.at.clone(), "port-conflict", message, hint),
        None => findings.warn(own.claim.at.clone(), "port-conflict", message, hint),
    }
}

/// PostgreSQL has its own rule.
fn check_address(spec: &Spec, PortUse { entry, claim }: &PortUse<'_>, findings: &mut Findings) {
    let PortClaim { socket, kind, at } = claim;
    let Some(address) = socket.single_address().filter(|it| !it.is_loopback() && *kind != ClaimKind::NameServer) else {
        return;
    };
    if !matches!(entry.resource, Resource::Compose(_) | Resource::Mariadb(_) | Resource::Systemd(_))
        || entry.earlier_addresses().any(|it| it == address)
        || spec.addresses_of_leaders(entry.service).any(|it| it == address)
        || spec.eligible_nodes(entry.service).len() == 1
    {
        return;
    }
    if entry.service_addresses().any(|it| it == address) {
        let message = format!("the service does not have {address} yet when this resource starts");
        findings.warn(at.clone(), "listen-elsewhere", message, format!("list `ip` before `{}`", entry.resource.key()));
    } else {
        let message =
            format!("`{address}` is not an address of service {}, and does not move with it", entry.service_name);
        let hint = match (entry.resource, entry.service_addresses().next()) {
            (Resource::Systemd(_), Some(own)) => format!("replace it with {own} in `files` and `check`"),
            _ => "remove the address, or add it to the service as `ip`".to_owned(),
        };
        findings.warn(at.clone(), "listen-elsewhere", message, hint);
    }
}

/// Warns about an `ip` on which no program answers. A service without programs provides only its address.
fn check_use(spec: &Spec, entry: &ServiceResource<'_>, findings: &mut Findings) {
    let Resource::Ip(ip) = entry.resource else { return };
    let (address, name) = (ip.address.address, entry.service_name);
    let beside = spec.present_services().filter(|(other, it)| *other == name || it.with.as_ref() == Some(name));
    let users: Vec<_> = beside.flat_map(|(name, service)| ServiceResource::all(name, service)).collect();
    let hint = users.iter().rev().find_map(|it| match it.resource {
        Resource::Compose(_) if address.is_ipv4() => {
            Some("publish a port without an address, as in `ports: [\"80:80\"]`")
        }
        other => other.as_database::<dyn DatabaseNeighbour>().map(DatabaseNeighbour::how_to_listen_everywhere),
    });
    // Such an address is the mistake, and has a finding of its own.
    let is_foreign = |it: IpAddr| !it.is_loopback() && !entry.service_addresses().any(|own| own == it);
    let is_meant = |socket: Socket| socket.is_on(address) || socket.single_address().is_some_and(is_foreign);
    let may_use = |it| sockets::declared(it).is_none_or(|all| all.iter().any(|(socket, _)| is_meant(*socket)));
    if let Some(hint) = hint.filter(|_| !users.iter().any(may_use)) {
        let message = format!("no program of service {name} listens on {address}, so clients get no answer");
        findings.warn(entry.path.at("address"), "unused-address", message, format!("{hint}, or remove this `ip`"));
    }
}
