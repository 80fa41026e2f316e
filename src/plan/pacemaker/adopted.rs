//! Limits the changes to adopted services and fence devices, which existed before bricklayer managed them.
//!
//! bricklayer derives many settings for the objects that it creates. An adopted object keeps its own: only settings
//! that the spec can express are compared with the spec, and only they can change.

use std::collections::{BTreeMap, BTreeSet};

use super::context::RunningCluster;
use crate::desired::ipv6::{PREFERRED_LIFETIME, mount_option};
use crate::desired::resources::mount::lockstep_agent;
use crate::desired::{
    FenceDevice, Ip, MountResource, Recovery, Resource, Spec, agent_secrets, fence_ids, pacemaker_ids, subjects,
};
use crate::model::{
    DesiredGroup, FenceDeviceName, Fencer, NodeName, PacemakerConfig, Primitive, Step, Subject, SubjectKind, Verb,
};
use crate::observed::agent_secrets::is_in_cib;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::safety::Rule;
use crate::tools::mount::{BACKUP_SERVERS, client_options};
use crate::tools::pacemaker::{self, Cib, DATABASE, location_id};
use crate::tools::xml::Element;

/// Cluster properties that bricklayer normally computes, but leaves alone in a cluster with adopted resources.
const DERIVED_PROPERTIES: [&str; 2] = ["dc-deadtime", "priority-fencing-delay"];

/// Strips bricklayer's derived settings from adopted (pre-existing) objects in `config`, so that they keep their own.
pub(super) fn reduce(spec: &Spec, pacemaker: &PacemakerState, config: &mut PacemakerConfig) {
    let cib = &pacemaker.cib;
    for group in &mut config.services {
        group.adopted = cib.is_adopted(group.id.as_str());
        if group.adopted {
            reduce_group(spec, cib, group);
        }
    }
    for device in &mut config.fencers {
        device.adopted = cib.is_adopted(&device.id);
        if device.adopted {
            reduce_device(spec, cib, device);
        }
    }
    config.levels.retain(|node, levels| !has_levels(cib, node, levels));
    let is_adopted = config.services.iter().any(|group| group.adopted);
    if is_adopted || config.fencers.iter().any(|device| device.adopted) {
        config.properties.retain(|name, _| !DERIVED_PROPERTIES.contains(name));
        let fences = |value: &str| pacemaker::boolean(value) == Some(true);
        let now = cib.property("stonith-enabled").is_none_or(fences);
        // An administrator may have turned fencing on since the import. It is never turned off here.
        config.properties.retain(|name, value| *name != "stonith-enabled" || (fences(value) && !now));
    }
}

fn reduce_group(spec: &Spec, cib: &Cib, group: &mut DesiredGroup) {
    let service = &spec.services[&group.id];
    let domain = spec.domain_of(service).filter(|domain| domain.ordered);
    let stickiness = domain.and_then(|domain| {
        let nodes = domain.nodes.keys().map(NodeName::as_str);
        pacemaker::needed_stickiness(&cib.configuration, group, nodes, domain.failback)
    });
    // Without restarts, there is nothing to count.
    let threshold = group.meta.remove("migration-threshold").unwrap_or_default();
    let threshold = (service.recovery != Recovery::Disable).then_some(threshold);
    let window = group.meta.remove("failure-timeout").filter(|_| service.restart_window.is_some());
    let database = group.meta.remove(DATABASE);
    group.meta = threshold.map(|threshold| ("migration-threshold", threshold)).into_iter().collect();
    group.meta.extend(database.map(|identifier| (DATABASE, identifier)));
    group.meta.extend(window.map(|window| ("failure-timeout", window)));
    group.meta.extend(stickiness.map(|stickiness| ("resource-stickiness", stickiness.to_string())));
    for (member, resource) in group.members.iter_mut().zip(&service.resources) {
        match resource {
            Resource::Mount(mount) => reduce_mount(spec, cib, mount, member),
            Resource::Ip(ip) => reduce_address(cib, ip, member),
            _ => {}
        }
    }
}

/// Ignores another spelling of an adopted address, and the parameter that bricklayer would derive for it.
fn reduce_address(cib: &Cib, ip: &Ip, member: &mut Primitive) {
    if cib.parameter(&member.id, "ip").is_some_and(|now| now.parse() == Ok(ip.address.address)) {
        member.parameters.retain(|name, _| name != "ip" && name != PREFERRED_LIFETIME);
    }
}

/// Ignores harmless differences of an adopted mount: another server of its volume, or another order of its options. With
/// lockstep, another server is not harmless.
fn reduce_mount(spec: &Spec, cib: &Cib, resource: &MountResource, member: &mut Primitive) {
    let Some(mount) = spec.mounts.get(&resource.name) else { return };
    if member.agent == lockstep_agent() || mount.uses_image() {
        return;
    }
    let now = |name: &str| cib.parameter(&member.id, name).unwrap_or_default();
    let volume = now("device").rsplit_once(':').map(|(_, volume)| volume.trim_matches('/'));
    let has_volume = volume == Some(mount.volume.as_str());
    let mut options = client_options(now("options"));
    let names_servers = |option: &String| option.starts_with(BACKUP_SERVERS);
    if !mount.options.iter().any(names_servers) {
        options.retain(|option| !names_servers(option));
    }
    if let Some(family) = mount_option(&spec.nodes).filter(|family| !mount.options.contains(family)) {
        options.remove(&family);
    }
    let has_options = options == client_options(&mount.options.join(","));
    if has_volume {
        member.parameters.remove("device");
    }
    if has_options {
        member.parameters.remove("options");
    }
}

