//! Which volumes use the lockstep protocol, and on which nodes its daemon runs.

use super::{Service, Spec, Volume, subjects};
use crate::model::{Condition, NodeName, ServiceName, SubjectState, VolumeName};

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

/// The condition that `volume` has the options that the protocol depends on.
pub(crate) fn options_set(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::SetUpForLockstep)
}
