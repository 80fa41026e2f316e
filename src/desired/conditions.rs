//! The conditions that order steps across planners: one planner's step provides a condition, another's requires it.
//!
//! A condition that only one planner uses is defined in that planner.

use super::{Brick, Spec, subjects};
use crate::model::{Condition, NodeName, ServiceName, Subject, SubjectKind, SubjectState, VolumeName};

pub(crate) fn package_installed(node: &NodeName, package: &str) -> Condition {
    Subject::on(SubjectKind::Package, package, node).is(SubjectState::Installed)
}

/// The resource with this id could start on `node` with its new generated files. These wait for a step that provides this.
pub(crate) fn ready_for_files(resource: &str, node: &NodeName) -> Condition {
    Subject::on(SubjectKind::Resource, resource, node).is(SubjectState::Installed)
}

pub(crate) fn daemon_running(node: &NodeName, daemon: &str) -> Condition {
    Subject::on(SubjectKind::Unit, daemon, node).is(SubjectState::Running)
}

/// The condition that `/etc/hosts` of `node` has the names of all nodes.
pub(crate) fn names_known(node: &NodeName) -> Condition {
    Subject::on(SubjectKind::Hosts, "/etc/hosts", node).is(SubjectState::Written)
}

/// The condition that `node` is in the trusted pool, and connected both ways with every other member.
pub(crate) fn in_pool(node: &NodeName) -> Condition {
    subjects::peer(node).is(SubjectState::InThePool)
}

/// The condition that the other peers know `node` by its storage name.
pub(crate) fn known_by_storage_name(node: &NodeName) -> Condition {
    subjects::peer(node).is(SubjectState::KnownByItsStorageName)
}

/// Everything that `node` needs before it can hold a brick of a new volume.
pub(crate) fn can_hold_bricks(spec: &Spec, node: &NodeName) -> Vec<Condition> {
    let mut conditions = vec![in_pool(node), names_known(node)];
    if spec.nodes.len() > 1 {
        conditions.push(known_by_storage_name(node));
    }
    conditions
}

/// The condition that a volume can be created or started on `brick`.
pub(crate) fn brick_ready(brick: &Brick) -> Condition {
    subjects::brick(brick).is(SubjectState::Ready)
}

/// The condition that a brick process serves `brick`.
pub(crate) fn brick_served(brick: &Brick) -> Condition {
    subjects::brick(brick).is(SubjectState::Served)
}

/// The condition that `volume` has the bricks and the replica or disperse counts from the spec.
pub(crate) fn volume_shaped(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::InShape)
}

/// The condition that enough bricks of `volume` are online for clients to use it.
pub(crate) fn volume_usable(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::ReadyForUse)
}

/// The condition that every replica of `volume` is up to date and online.
pub(crate) fn volume_healed(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::Healed)
}

/// The condition that no volume is mounted at `path` on `node`. Only the steps that unmount it provide this.
pub(crate) fn unmounted(path: &str, node: &NodeName) -> Condition {
    Subject::on(SubjectKind::MountPoint, path, node).is(SubjectState::Unmounted)
}

/// The condition that the file at `path` has the text that bricklayer writes there.
pub(crate) fn file_written(path: &str, node: &NodeName) -> Condition {
    subjects::file(path, node).is(SubjectState::Configured)
}

/// The condition that Corosync and Pacemaker run on `node`, and it is in one cluster with all other nodes that run
/// them.
pub(crate) fn member_joined(spec: &Spec, node: &NodeName) -> Condition {
    subjects::member(spec, node).is(SubjectState::Joined)
}

/// The condition that at least one member reports the state of the cluster.
pub(crate) fn pacemaker_answers(spec: &Spec) -> Condition {
    subjects::cluster(spec).is(SubjectState::Answering)
}

/// The condition that the members have quorum, and have elected a DC that knows all of them.
pub(crate) fn has_dc(spec: &Spec) -> Condition {
    subjects::cluster(spec).is(SubjectState::LedByDc)
}

/// The condition that Pacemaker's configuration matches the spec.
pub(crate) fn pacemaker_configured(spec: &Spec) -> Condition {
    subjects::cib(spec).is(SubjectState::Configured)
}

/// The condition that no removed resource runs. A new service with its address would be found running, and then lose it.
pub(crate) fn removed_stopped(spec: &Spec) -> Condition {
    subjects::cib(spec).is(SubjectState::FreeOfResources)
}

/// The condition that the database of `service` exists.
pub(crate) fn database_made(service: &ServiceName) -> Condition {
    subjects::database(service).is(SubjectState::Made)
}

/// The condition that `node` is drained: it runs no services or bricks, and can be switched off.
pub(crate) fn node_drained(node: &NodeName) -> Condition {
    Subject::new(SubjectKind::Drain, node).is(SubjectState::Complete)
}

/// The condition that `node` is back in service.
pub(crate) fn node_resumed(node: &NodeName) -> Condition {
    Subject::new(SubjectKind::Resume, node).is(SubjectState::Complete)
}

/// The condition that sbd starts together with Corosync on `node`.
pub(crate) fn sbd_enabled(node: &NodeName) -> Condition {
    Subject::on(SubjectKind::Unit, "sbd.service", node).is(SubjectState::Installed)
}

/// The condition that sbd runs on `node` with the settings of the spec.
pub(crate) fn sbd_ready(node: &NodeName) -> Condition {
    Subject::on(SubjectKind::Unit, "sbd.service", node).is(SubjectState::Running)
}

/// Pacemaker starts no service on `node` whose data does not fit the programs there.
pub(crate) fn bans_placed(node: &NodeName) -> Condition {
    subjects::node(node).is(SubjectState::Placed)
}

/// The image on the volume has a file system, and no job is changing it.
pub(crate) fn image_ready(volume: &VolumeName) -> Condition {
    crate::model::Subject::new(crate::model::SubjectKind::Image, volume).is(SubjectState::Ready)
}

/// All nodes can use the fence device with this id in Pacemaker.
pub(crate) fn fence_device_ready(id: &str) -> Condition {
    Subject::new(SubjectKind::FenceDevice, id).is(SubjectState::Ready)
}
