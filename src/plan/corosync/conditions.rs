//! The subjects and conditions that only the steps for Corosync use.

use crate::desired::{Spec, conditions};
use crate::model::{Condition, NodeName, Subject, SubjectKind, SubjectState};
use crate::tools::corosync;
use crate::tools::join_after_heal::{SCRIPT_FILE, UNIT_FILE};

/// The configuration that all members run with.
pub(super) fn running_conf(spec: &Spec) -> Subject {
    Subject::new(SubjectKind::Corosync, &spec.cluster)
}

/// All members run with the settings of the new `corosync.conf` that a reload can change.
pub(super) fn reloaded(spec: &Spec) -> Condition {
    running_conf(spec).is(SubjectState::InForce)
}

/// `node` has the new `corosync.conf`.
pub(super) fn conf_written(node: &NodeName) -> Condition {
    conditions::file_written(corosync::CONF, node)
}

/// The key that all nodes share.
pub(super) fn key(node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Secret, corosync::KEY, node)
}

pub(super) fn has_key(node: &NodeName) -> Condition {
    key(node).is(SubjectState::Placed)
}

/// The CIB that Pacemaker starts with on a new node.
pub(super) fn first_cib(spec: &Spec, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Cib, &spec.cluster, node)
}

pub(super) fn has_first_cib(spec: &Spec, node: &NodeName) -> Condition {
    first_cib(spec, node).is(SubjectState::Begun)
}

/// The quorum device's daemon on a node.
pub(super) fn device(spec: &Spec, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::QuorumDeviceDaemon, &spec.cluster, node)
}

/// `node` has a certificate for the host of the quorum device.
pub(super) fn has_certificate(spec: &Spec, node: &NodeName) -> Condition {
    device(spec, node).is(SubjectState::Certified)
}

/// No daemon of a quorum device runs on `node`.
pub(super) fn device_removed(spec: &Spec, node: &NodeName) -> Condition {
    device(spec, node).is(SubjectState::Gone)
}

/// The script and the unit that join the cluster after a heal are up to date.
pub(super) fn join_files_written(node: &NodeName) -> [Condition; 2] {
    [SCRIPT_FILE, UNIT_FILE].map(|path| conditions::file_written(path, node))
}
