//! Names the objects that Corosync's plan steps act on, and the conditions that order those steps.

use crate::desired::{Spec, conditions};
use crate::model::{Address, Condition, NodeName, Subject, SubjectKind, SubjectState};
use crate::tools::corosync;
use crate::tools::corosync::join_unit::{SCRIPT_FILE, UNIT_FILE};

/// Identifies the configuration loaded by the running Corosync daemons as the object of a plan step.
pub(super) fn running_conf(spec: &Spec) -> Subject {
    Subject::new(SubjectKind::Corosync, &spec.cluster)
}

/// The condition that all members have loaded the reloadable settings of the desired `corosync.conf`.
pub(in crate::plan) fn reloaded(spec: &Spec) -> Condition {
    running_conf(spec).is(SubjectState::InForce)
}

/// The condition that `node` has the desired `corosync.conf`.
pub(super) fn conf_written(node: &NodeName) -> Condition {
    conditions::file_written(corosync::CONF, node)
}

/// Identifies the Corosync authkey file on `node` as the object of a plan step.
pub(super) fn key(node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Secret, corosync::KEY, node)
}

pub(super) fn has_key(node: &NodeName) -> Condition {
    key(node).is(SubjectState::Placed)
}

/// Identifies Pacemaker's initial CIB on a new node as the object of a plan step.
pub(super) fn first_cib(spec: &Spec, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Cib, &spec.cluster, node)
}

pub(super) fn has_first_cib(spec: &Spec, node: &NodeName) -> Condition {
    first_cib(spec, node).is(SubjectState::Begun)
}

/// Identifies corosync-qdevice on `node` as the object of a plan step.
pub(super) fn device(spec: &Spec, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::QuorumDeviceDaemon, &spec.cluster, node)
}

/// The condition that `node` has a TLS certificate for the quorum device.
pub(crate) fn has_certificate(spec: &Spec, node: &NodeName) -> Condition {
    device(spec, node).is(SubjectState::Certified)
}

/// The condition that the quorum device of the spec votes for `node`.
pub(super) fn has_vote(spec: &Spec, node: &NodeName) -> Condition {
    device(spec, node).is(SubjectState::Served)
}

/// Identifies the host of the quorum device as the object of a plan step.
pub(crate) fn device_host(host: &Address) -> Subject {
    Subject::new(SubjectKind::QuorumDevice, host)
}

/// The condition that the nodes can connect to a witness. Nothing reports it for a host that users set up themselves.
pub(crate) fn device_answers(host: &Address) -> Condition {
    device_host(host).is(SubjectState::Answering)
}

/// The condition that corosync-qdevice is stopped and disabled on `node`.
pub(crate) fn device_removed(spec: &Spec, node: &NodeName) -> Condition {
    device(spec, node).is(SubjectState::Gone)
}

/// The conditions that `node` has the current script and systemd unit for joining the cluster after a heal.
pub(super) fn join_files_written(node: &NodeName) -> [Condition; 2] {
    [SCRIPT_FILE, UNIT_FILE].map(|path| conditions::file_written(path, node))
}
