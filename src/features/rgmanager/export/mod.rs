//! Converts a spec to the `cluster.conf` of rgmanager, for clusters that run RHEL 6.
//!
//! The structure follows `cluster.rng`, the schema that `ccs_config_validate` uses.

mod elements;
mod fencing;
mod previous;
mod resources;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::desired::{ClusterState, FailoverDomain, Hosts, Recovery, Service, ServiceState, Spec, Start};
use crate::model::{Findings, NodeName, SecretError, SecretRef, ServiceName, SpecPath};
use crate::tools::xml::Element;
use previous::PreviousNames;

/// The generated `cluster.conf`, with a warning for each setting that rgmanager does not support.
pub struct RenderedClusterConf {
    pub text: String,
    /// A warning for everything that rgmanager cannot express.
    pub findings: Findings,
}

/// A callback that resolves a secret reference to its value.
pub type ReadSecret<'a> = &'a dyn Fn(&SecretRef) -> Result<String, SecretError>;

/// Renders `spec` as an rgmanager `cluster.conf`, with `version` as its `config_version`. Nodes and
/// resources keep the ids that they have in the `previous` file.
///
/// # Errors
/// If a secret cannot be read.
pub fn cluster_conf(
    spec: &Spec,
    version: u64,
    previous: Option<&Element>,
    read_secret: ReadSecret<'_>,
) -> Result<RenderedClusterConf, SecretError> {
    let mut findings = Findings::default();
    let empty = Element::new("cluster");
    let previous = previous.unwrap_or(&empty);
    let names = node_names(spec, &mut findings);
    let two_nodes = spec.nodes.len() == 2;
    let cman = Element::new("cman").with("expected_votes", if two_nodes { 1 } else { spec.nodes.len() }.to_string());
    let cluster = Element::new("cluster")
        .with("name", spec.cluster.as_str())
        .with("config_version", version.to_string())
        .with_children([
            if two_nodes { cman.with("two_node", "1") } else { cman },
            Element::new("totem").with("token", spec.token().milliseconds().to_string()),
            Element::new("clusternodes").with_children(cluster_nodes(spec, &names, previous, &mut findings)),
            Element::new("fencedevices").with_children(fencing::devices(spec, read_secret, &mut findings)?),
            resource_manager(spec, &names, previous, &mut findings),
        ]);
    report_missing_sections(spec, &mut findings);
    report_missing_objects(spec, &mut findings);
    Ok(RenderedClusterConf { text: format!("<?xml version=\"1.0\"?>\n{cluster}"), findings })
}

/// The name of each node in `cluster.conf`. It must be the address of the node in the network of the cluster.
type ConfNodeNames<'a> = BTreeMap<&'a NodeName, &'a str>;

fn node_names<'a>(spec: &'a Spec, findings: &mut Findings) -> ConfNodeNames<'a> {
    let names: ConfNodeNames<'_> = spec.nodes.keys().map(|node| (node, spec.cluster_address_of(node))).collect();
    for (node, name) in names.iter().filter(|(node, name)| node.as_str() != **name) {
        let message = format!("{node} is called {name} in cluster.conf, because cman finds a node by its name");
        findings.warn(SpecPath::of(["nodes", node.as_str()]), "renamed-node", message, "");
    }
    names
}

fn cluster_nodes(spec: &Spec, names: &ConfNodeNames<'_>, previous: &Element, findings: &mut Findings) -> Vec<Element> {
    let has_second_link = names.iter().all(|(node, name)| spec.storage_of(node) != *name);
    previous::node_ids(spec, previous)
        .map(|(node, id)| {
            let mut element =
                Element::new("clusternode").with("name", names[node]).with("nodeid", id.to_string()).with("votes", "1");
            if has_second_link {
                element.children.push(Element::new("altname").with("name", spec.storage_of(node)));
            }
            element.children.extend(fencing::methods(spec, node, findings));
            element
        })
        .collect()
}

fn resource_manager(spec: &Spec, names: &ConfNodeNames<'_>, previous: &Element, findings: &mut Findings) -> Element {
    let domains = spec.failover_domains.iter().map(|(name, domain)| failover_domain(name.as_str(), domain, names));
    let mut previous = PreviousNames::of(spec, previous);
    let services = spec.present_services().map(|(name, service)| {
        let element = cluster_service(spec, name, service, findings);
        element.with_children(resources::tree(spec, (name, service), &mut previous, findings))
    });
    let mut services: Vec<Element> = services.collect();
    Element::new("rm")
        .with_children([
            Element::new("failoverdomains").with_children(domains),
            Element::new("resources").with_children(resources::share_scripts(&mut services)),
        ])
        .with_children(services)
}

fn failover_domain(name: &str, domain: &FailoverDomain, names: &ConfNodeNames<'_>) -> Element {
    let FailoverDomain { ordered, restricted, failback, nodes } = domain;
    let flag = |flag: bool| if flag { "1" } else { "0" };
    let members = nodes.iter().map(|(node, priority)| {
        let name = names.get(node).copied().unwrap_or(node.as_str());
        Element::new("failoverdomainnode").with("name", name).with("priority", priority.to_string())
    });
    Element::new("failoverdomain")
        .with("name", name)
        .with("ordered", flag(*ordered))
        .with("restricted", flag(*restricted))
        .with("nofailback", flag(!failback))
        .with_children(members)
}

