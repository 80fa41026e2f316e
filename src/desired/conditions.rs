//! The conditions that steps of more than one topic require or provide, so that planners need not know each other.
//!
//! A condition that only one topic uses is defined there.

use super::{Brick, Spec, subjects};
use crate::model::{Condition, NodeName, ServiceName, Subject, SubjectKind, SubjectState, VolumeName};

pub(crate) fn package_installed(node: &NodeName, package: &str) -> Condition {
    Subject::on(SubjectKind::Package, package, node).is(SubjectState::Installed)
}

pub(crate) fn daemon_running(node: &NodeName, daemon: &str) -> Condition {
    Subject::on(SubjectKind::Unit, daemon, node).is(SubjectState::Running)
}

/// `/etc/hosts` of `node` has the names of all nodes.
pub(crate) fn names_known(node: &NodeName) -> Condition {
    Subject::on(SubjectKind::Hosts, "/etc/hosts", node).is(SubjectState::Written)
}

/// `node` is in the trusted pool, and connected both ways with every other member.
pub(crate) fn in_pool(node: &NodeName) -> Condition {
    subjects::peer(node).is(SubjectState::InThePool)
}

/// The other peers know `node` by its storage name.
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

/// A volume can be created or started on `brick`.
pub(crate) fn brick_ready(brick: &Brick) -> Condition {
    subjects::brick(brick).is(SubjectState::Ready)
}

/// A brick process serves `brick`.
pub(crate) fn brick_served(brick: &Brick) -> Condition {
    subjects::brick(brick).is(SubjectState::Served)
}

/// `volume` has the shape of the spec.
pub(crate) fn volume_shaped(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::InShape)
}

/// Enough bricks of `volume` are served for clients to use it.
pub(crate) fn volume_usable(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::ReadyForUse)
}

/// Every replica of `volume` is up to date and served.
pub(crate) fn volume_healed(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::Healed)
}

/// The file at `path` has the text that bricklayer writes there.
pub(crate) fn file_written(path: &str, node: &NodeName) -> Condition {
    subjects::file(path, node).is(SubjectState::Configured)
}

/// Corosync and Pacemaker run on `node`, and it is in one cluster with all other nodes that run them.
pub(crate) fn member_joined(spec: &Spec, node: &NodeName) -> Condition {
    subjects::member(spec, node).is(SubjectState::Joined)
}

/// At least one member reports the state of the cluster.
pub(crate) fn pacemaker_answers(spec: &Spec) -> Condition {
    subjects::cluster(spec).is(SubjectState::Answering)
}

/// The members have elected a DC and have quorum.
pub(crate) fn has_dc(spec: &Spec) -> Condition {
    subjects::cluster(spec).is(SubjectState::LedByDc)
}

/// Pacemaker's configuration is that of the spec.
pub(crate) fn pacemaker_configured(spec: &Spec) -> Condition {
    subjects::cib(spec).is(SubjectState::Configured)
}

/// The database of `service` exists.
pub(crate) fn database_made(service: &ServiceName) -> Condition {
    subjects::database(service).is(SubjectState::Made)
}

/// `node` runs and serves nothing, and can be switched off.
pub(crate) fn node_drained(node: &NodeName) -> Condition {
    Subject::new(SubjectKind::Drain, node).is(SubjectState::Complete)
}

/// `node` is back in service.
pub(crate) fn node_resumed(node: &NodeName) -> Condition {
    Subject::new(SubjectKind::Resume, node).is(SubjectState::Complete)
}
