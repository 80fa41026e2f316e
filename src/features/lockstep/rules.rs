//! Checks that a volume in lockstep meets the assumptions of the protocol: two replicas, one writer, fencing,
//! and no other healer.

use std::collections::BTreeSet;

use super::program::OPTIONS;
use crate::desired::fence_choices;
use crate::desired::{HealGate, Mount, MountState, Profile, Resource, Spec, Volume, lockstep};
use crate::model::{Findings, MountName, NodeName, ServiceName, SpecPath, VolumeName};
use crate::tools::gluster_options;
use crate::tools::gluster_options::special::MULTIPLEX;

/// Further options that must keep their value, each with the effect of another value.
const FIXED_OPTIONS: [(&str, &str, &str); 7] = [
    ("cluster.server-quorum-type", "none", "server quorum stops the brick of a node that continues alone"),
    ("cluster.data-self-heal", "off", CLIENTS_HEAL),
    ("cluster.metadata-self-heal", "off", CLIENTS_HEAL),
    ("cluster.entry-self-heal", "off", CLIENTS_HEAL),
    ("cluster.ensure-durability", "on", "a power loss could lose writes that were acknowledged"),
    ("cluster.favorite-child-policy", "none", "a heal could overwrite the current replica"),
    (MULTIPLEX, "off", OWN_PROCESS),
];
const OWN_PROCESS: &str = "the daemon needs a process and a port for each brick";
const CLIENTS_HEAL: &str = "a client could heal from the outdated replica";

/// The prefixes of mount options that let a client use another configuration than the one that the daemon controls.
const MOUNT_OPTIONS: [&str; 3] = ["backup-volfile-server", "backupvolfile-server", "xlator-option"];

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, volume) in lockstep::volumes(spec) {
        check_volume(spec, name, volume, findings);
    }
}

/// The first assumption of the protocol that the volume does not meet.
pub(crate) fn unmet_requirement(spec: &Spec, name: &VolumeName, volume: &Volume) -> Option<String> {
    let mut findings = Findings::default();
    check_volume(spec, name, volume, &mut findings);
    findings.0.into_iter().next().map(|finding| finding.message)
}

fn check_volume(spec: &Spec, name: &VolumeName, volume: &Volume, findings: &mut Findings) {
    let path = SpecPath::of(["volumes"]).at(name);
    check_bricks(volume, &path, findings);
    check_users(spec, name, volume, findings);
    check_fencing(spec, &path.at("lockstep"), findings);
    check_options(volume, &path, findings);
    if gluster_options::is_on(&spec.pool_options, MULTIPLEX) {
        let message = format!("lockstep of volume {name} requires `{MULTIPLEX}: off`: {OWN_PROCESS}");
        findings.error(SpecPath::of(["poolOptions", MULTIPLEX]), "lockstep-option", message, "remove the option");
    }
}

fn check_bricks(volume: &Volume, path: &SpecPath, findings: &mut Findings) {
    if volume.replica != Some(2) {
        let hint =
            "write `replica: 2`, or remove `lockstep`: three replicas and dispersed volumes have their own quorum";
        return findings.error(path.at("lockstep"), "lockstep-shape", "lockstep requires two replicas", hint);
    }
    let pair: Vec<&str> = lockstep::nodes(volume).map(NodeName::as_str).collect();
    // `set-on-one-node` reports the same bricks, but an exception can turn that error into a warning.
    let is_misplaced = |index: &usize| {
        let node = &volume.bricks[*index].node;
        !pair.contains(&node.as_str()) || (index % 2 == 1 && volume.bricks[index - 1].node == *node)
    };
    if let Some(index) = (0..volume.bricks.len()).find(is_misplaced) {
        let message = "lockstep requires the same two nodes for every replica set, with one brick on each";
        let hint = format!("put one brick of each set on {} and the other on one second node", pair[0]);
        findings.error(path.at("bricks").at(index), "lockstep-shape", message, hint);
    }
}

fn check_fencing(spec: &Spec, path: &SpecPath, findings: &mut Findings) {
    if (!spec.has_fencing() || spec.fencing.is_some()) && !fence_choices::is_open(spec) {
        let message = "lockstep requires fencing: a node continues alone only after a lost peer is switched off";
        let hint = format!("{}; or remove `lockstep`", fence_choices::REQUIRED);
        findings.error(path.clone(), "lockstep-fencing", message, hint);
    }
}

