//! Puts each service with `https` behind the proxy: on its node, and with ports that only the proxy can reach.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use sha2::{Digest, Sha256};

use super::lookups::proxies;
use crate::desired::resources::application::AppContainer;
use crate::desired::resources::ports::PortMapping;
use crate::desired::resources::proxy::{Backend, PORTS};
use crate::desired::{Resource, Service, ServiceState, Spec};
use crate::model::{Findings, ServiceName, SpecPath};

/// A message and its hint.
type Mistake = (String, String);

/// Each container has a loopback address of its own, so that any number of applications can use the same port. It depends
/// on nothing else in the spec, so that a new application restarts no other one.
pub(super) fn socket(service: &ServiceName, backend: &Backend) -> SocketAddr {
    let of_container = |name: &String| {
        let hash = Sha256::digest(format!("{service} {name}"));
        Ipv4Addr::new(127, 1 + hash[0] % 254, hash[1], hash[2])
    };
    (backend.container.as_ref().map_or(Ipv4Addr::LOCALHOST, of_container), backend.port).into()
}

/// Runs before the rules, which then check the result like a spec that says the same.
pub(in crate::features) fn connect(spec: &mut Spec, findings: &mut Findings) {
    let Some((entry, _)) = proxies(spec).next() else { return };
    let (leader, shared) = (entry.service_name.clone(), entry.earlier_addresses().find(IpAddr::is_ipv4));
    let is_behind = |it: &Service| !it.https.is_empty() && it.state != Some(ServiceState::Absent);
    for (name, service) in spec.services.iter_mut().filter(|(_, it)| is_behind(it)) {
        if *name != leader {
            service.with.get_or_insert_with(|| leader.clone());
        }
        let address = shared.filter(|_| *name == leader || service.addresses().next().is_none());
        connect_service(name, service, address, findings);
    }
    let others = spec.present_services().filter(|(name, it)| **name != leader && has_open_port(it));
    for name in others.map(|(name, _)| name).filter(|it| spec.can_start_after(it, &leader)).cloned().collect::<Vec<_>>()
    {
        spec.services.entry(name).and_modify(|it| _ = it.after.insert(leader.clone()));
    }
}

/// Whether only the proxy's firewall keeps clients from a port of the service. So it must never run without the proxy.
pub(super) fn has_open_port(service: &Service) -> bool {
    service.https.values().any(|it| it.container.is_none())
}

pub(super) fn is_program(resource: &Resource) -> bool {
    matches!(resource, Resource::Systemd(_) | Resource::Lsb(_) | Resource::Ocf(_))
}

/// With `shared`, the service has no other address than this one of the proxy.
fn connect_service(name: &ServiceName, service: &mut Service, shared: Option<IpAddr>, findings: &mut Findings) {
    let has_program = service.resources.iter().any(is_program);
    let applications = service.resources.iter_mut().filter_map(|resource| match resource {
        Resource::Compose(it) => Some(Arc::make_mut(&mut it.application.0)),
        _ => None,
    });
    let applications: Vec<_> = applications.collect();
    // A Compose file that cannot be read has its own error.
    if applications.iter().any(|it| it.containers.is_empty()) {
        return;
    }
    let all = applications.iter().flat_map(|it| &it.containers).map(|(name, it)| (name.clone(), it)).collect();
    let mut published = Vec::new();
    for (host, backend) in &mut service.https {
        let at = SpecPath::of(["services"]).at(name).at("https").at(host);
        match resolve(backend, &all, has_program) {
            Ok(resolved) => {
                *backend = resolved;
                published.push((at, backend.clone()));
            }
            Err((message, hint)) => findings.error(at, "https-port", message, hint),
        }
    }
    for (own, container) in applications.into_iter().flat_map(|it| &mut it.containers) {
        let backends = published.iter().filter(|(_, it)| it.container.as_ref() == Some(own));
        publish(container, backends.map(|(at, it)| (at, socket(name, it))).collect(), shared);
    }
}

fn mappings(container: &AppContainer) -> impl Iterator<Item = PortMapping> {
    container.ports.iter().filter_map(|(_, it)| PortMapping::parse(it)).filter(|it| !it.is_udp)
}

