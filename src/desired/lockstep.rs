//! Which volumes use the lockstep protocol, on which nodes its daemon runs, and the names of its files.
//!
//! The protocol itself is the feature `lockstep`.

use super::{Mount, Service, Spec, Volume, subjects};
use crate::model::{Condition, NodeName, ServiceName, SubjectState, VolumeName};

pub const SCRIPT_FILE: &str = "/usr/local/lib/bricklayer/lockstep";

/// The directory in this path makes the resource agent available as `ocf:bricklayer:lockstep`.
pub const AGENT_FILE: &str = "/usr/lib/ocf/resource.d/bricklayer/lockstep";
/// It has a file for each node that the user has declared off. A daemon removes that when the node returns.
pub const DECLARED_OFF: &str = "/var/lib/bricklayer/declared-off";

/// The volume options that the protocol depends on. The daemon runs its own healer, because only the record says which
/// replica is the source.
pub const OPTIONS: [(&str, &str); 3] =
    [("cluster.quorum-type", "fixed"), ("cluster.quorum-count", "2"), ("cluster.self-heal-daemon", "off")];

/// GlusterFS's own check ends a brick whose disk is full, even the only current one, and then no file can be deleted.
/// The daemon inspects the disk instead. The interval is 31 years, because a running brick would ignore a change to 0.
pub const NO_HEALTH_CHECK: (&str, &str) = ("storage.health-check-interval", "1000000000");

#[must_use]
pub fn unit_name(volume: &str) -> String {
    format!("bricklayer-lockstep-{volume}.service")
}

#[must_use]
pub fn unit_file(volume: &str) -> String {
    format!("/etc/systemd/system/{}", unit_name(volume))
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