fn check_options(volume: &Volume, path: &SpecPath, findings: &mut Findings) {
    let derived = OPTIONS.map(|(option, value)| (option, value, "the protocol depends on that value"));
    let configured = volume.configured_options();
    for (option, value, effect) in derived.into_iter().chain(FIXED_OPTIONS) {
        let Some(other) = configured.get(option).filter(|other| !is_same(option, other, value)) else { continue };
        let message = format!("lockstep requires `{option}: {value}`, not `{other}`: {effect}");
        if volume.options.contains_key(option) && volume.profile != Some(Profile::Virt) {
            findings.error(path.at("options").at(option), "lockstep-option", message, "remove the option");
        } else {
            let at =
                if volume.options.contains_key(option) { path.at("options").at(option) } else { path.at("profile") };
            findings.error(at, "lockstep-option", message, format!("write `{option}: {value}` in `options`"));
        }
    }
}

/// Some of these options are not booleans for glusterd, but accept the same words.
fn is_same(option: &str, configured: &str, value: &str) -> bool {
    let is_off = |value: &str| ["off", "no", "false", "disable", "0"].contains(&value.to_ascii_lowercase().as_str());
    gluster_options::same(option, configured, value) || (value == "off" && is_off(configured))
}

/// Checks that exactly one resource of one service mounts the volume.
fn check_users(spec: &Spec, name: &VolumeName, volume: &Volume, findings: &mut Findings) {
    let mut listed: BTreeSet<&MountName> = BTreeSet::new();
    for (service_name, service) in spec.present_services() {
        for (index, resource) in service.resources.iter().enumerate() {
            let Resource::Mount(resource) = resource else { continue };
            let Some(mount) = spec.mounts.get(&resource.name).filter(|mount| mount.volume == *name) else { continue };
            if listed.is_empty() {
                check_service(spec, service_name, (name, volume), findings);
                check_mount(&resource.name, mount, findings);
            } else {
                let path = SpecPath::of(["services"]).at(service_name).at("resources").at(index).at("mount");
                report_second_mount(name, path, findings);
            }
            listed.insert(&resource.name);
        }
    }
    if listed.is_empty() {
        let message = format!("lockstep requires a service, but no service mounts volume {name}");
        let hint = "list a mount of the volume in the `resources` of one service, or remove `lockstep`";
        return findings.error(SpecPath::of(["volumes"]).at(name).at("lockstep"), "lockstep-mount", message, hint);
    }
    let mounted = spec.mounts.iter().filter(|(_, mount)| mount.volume == *name && mount.state == MountState::Mounted);
    for (other, _) in mounted.filter(|(other, _)| !listed.contains(other)) {
        report_second_mount(name, SpecPath::of(["mounts"]).at(other).at("volume"), findings);
    }
}

fn report_second_mount(volume: &VolumeName, path: SpecPath, findings: &mut Findings) {
    let message = format!("lockstep requires that volume {volume} has only one mount, in one service");
    findings.error(path, "lockstep-mount", message, "use another volume for this mount, or remove it");
}

fn check_service(
    spec: &Spec,
    name: &ServiceName,
    (volume_name, volume): (&VolumeName, &Volume),
    findings: &mut Findings,
) {
    let (service, path) = (&spec.services[name], SpecPath::of(["services"]).at(name));
    if service.heal_gate != HealGate::Strict {
        let message = format!("lockstep requires a strict heal gate in service {name}");
        findings.error(path.at("healGate"), "lockstep-gate", message, "remove `healGate` and `acceptDataLoss`");
    }
    if spec.eligible_nodes(service).is_empty() && !volume.bricks.is_empty() {
        let message = format!("service {name} may run on no node that has a brick of each of its lockstep volumes");
        let hint =
            format!("list the nodes of volume {volume_name} in the failover domain, and keep all bricks on them");
        let at = if service.failover_domain.is_some() { path.at("failoverDomain") } else { path };
        findings.error(at, "lockstep-nodes", message, hint);
    }
}

fn check_mount(name: &MountName, mount: &Mount, findings: &mut Findings) {
    for (index, option) in mount.options.iter().enumerate() {
        if MOUNT_OPTIONS.iter().any(|prefix| option.starts_with(prefix)) {
            let message =
                "lockstep requires that the client gets its whole configuration from the glusterd on its own node";
            let path = SpecPath::of(["mounts"]).at(name).at("options").at(index);
            findings.error(path, "lockstep-option", message, "remove the option");
        }
    }
}
