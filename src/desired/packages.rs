//! The packages that the nodes need for what the spec configures.

use std::collections::BTreeSet;

use super::database::DatabaseFiles;
use super::roles::SpecRoles;
use super::{Filesystem, Resource, Service, Spec, lockstep};
use crate::model::{NodeName, PackageName};
use crate::tools::fencing::{catalog, self_fencing};
use crate::tools::node::helpers::{self, Helper};
use crate::tools::node::{Family, NodeFacts};
use crate::tools::{corosync, gluster};

/// The packages that GlusterFS may need, over all families of distributions.
pub(crate) const GLUSTER: &[&str] =
    &["attr", "e2fsprogs", "glusterfs-client", "glusterfs-fuse", gluster::PACKAGE, "xfsprogs"];

/// If it is installed, it restarts services after unattended upgrades.
pub(crate) const NEEDRESTART: &str = "needrestart";
const RESOURCE_AGENTS: &str = "resource-agents";
/// Ubuntu has `IPaddr2` in the first package, and `Filesystem`, `pgsql` and `ethmonitor` in the second.
const UBUNTU_RESOURCE_AGENTS: [&str; 2] = ["resource-agents-base", "resource-agents-extra"];

/// The programs that the lockstep daemon runs. Python comes with GlusterFS.
const LOCKSTEP: [Helper; 3] = [helpers::ATTR, helpers::IPROUTE, helpers::NFTABLES];

/// The packages that a node with a brick of a lockstep volume needs.
pub(crate) fn of_lockstep(facts: &NodeFacts) -> impl Iterator<Item = &'static str> {
    LOCKSTEP.into_iter().filter_map(|helper| helper.package(facts))
}

/// All packages that `node` needs.
pub(crate) fn needed<'a>(spec: &'a Spec, node: &NodeName, facts: &NodeFacts) -> Vec<&'a str> {
    let mut packages: Vec<&str> = pacemaker_needed(spec, facts);
    if needs_gluster(spec) {
        packages.extend(gluster_needed(spec, node, facts.family));
    }
    let here = spec.present_services().filter(|(_, service)| spec.eligible_nodes(service).contains(&node));
    packages.extend(here.flat_map(|(_, service)| servers(service, facts)));
    let of_features = SpecRoles::get().packages.iter().flat_map(|feature| feature.packages(spec, node, facts));
    for package in programs_needed(spec, node, facts).into_iter().chain(of_features.map(|it| it as &str)) {
        if !packages.contains(&package) {
            packages.push(package);
        }
    }
    packages
}

/// The packages of the programs that agents and scripts run on `node`, and those that the resources of services list if
/// `node` may run them.
pub(crate) fn programs_needed<'a>(spec: &'a Spec, node: &NodeName, facts: &NodeFacts) -> Vec<&'a str> {
    let is_supported = facts.family != Family::Other;
    let here =
        spec.present_services().filter(|(_, service)| is_supported && spec.eligible_nodes(service).contains(&node));
    let mut of_helpers: BTreeSet<&str> = helpers_used(spec).filter_map(|helper| helper.package(facts)).collect();
    if lockstep::volumes_on(spec, node).next().is_some() {
        of_helpers.extend(of_lockstep(facts));
    }
    of_helpers.into_iter().chain(here.flat_map(|(_, service)| &service.resources).flat_map(listed)).collect()
}

/// The packages without which `service` cannot start on a node.
pub(crate) fn of_service<'a>(spec: &'a Spec, service: &'a Service, facts: &NodeFacts) -> impl Iterator<Item = &'a str> {
    let helpers = service.resources.iter().flat_map(|resource| resource.settings().helpers());
    let mut all: BTreeSet<&str> = helpers.filter_map(|helper| helper.package(facts)).collect();
    all.extend(resource_agents(facts).iter().copied().chain(servers(service, facts)));
    all.extend(service.resources.iter().flat_map(listed));
    all.extend(service.volumes(spec).filter_map(|_| gluster_client(facts.family)));
    let is_supported = facts.family != Family::Other;
    all.into_iter().filter(move |_| is_supported)
}

fn gluster_client(family: Family) -> Option<&'static str> {
    match family {
        Family::Debian => Some("glusterfs-client"),
        Family::RedHat => Some("glusterfs-fuse"),
        Family::Other => None,
    }
}

fn helpers_used(spec: &Spec) -> impl Iterator<Item = Helper> {
    // `ss` finds bricks that hang, and closes the connections to a fenced node.
    let of_gluster = needs_gluster(spec).then_some(helpers::IPROUTE);
    let resources = spec.present_services().flat_map(|(_, service)| &service.resources);
    let of_resources = resources.flat_map(|resource| resource.settings().helpers()).copied();
    let of_fencing = spec.fence_devices.values().flat_map(|device| catalog::helpers(device.agent.as_str()));
    of_gluster.into_iter().chain(of_resources).chain(of_fencing)
}

