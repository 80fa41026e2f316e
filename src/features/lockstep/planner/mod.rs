//! Plans the lockstep protocol for volumes with two replicas: its resource agent, its daemon, and the order of changes.
//!
//! `volumes` plans the options of the protocol, and `pacemaker` the mount resource. This planner runs after both, and
//! adds the conditions that order their steps.

mod daemon;
mod options;
mod record;
mod removal;
mod switch;

use super::program;
use crate::desired::{Service, Spec, lockstep as desired};
use crate::model::Condition;
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::planner::Assessment;

pub(crate) use record::wait_for_record;

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    removal::assess(cx, found);
    if desired::volumes(cx.spec).next().is_none() {
        return;
    }
    // Pacemaker probes the mount on every node.
    for name in cx.spec.nodes.keys() {
        program::INSTALLATION.assess_files(cx, name, found);
    }
    let gluster = GlusterState::observed(cx);
    for (name, volume) in desired::volumes(cx.spec) {
        options::order(&gluster, name, volume, found);
        daemon::assess(cx, &gluster, name, volume, found);
        daemon::keep_for_old_mount(cx, name, volume, found);
    }
    switch::hold_together(cx, found);
    for (name, volume) in desired::volumes(cx.spec).filter(|_| cx.intent.request.is_none()) {
        switch::stop_service(cx, name, volume, found);
    }
}

/// The conditions that Pacemaker can mount the lockstep volumes of `service`.
pub(super) fn requirements(spec: &Spec, service: &Service) -> Vec<Condition> {
    let mut required = Vec::new();
    for (name, volume) in desired::volumes_of(spec, service) {
        required.extend(spec.nodes.keys().flat_map(|node| program::INSTALLATION.written(node)));
        required.push(desired::options_set(name));
        required.extend(desired::nodes(volume).map(|node| daemon::running(name, node)));
    }
    required
}