fn cluster_service(spec: &Spec, name: &ServiceName, service: &Service, findings: &mut Findings) -> Element {
    let path = SpecPath::of(["services", name.as_str()]);
    let is_stopped = service.state == Some(ServiceState::Stopped);
    let recovery = match service.recovery {
        Recovery::Restart => "restart",
        Recovery::Relocate => "relocate",
        Recovery::Disable => "disable",
    };
    let mut element = Element::new("service")
        .with("name", name.as_str())
        .with("autostart", if service.autostart && !is_stopped { "1" } else { "0" })
        .with("recovery", recovery);
    if let Some(domain) = &service.failover_domain {
        element = element.with("domain", domain.as_str());
    }
    if let Some(restarts) = service.max_restarts {
        element = element.with("max_restarts", restarts.to_string());
    }
    match service.restart_window {
        Some(window) if service.max_restarts.is_some() => {
            element = element.with("restart_expire_time", window.duration().as_secs().max(1).to_string());
        }
        Some(_) => {
            let message = "rgmanager counts failures only together with `maxRestarts`";
            findings.warn(path.at("restartWindow"), "not-in-rgmanager", message, "");
        }
        None => {}
    }
    let mut keys: Vec<&str> = service.relations().map(|(relation, _)| relation.key()).collect();
    keys.dedup();
    keys.extend(
        service.needs_mounts.first().map(|_| "needsMounts").into_iter().chain(service.gateway.map(|_| "gateway")),
    );
    for key in keys {
        findings.warn(path.at(key), "not-in-rgmanager", format!("cluster.conf lacks `{key}` of this service"), "");
    }
    if service.redundant_volumes(spec).next().is_some() {
        let message = "rgmanager does not check whether a replica is up to date before it starts the service";
        findings.warn(path.at("healGate"), "not-in-rgmanager", message, "");
    }
    element
}

/// Reports the sections of the spec that `cluster.conf` does not have.
fn report_missing_sections(spec: &Spec, findings: &mut Findings) {
    let mut missing = |key: &str, is_used: bool, message: &str| {
        if is_used {
            findings.warn(SpecPath::of([key]), "not-in-rgmanager", message, "");
        }
    };
    missing("cluster", spec.cluster.as_str().len() > 15, "cman accepts a name of at most 15 characters");
    missing("volumes", !spec.volumes.is_empty(), "cluster.conf has no volumes; create them with `gluster`");
    let in_services = spec.present_services().flat_map(|(_, service)| service.mounts(&spec.mounts)).count();
    missing("mounts", in_services < spec.mounts.len(), "mounts that no service uses belong in /etc/fstab");
    missing("quorumDevice", spec.quorum_device.is_some(), "cman supports only a quorum disk, not a host with a vote");
    missing("watchdog", spec.watchdog.is_some(), "cman does not fence with a watchdog");
    missing("hosts", spec.hosts == Hosts::Managed, "cluster.conf does not set /etc/hosts");
    let starts_after_heal = spec.corosync.as_ref().is_some_and(|corosync| corosync.start == Start::AfterHeal);
    missing("corosync", starts_after_heal, "cman starts at boot, and does not wait until the bricks are healed");
    let message = "rgmanager always waits until a lost node was fenced; confirm that with `fence_ack_manual`";
    missing("fencing", spec.fencing.is_some(), message);
    missing("tls", spec.tls.is_some() && spec.has_tls(), "cluster.conf has no certificates, and does not turn on TLS");
    missing(
        "poolOptions",
        !spec.pool_options.is_empty(),
        "cluster.conf has no options of GlusterFS; set them with `gluster`",
    );
    missing("accounts", !spec.accounts.is_empty(), "cluster.conf has no users or groups");
    missing("state", spec.state == ClusterState::Absent, "cluster.conf cannot remove a cluster");
}

/// Reports the backups, and the keys of a volume that creating it with `gluster` does not replace.
fn report_missing_objects(spec: &Spec, findings: &mut Findings) {
    for name in spec.notify.keys() {
        findings.warn(SpecPath::of(["notify"]).at(name), "not-in-rgmanager", "rgmanager sends no notifications", "");
    }
    for name in spec.backups.keys() {
        findings.warn(SpecPath::of(["backups"]).at(name), "not-in-rgmanager", "rgmanager makes no backups", "");
    }
    for (name, volume) in spec.present_volumes() {
        let keys = [
            ("clients", volume.clients.is_some(), "cluster.conf does not restrict the clients of a volume"),
            ("quota", !volume.quota.is_empty(), "cluster.conf has no quota"),
            ("lockstep", volume.lockstep == Some(true), "lockstep needs Pacemaker"),
            (
                "verify",
                volume.verify.is_some() && volume.verify_schedule().is_some(),
                "rgmanager does not compare replicas",
            ),
        ];
        for (key, _, message) in keys.into_iter().filter(|(_, is_used, _)| *is_used) {
            findings.warn(SpecPath::of(["volumes", name.as_str(), key]), "not-in-rgmanager", message, "");
        }
    }
}