fn servers<'a>(service: &'a Service, facts: &NodeFacts) -> Vec<&'a str> {
    let of_databases = service.resources.iter().filter_map(|it| it.as_database::<dyn DatabaseFiles>()?.package(facts));
    of_databases.chain(samba_helpers(service).filter_map(|helper| helper.package(facts))).collect()
}

/// Unlike the helpers of agents, only the nodes that may run the service need these.
fn samba_helpers(service: &Service) -> impl Iterator<Item = Helper> {
    let servers = service.resources.iter().filter(|it| matches!(it, Resource::Samba(_)));
    servers.flat_map(|_| [helpers::SAMBA_MODULES, helpers::SMBCLIENT, helpers::CHATTR])
}

fn listed(resource: &Resource) -> impl Iterator<Item = &str> {
    resource.settings().packages().iter().map(PackageName::as_str)
}

/// The `packages` of all resources.
pub(crate) fn listed_in(spec: &Spec) -> impl Iterator<Item = &str> {
    spec.present_services().flat_map(|(_, service)| &service.resources).flat_map(listed)
}

/// All packages that any node may need. Each node is asked for all of them in one query.
pub(crate) fn candidates(spec: &Spec) -> Vec<&str> {
    let of_features = SpecRoles::get().packages.iter().flat_map(|feature| feature.package_candidates(spec));
    let of_databases: BTreeSet<&str> =
        spec.databases::<dyn DatabaseFiles>().flat_map(|(_, it)| it.package_candidates()).collect();
    let all = GLUSTER.iter().copied().chain(pacemaker_candidates(spec)).chain(of_databases).chain(of_features);
    let of_lockstep = lockstep::volumes(spec).flat_map(|_| LOCKSTEP);
    let of_samba = spec.present_services().flat_map(|(_, service)| samba_helpers(service));
    let of_helpers: BTreeSet<&str> =
        helpers_used(spec).chain(of_lockstep).chain(of_samba).flat_map(Helper::candidates).collect();
    all.chain(of_helpers).chain(listed_in(spec)).chain([NEEDRESTART]).collect()
}

pub(crate) fn needs_gluster(spec: &Spec) -> bool {
    !spec.volumes.is_empty() || !spec.mounts.is_empty()
}

/// The storage packages that `node` needs: GlusterFS, `attr`, and the mkfs programs for its bricks.
fn gluster_needed(spec: &Spec, node: &NodeName, family: Family) -> Vec<&'static str> {
    let Some(client) = gluster_client(family) else { return Vec::new() };
    let bricks = spec.volumes.values().flat_map(super::Volume::all_bricks).filter(|brick| brick.node == *node);
    let made: BTreeSet<&str> = bricks.filter_map(|brick| brick.filesystem).map(Filesystem::package).collect();
    ["attr", client, gluster::PACKAGE].into_iter().chain(made).collect()
}

/// The packages that `node` needs for Corosync, Pacemaker and the fence agents.
fn pacemaker_needed(spec: &Spec, node: &NodeFacts) -> Vec<&'static str> {
    if node.family == Family::Other {
        return Vec::new();
    }
    let debian = (node.family == Family::Debian).then_some("pacemaker-cli-utils");
    let agents = spec.fence_devices.values().map(|device| match device.program {
        Some(_) => catalog::library(node.family, &node.os),
        None => catalog::package(device.agent.as_str(), node.family, &node.os),
    });
    pacemaker_common(spec)
        .chain(debian.into_iter().chain(resource_agents(node).iter().copied()).filter(|_| spec.has_manager()))
        .chain(agents)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect()
}

/// All packages that Corosync, Pacemaker and the fence agents may need, in any distribution and release.
pub(crate) fn pacemaker_candidates(spec: &Spec) -> Vec<&'static str> {
    let by_distribution = ["pacemaker-cli-utils", RESOURCE_AGENTS].into_iter().chain(UBUNTU_RESOURCE_AGENTS);
    let debian = by_distribution.filter(|_| spec.has_manager());
    let agents = spec.fence_devices.values().flat_map(|device| catalog::packages(device.agent.as_str()));
    pacemaker_common(spec).chain(debian).chain(agents).collect::<BTreeSet<_>>().into_iter().collect()
}

fn resource_agents(node: &NodeFacts) -> &'static [&'static str] {
    if node.os.starts_with("ubuntu ") { &UBUNTU_RESOURCE_AGENTS } else { &[RESOURCE_AGENTS] }
}

fn pacemaker_common(spec: &Spec) -> impl Iterator<Item = &'static str> {
    let manager = if spec.has_manager() { &["corosync", "pacemaker"][..] } else { &[] };
    let daemons =
        [spec.quorum_device.as_ref().map(|_| corosync::QDEVICE), spec.watchdog.as_ref().map(|_| self_fencing::PACKAGE)];
    manager.iter().copied().chain(daemons.into_iter().flatten())
}
