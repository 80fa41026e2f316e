//! Names the objects that steps and conditions refer to, such as nodes and volumes. All planners use these functions,
//! so that one object always has the same step ids.

use super::{Brick, Spec};
use crate::model::{NodeName, ServiceName, Subject, SubjectKind, VolumeName};

pub(crate) fn node(name: &NodeName) -> Subject {
    Subject::new(SubjectKind::Node, name)
}

/// A node as a member of the trusted pool.
pub(crate) fn peer(node: &NodeName) -> Subject {
    Subject::new(SubjectKind::Peer, node)
}

/// The split-brain guard of a node.
pub(crate) fn guard(node: &NodeName) -> Subject {
    Subject::new(SubjectKind::Guard, node)
}

pub(crate) fn brick(brick: &Brick) -> Subject {
    Subject::on(SubjectKind::Brick, &brick.path, &brick.node)
}

pub(crate) fn volume(name: &VolumeName) -> Subject {
    Subject::new(SubjectKind::Volume, name)
}

pub(crate) fn file(path: &str, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::File, path, node)
}

pub(crate) fn service(name: &ServiceName) -> Subject {
    Subject::new(SubjectKind::Service, name)
}

pub(crate) fn database(service: &ServiceName) -> Subject {
    Subject::new(SubjectKind::Database, service)
}

/// Pacemaker's configuration.
pub(crate) fn cib(spec: &Spec) -> Subject {
    Subject::new(SubjectKind::Cib, &spec.cluster)
}

/// Identifies the whole Pacemaker cluster as the object of a plan step.
pub(crate) fn cluster(spec: &Spec) -> Subject {
    Subject::new(SubjectKind::Cluster, &spec.cluster)
}

/// A node as a member of the Corosync and Pacemaker cluster.
pub(crate) fn member(spec: &Spec, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Member, &spec.cluster, node)
}
