//! Which volumes use the lockstep protocol, and on which nodes its daemon runs.

pub(crate) use super::rules::unmet_requirement;
use super::{Mount, Service, Spec, Volume, subjects};
use crate::model::{Condition, NodeName, ServiceName, SubjectState, VolumeName};

/// Turns lockstep on for each volume that does not say whether to use it, and for which nothing in the spec speaks
/// against it. The spec must be valid, and then stays valid.
pub fn set_defaults(spec: &mut Spec) {
    let undecided = spec.present_volumes().filter(|(_, volume)| volume.lockstep.is_none() && volume.replica == Some(2));
    let suitable = undecided.filter(|(name, volume)| why_not_by_default(spec, name, volume).is_none());
    for name in suitable.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
        spec.volumes.entry(name).and_modify(|volume| volume.lockstep_by_default = true);
    }
}

/// What in the spec keeps a volume from running in lockstep by default.
pub(crate) fn why_not_by_default(spec: &Spec, name: &VolumeName, volume: &Volume) -> Option<String> {
    unmet_requirement(spec, name, volume).or_else(|| {
        let service = service(spec, name)?;
        let nodes = spec.eligible_nodes(&spec.services[service]);
        let node = nodes.into_iter().find(|node| !volume.has_brick_on(node))?;
        Some(format!("service {service} may run on {node}, which has no brick; write `lockstep: true` to keep it away"))
    })
}

pub(crate) fn volumes(spec: &Spec) -> impl Iterator<Item = (&VolumeName, &Volume)> {
    spec.volumes.iter().filter(|(_, volume)| volume.uses_lockstep())
}

pub(crate) fn volumes_of<'a>(
    spec: &'a Spec,
    service: &'a Service,
) -> impl Iterator<Item = (&'a VolumeName, &'a Volume)> {
    service.volumes(spec).filter(|(_, volume)| volume.uses_lockstep())
}

/// The lockstep volumes whose daemon runs on `node`.
pub(crate) fn volumes_on<'a>(spec: &'a Spec, node: &'a NodeName) -> impl Iterator<Item = &'a VolumeName> {
    volumes(spec).filter(move |(_, volume)| volume.has_brick_on(node)).map(|(name, _)| name)
}

/// The two nodes of a lockstep volume. The node of the first brick comes first.
pub(crate) fn nodes(volume: &Volume) -> impl Iterator<Item = &NodeName> {
    volume.bricks.iter().take(2).map(|brick| &brick.node)
}

/// The first service that mounts the volume. A lockstep volume has exactly one.
pub(crate) fn service<'a>(spec: &'a Spec, volume: &VolumeName) -> Option<&'a ServiceName> {
    let mounts_it = |service: &Service| service.volumes(spec).any(|(name, _)| name == volume);
    spec.present_services().find(|(_, service)| mounts_it(service)).map(|(name, _)| name)
}

/// The mount of the volume in that service.
pub(crate) fn mount<'a>(spec: &'a Spec, volume: &VolumeName) -> Option<&'a Mount> {
    let mounts = spec.services[service(spec, volume)?].mounts(&spec.mounts);
    mounts.map(|(_, mount)| mount).find(|mount| mount.volume == *volume)
}

/// The condition that `volume` has the options that the protocol depends on.
pub(crate) fn options_set(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::SetUpForLockstep)
}
