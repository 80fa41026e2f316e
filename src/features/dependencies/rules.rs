//! Checks that the dependencies of each service exist, and that Pacemaker can meet them.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;

use crate::desired::{MountState, Resource, Service, ServiceState, Spec};
use crate::model::{Findings, MountName, Relation, ServiceName, SpecPath};

/// The relations that decide whether a service runs, and those that decide where. Neither set may form a circle.
const ACYCLIC: [[Relation; 2]; 2] = [[Relation::After, Relation::With], [Relation::With, Relation::ApartFrom]];

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, service) in spec.present_services() {
        let path = SpecPath::of(["services"]).at(name);
        for (relation, other) in service.relations() {
            check_reference(spec, other, path.at(relation.key()), findings);
        }
        if let Some(circle) = ACYCLIC.into_iter().find_map(|relations| circle(spec, name, relations)) {
            let links: Vec<String> =
                circle.iter().map(|(relation, other)| format!("{} {other}", relation.key())).collect();
            let message = format!("the dependencies form a circle: {name} {}", links.join(" "));
            let hint = "remove one of them; `with` and `apartFrom` belong only in the service that moves";
            findings.error(path.at(circle[0].0.key()), "dependency-circle", message, hint);
        }
        check_follower(spec, service, &path, findings);
        for mount in &service.needs_mounts {
            check_mount(spec, service, mount, path.at("needsMounts"), findings);
        }
        if let Some(address) = service.gateway.filter(|it| !can_be_gateway(spec, *it)) {
            let message = format!("a ping of {address} does not show whether a node reaches its network");
            findings.error(
                path.at("gateway"),
                "bad-value",
                message,
                "write an address of the router that is not link-local",
            );
        }
    }
}

fn check_reference(spec: &Spec, other: &ServiceName, path: SpecPath, findings: &mut Findings) {
    match spec.services.get(other) {
        None => {
            let names = spec.services.keys().map(ServiceName::as_str);
            let hint = findings.did_you_mean(other.as_str(), names, "add it to `services`, or remove it here");
            findings.error(path, "unknown-service", format!("there is no service `{other}`"), hint);
        }
        Some(Service { state: Some(ServiceState::Absent), .. }) => {
            findings.error(path, "unknown-service", format!("service {other} has `state: absent`"), "remove it here");
        }
        Some(_) => {}
    }
}

/// The shortest way from `start` back to itself. Only the first service of a circle finds it, so it is reported once.
fn circle<'a>(
    spec: &'a Spec,
    start: &'a ServiceName,
    relations: [Relation; 2],
) -> Option<Vec<(Relation, &'a ServiceName)>> {
    let (mut reached, mut queue) = (BTreeMap::new(), VecDeque::from([start]));
    while let Some(name) = queue.pop_front() {
        for (relation, other) in spec.services.get(name).into_iter().flat_map(Service::relations) {
            if relations.contains(&relation) && other >= start && !reached.contains_key(other) {
                reached.insert(other, (relation, name));
                queue.push_back(other);
            }
        }
    }
    let (mut links, mut name) = (Vec::new(), start);
    while let Some((relation, previous)) = reached.remove(name) {
        links.insert(0, (relation, name));
        name = previous;
    }
    (!links.is_empty()).then_some(links)
}

/// A service with `with` does not choose its node.
fn check_follower(spec: &Spec, service: &Service, path: &SpecPath, findings: &mut Findings) {
    let Some((name, leader)) = service.with.as_ref().and_then(|it| spec.services.get_key_value(it)) else { return };
    let own = spec.eligible_nodes(service);
    if let Some(node) = spec.eligible_nodes(leader).into_iter().find(|node| !own.contains(node)) {
        let message = format!("service {name} may run on {node}, where this service cannot follow it");
        findings.error(
            path.at("with"),
            "dependency-conflict",
            message,
            "give both the same restricted failover domain",
        );
    }
    let has_own_gateway = service.gateway.is_some() && service.gateway != leader.gateway;
    for (key, is_set) in [("apartFrom", !service.apart_from.is_empty()), ("gateway", has_own_gateway)] {
        if is_set {
            let message = format!("`{key}` cannot move a service that runs with service {name}");
            findings.error(
                path.at(key),
                "dependency-conflict",
                message,
                format!("remove it, or move it to service {name}"),
            );
        }
    }
}

fn check_mount(spec: &Spec, service: &Service, name: &MountName, path: SpecPath, findings: &mut Findings) {
    let Some(mount) = spec.mounts.get(name) else {
        let names = spec.mounts.keys().map(MountName::as_str);
        let hint = findings.did_you_mean(name.as_str(), names, "add it to `mounts`, or remove it here");
        return findings.error(path, "unknown-mount", format!("there is no mount `{name}`"), hint);
    };
    let owner = spec.present_services().find(|(_, it)| it.mounts(&spec.mounts).any(|(own, _)| own == name));
    if mount.state == MountState::Absent {
        findings.error(path, "mount-is-absent", format!("mount {name} has `state: absent`"), "remove it here");
    } else if let Some((owner, _)) = owner {
        let message = format!("mount {name} belongs to service {owner} and moves with it");
        let hint = format!("remove it here; another service can use it with `with: {owner}` and `after: [{owner}]`");
        findings.error(path, "shared-mount", message, hint);
    } else if let Some(node) = spec.eligible_nodes(service).into_iter().find(|node| !mount.is_on(node)) {
        let message = format!("the service may run on {node}, which does not have mount {name}");
        let hint = "add the node to the mount's `nodes`, or give the service a restricted failover domain";
        findings.error(path, "dependency-conflict", message, hint);
    }
}

/// A node always reaches its own addresses, and a ping of a link-local address needs an interface.
fn can_be_gateway(spec: &Spec, address: IpAddr) -> bool {
    let mut resources = spec.present_services().flat_map(|(_, service)| &service.resources);
    let is_own = resources.any(|it| matches!(it, Resource::Ip(ip) if ip.address.address == address))
        || spec.nodes.keys().any(|node| spec.is_called(node, &address.to_string()));
    let is_link_local = matches!(address, IpAddr::V6(address) if address.is_unicast_link_local());
    !(is_own || is_link_local || address.is_loopback() || address.is_unspecified() || address.is_multicast())
}
