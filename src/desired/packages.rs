//! The packages that the nodes need for what the spec configures.

use std::collections::BTreeSet;

use super::{Filesystem, Resource, Spec, database_lookups, lockstep};
use crate::model::{NodeName, PackageName};
use crate::tools::helpers::{self, Helper};
use crate::tools::node::{Family, NodeFacts};
use crate::tools::postgresql::{self, ServerPrograms};
use crate::tools::{corosync, fence_agent_catalog, gluster};

/// The packages that GlusterFS may need, over all families of distributions.
pub(crate) const GLUSTER: &[&str] =
    &["attr", "e2fsprogs", "glusterfs-client", "glusterfs-fuse", gluster::PACKAGE, "xfsprogs"];

/// The programs that the lockstep daemon runs.
const LOCKSTEP: [Helper; 4] = [helpers::ATTR, helpers::IPROUTE, helpers::NFTABLES, helpers::PERL];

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
    packages.extend(postgresql_needed(spec, node, facts));
    for package in programs_needed(spec, node, facts) {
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

fn helpers_used(spec: &Spec) -> impl Iterator<Item = Helper> {
    // `ss` finds bricks that hang, and closes the connections to a fenced node.
    let of_gluster = needs_gluster(spec).then_some(helpers::IPROUTE);
    let resources = spec.present_services().flat_map(|(_, service)| &service.resources);
    let of_resources = resources.flat_map(|resource| resource.settings().helpers()).copied();
    let of_fencing =
        spec.fence_devices.values().filter_map(|device| fence_agent_catalog::helper(device.agent.as_str()));
    of_gluster.into_iter().chain(of_resources).chain(of_fencing)
}

fn listed(resource: &Resource) -> impl Iterator<Item = &str> {
    resource.settings().packages().iter().map(PackageName::as_str)
}

/// All packages that any node may need. Each node is asked for all of them in one query.
pub(crate) fn candidates(spec: &Spec) -> Vec<&str> {
    let of_services = spec.present_services().flat_map(|(_, service)| &service.resources).flat_map(listed);
    let all = GLUSTER.iter().copied().chain(pacemaker_candidates(spec)).chain(postgresql_candidates(spec));
    let of_lockstep = lockstep::volumes(spec).flat_map(|_| LOCKSTEP);
    let of_helpers: BTreeSet<&str> = helpers_used(spec).chain(of_lockstep).flat_map(Helper::candidates).collect();
    all.chain(of_helpers).chain(of_services).collect()
}

pub(crate) fn needs_gluster(spec: &Spec) -> bool {
    !spec.volumes.is_empty() || !spec.mounts.is_empty()
}

/// The storage packages that `node` needs: GlusterFS, `attr`, and the mkfs programs for its bricks.
fn gluster_needed(spec: &Spec, node: &NodeName, family: Family) -> Vec<&'static str> {
    let client = match family {
        Family::Debian => "glusterfs-client",
        Family::RedHat => "glusterfs-fuse",
        Family::Other => return Vec::new(),
    };
    let bricks = spec.volumes.values().flat_map(|volume| &volume.bricks).filter(|brick| brick.node == *node);
    let made: BTreeSet<&str> = bricks.filter_map(|brick| brick.filesystem).map(Filesystem::package).collect();
    ["attr", client, gluster::PACKAGE].into_iter().chain(made).collect()
}

/// The packages that `node` needs for Corosync, Pacemaker and the fence agents.
fn pacemaker_needed(spec: &Spec, node: &NodeFacts) -> Vec<&'static str> {
    if node.family == Family::Other {
        return Vec::new();
    }
    let debian = (node.family == Family::Debian).then_some("pacemaker-cli-utils");
    let agents = spec
        .fence_devices
        .values()
        .map(|device| fence_agent_catalog::package(device.agent.as_str(), node.family, &node.os));
    pacemaker_common(spec)
        .chain(debian.filter(|_| spec.has_manager()))
        .chain(agents)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect()
}

/// All packages that Corosync, Pacemaker and the fence agents may need, in any distribution and release.
pub(crate) fn pacemaker_candidates(spec: &Spec) -> Vec<&'static str> {
    let debian = spec.has_manager().then_some("pacemaker-cli-utils");
    let agents = spec.fence_devices.values().flat_map(|device| fence_agent_catalog::packages(device.agent.as_str()));
    pacemaker_common(spec).chain(debian).chain(agents).collect::<BTreeSet<_>>().into_iter().collect()
}

fn pacemaker_common(spec: &Spec) -> impl Iterator<Item = &'static str> {
    let manager = if spec.has_manager() { &["corosync", "pacemaker", "resource-agents"][..] } else { &[] };
    manager.iter().copied().chain(spec.quorum_device.as_ref().map(|_| corosync::QDEVICE))
}

/// The PostgreSQL packages for the databases that may run on the node. Skips servers whose version is unknown.
fn postgresql_needed(spec: &Spec, name: &NodeName, node: &NodeFacts) -> Vec<&'static str> {
    let here = database_lookups::all(spec).filter(|(_, service, _)| spec.eligible_nodes(service).contains(&name));
    here.filter_map(|(.., database)| Some(ServerPrograms::of(node, database.version)?.package)).collect()
}

/// The packages of all database servers, and those whose version must be the same on every node.
fn postgresql_candidates(spec: &Spec) -> Vec<&'static str> {
    let mut all: Vec<&str> =
        database_lookups::all(spec).flat_map(|(.., database)| postgresql::packages(database.version)).collect();
    if !all.is_empty() {
        all.extend(postgresql::ORDERING_PACKAGES);
    }
    all.sort_unstable();
    all.dedup();
    all
}