fn reduce_device(spec: &Spec, cib: &Cib, device: &mut Fencer) {
    let has_resource = |(name, desired): &(&FenceDeviceName, &FenceDevice)| {
        fence_ids::resource_ids(name, desired).contains(&device.id)
    };
    let Some((name, desired)) = spec.fence_devices.iter().find(has_resource) else { return };
    let secrets = agent_secrets::of_device(name, desired);
    let in_files = secrets.iter().filter(|secret| secret.resource == device.id && !is_in_cib(cib, secret));
    let file_options: BTreeSet<String> =
        in_files.map(|secret| agent_secrets::fence_option(name, secret.option).0).collect();
    let is_in_spec = |option: &str| {
        desired.options.contains_key(option)
            || file_options.contains(option)
            || desired.per_node.values().any(|options| options.contains_key(option))
    };
    let current = pacemaker::plugs(&cib.parameters(&device.id));
    device.parameters.retain(|option, value| match option.as_str() {
        "pcmk_host_map" | "pcmk_host_list" => {
            let plugs = with_plugs_of_foreign_nodes(spec, pacemaker::parse_plugs(value), &current);
            *value = pacemaker::host_map(&plugs);
            // A device without a list knows the nodes by their names.
            plugs != current
                && !(current.is_empty()
                    && plugs.iter().all(|(node, plug)| node == plug)
                    && plugs.len() == spec.nodes.len())
        }
        option => is_in_spec(option),
    });
    device.meta.clear();
    device.operations.clear();
}

/// A fence device's node-to-plug map from the spec, plus its current entries for other nodes, such as remote nodes.
fn with_plugs_of_foreign_nodes(
    spec: &Spec,
    mut plugs: BTreeMap<String, String>,
    current: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let is_foreign = |node: &str| !spec.nodes.keys().any(|name| name.as_str() == node);
    let foreign = current.iter().filter(|(node, _)| is_foreign(node));
    plugs.extend(foreign.map(|(node, plug)| (node.clone(), plug.clone())));
    plugs
}

/// Whether the fence levels of a node exist already, although bricklayer did not create them.
fn has_levels(cib: &Cib, node: &NodeName, levels: &[Vec<String>]) -> bool {
    let all = cib.configuration.child("fencing-topology").into_iter().flat_map(|all| all.each("fencing-level"));
    let owned = cib.owned();
    let mut own: Vec<&Element> = all.filter(|level| level.get("target") == Some(node.as_str())).collect();
    own.sort_by_key(|level| level.get("index").and_then(|index| index.parse::<u32>().ok()));
    let is_foreign = own.iter().all(|level| !owned.contains(level.id()));
    let now = own.iter().map(|level| level.get("devices").unwrap_or_default().split(',').collect::<Vec<_>>());
    is_foreign && now.eq(levels.iter().map(|level| level.iter().map(String::as_str).collect::<Vec<_>>()))
}

/// For an adopted (pre-existing) service, limits a user's request, such as a relocation, to the settings it needs.
pub(crate) fn reduce_request(pacemaker: &PacemakerState, group: &mut DesiredGroup) {
    let cib = &pacemaker.cib;
    group.adopted = cib.is_adopted(group.id.as_str());
    if !group.adopted {
        return;
    }
    let owned = cib.owned();
    let id = group.id.clone();
    group.node_scores.retain(|node, _| owned.contains(location_id(id.as_str(), node).as_str()));
}

/// Blocks all changes of the CIB if adopting an object would remove a part of it.
pub(super) fn conflict(cluster: &RunningCluster<'_>) -> Option<Step> {
    let spec = cluster.cx.spec;
    let cib = &cluster.pacemaker.cib;
    let owned = cib.owned();
    let services = spec.present_services().find_map(|(name, service)| {
        let live = cib.top_level(name.as_str()).filter(|_| !owned.contains(name.as_str()))?;
        let because = lost_by_service(live, &pacemaker_ids::members(name, service))?;
        Some((subjects::service(name), because))
    });
    let device_ids = spec.fence_devices.iter().flat_map(|(name, device)| fence_ids::resource_ids(name, device));
    let devices = || {
        let mut taken = device_ids.filter_map(|id| cib.top_level(&id)).filter(|live| !pacemaker::is_fence_device(live));
        taken.next().map(|live| {
            (Subject::new(SubjectKind::FenceDevice, live.id()), "its id belongs to another resource".to_owned())
        })
    };
    let (subject, because) = services.or_else(devices)?;
    let because = format!("{subject} exists in Pacemaker already, and {because}");
    let hint = "`bricklayer import --live` writes a spec that has everything";
    Some(Rule::PartialAdoption.block(because, hint)?.step(&subjects::cib(spec), Verb::Configure, "configure Pacemaker"))
}

/// Describes what adoption would remove from the existing Pacemaker resource with the name of the service.
fn lost_by_service(live: &Element, members: &[String]) -> Option<String> {
    if live.name != "group" {
        return Some(format!("it is a {}, not a group", live.name));
    }
    let lost = live.each("primitive").find(|member| !members.iter().any(|id| id == member.id()))?;
    Some(format!("the spec lacks its resource {}", lost.id()))
}