/// Finds the container and its own port. The spec can also have the port that the Compose file publishes.
fn resolve(written: &Backend, all: &BTreeMap<String, &AppContainer>, has_program: bool) -> Result<Backend, Mistake> {
    let port = written.port;
    let backend = |name: Option<&str>, port| Backend { container: name.map(str::to_owned), port, ..*written };
    let choices = |found: &BTreeSet<(&str, u16)>| {
        let all: Vec<String> = found.iter().map(|(name, port)| format!("`{}`", backend(Some(name), *port))).collect();
        format!("write {}", all.join(" or "))
    };
    let named = || all.iter().filter(|(name, _)| written.container.as_ref().is_none_or(|it| it == *name));
    let ports = || named().flat_map(|(name, it)| mappings(it).map(move |mapping| (name.as_str(), mapping)));
    let has = |first: u16, it: &PortMapping| (first..=first + it.further).contains(&port);
    let mut found: BTreeSet<_> = ports().filter(|(_, it)| has(it.inside, it)).map(|(name, _)| (name, port)).collect();
    if written.container.is_none() || found.is_empty() {
        let outer = ports().filter(|(_, it)| has(it.outside, it));
        found.extend(outer.map(|(name, it)| (name, it.inside + (port - it.outside))));
    }
    if found.is_empty() && written.container.is_none() && has_program {
        return Ok(written.clone());
    } else if found.is_empty() && named().count() == 1 {
        found.extend(named().map(|(name, _)| (name.as_str(), port)));
    }
    let (name, port) = match (found.first(), found.len(), &written.container) {
        (Some(only), 1, _) => *only,
        (Some(_), ..) => return Err((format!("several containers have port {port}"), choices(&found))),
        (None, _, None) if all.is_empty() => {
            let hint = "add `compose`, `container` or `systemd` to its resources";
            return Err(("the service has no program that could answer".to_owned(), hint.to_owned()));
        }
        (None, _, Some(name)) if all.is_empty() => {
            return Err((format!("the service has no container {name}"), format!("write `{}`", backend(None, port))));
        }
        (None, _, name) => {
            let message = name.as_ref().map_or_else(
                || format!("no container publishes port {port}"),
                |name| format!("the service has no container {name}"),
            );
            return Err((message, choices(&all.keys().map(|name| (name.as_str(), port)).collect())));
        }
    };
    let owner = all[name].network_mode.as_deref().and_then(|it| all.get_key_value(it.strip_prefix("service:")?));
    let (name, container) = owner.map_or((name, &all[name]), |(name, it)| (name.as_str(), it));
    if container.network_mode.as_deref() == Some("host") {
        Ok(backend(None, port))
    } else if !container.is_reachable() {
        let hint = "add it to a network without `internal`, such as `default`";
        Err((format!("the proxy cannot reach container {name}"), hint.to_owned()))
    } else {
        Ok(backend(Some(name), port))
    }
}

/// Moves the ports behind host names to loopback. The others stay open, on the address of the proxy if there is no other.
fn publish(container: &mut AppContainer, backends: Vec<(&SpecPath, SocketAddr)>, shared: Option<IpAddr>) {
    let mut lines = Vec::new();
    for (at, text) in std::mem::take(&mut container.ports) {
        let Some(mapping) = PortMapping::parse(&text) else {
            lines.push((at, text));
            continue;
        };
        let address = mapping.address.or(shared);
        let is_open = |offset: &u16| {
            let is_backend = backends.iter().any(|(_, it)| it.port() == mapping.inside + offset);
            let is_proxy = shared.is_some() && address == shared && PORTS.contains(&(mapping.outside + offset));
            !is_proxy && (mapping.is_udp || !is_backend)
        };
        let open: Vec<u16> = (0..=mapping.further).filter(is_open).collect();
        lines.extend(open.chunk_by(|one, next| one + 1 == *next).map(|range| {
            let (outside, inside) = (mapping.outside + range[0], mapping.inside + range[0]);
            let further = range[range.len() - 1] - range[0];
            (at.clone(), PortMapping { address, outside, inside, further, ..mapping }.to_string())
        }));
    }
    let mut seen = BTreeSet::new();
    let unique = backends.into_iter().filter(|(_, it)| seen.insert(*it));
    lines.extend(unique.map(|(at, it)| (at.clone(), format!("{it}:{}/tcp", it.port()))));
    container.ports = lines;
}
