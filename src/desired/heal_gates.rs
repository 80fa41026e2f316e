//! Which volumes have a heal gate, and which services depend on it.
//!
//! A heal gate keeps a service from starting on a node whose replica is stale.

use std::collections::BTreeMap;

use super::{Brick, HealGate, Resource, Service, Spec, Volume, conditions, pacemaker_ids};
use crate::model::{AbsPath, Condition, Gate, GateStrength, VolumeName};
use crate::tools::heal_gate;

/// The volumes whose heal gate the `healgate` agent controls. The daemon of a lockstep volume controls its gate itself.
pub(crate) fn volumes(spec: &Spec) -> BTreeMap<&VolumeName, &Volume> {
    let gated = spec.present_services().filter(|(_, service)| service.heal_gate != HealGate::Off);
    gated.flat_map(|(_, service)| service.redundant_volumes(spec)).filter(|(_, it)| !it.uses_lockstep()).collect()
}

/// The volumes with a strict heal gate: the service cannot start on a node whose gate is closed.
pub(crate) fn strict_volumes<'a>(
    spec: &'a Spec,
    service: &'a Service,
) -> impl Iterator<Item = (&'a VolumeName, &'a Volume)> {
    service.redundant_volumes(spec).filter(|_| service.heal_gate == HealGate::Strict)
}

/// The heal gates of a service, by the node attribute that says whether they are open.
pub(crate) fn of_service(spec: &Spec, service: &Service) -> BTreeMap<String, Gate> {
    let force = match service.heal_gate {
        HealGate::Strict => GateStrength::Strict,
        HealGate::Prefer => GateStrength::Prefer,
        HealGate::Off => return BTreeMap::new(),
    };
    let gate = |(name, volume): (&VolumeName, &Volume)| {
        let watcher = (!volume.uses_lockstep()).then(|| pacemaker_ids::gate(name));
        (heal_gate::attribute(name.as_str()), Gate { watcher, force })
    };
    service.redundant_volumes(spec).map(gate).collect()
}

/// The Pacemaker resources that mount a volume, each with its mount point.
pub(crate) fn mounts<'a>(spec: &'a Spec, volume: &'a VolumeName) -> impl Iterator<Item = (String, AbsPath)> {
    spec.present_services().flat_map(|(service_name, service)| {
        let ids = pacemaker_ids::members(service_name, service).into_iter().zip(&service.resources);
        ids.filter_map(|(id, resource)| match resource {
            Resource::Mount(mount) => {
                let mount = spec.mounts.get(&mount.name).filter(|mount| mount.volume == *volume)?;
                Some((id, mount.volume_path()))
            }
            _ => None,
        })
    })
}

/// The node and path of a brick, as parameters for the resource agent of the heal gate.
pub(crate) fn brick_parameter(brick: &Brick) -> (&str, &str) {
    (brick.node.as_str(), brick.path.as_str())
}

/// The conditions that the resource agent of the heal gate is installed on every node.
pub(crate) fn agent_installed(spec: &Spec) -> Vec<Condition> {
    if volumes(spec).is_empty() {
        return Vec::new();
    }
    spec.nodes.keys().map(|node| conditions::file_written(heal_gate::AGENT_FILE, node)).collect()
}
