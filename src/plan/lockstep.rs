//! Plans the lockstep protocol for volumes with two replicas: its resource agent, its daemon, and the order of changes.
//!
//! `volumes` plans the options of the protocol, and `pacemaker` the mount resource. This planner runs after both, and
//! adds the conditions that order their steps.

mod daemon;
mod record;
mod removal;
mod switch;

use super::ensure_file;
use super::planner_trait::{Assessment, Planner};
use crate::desired::{Service, Spec, Volume, conditions, lockstep as desired, subjects};
use crate::model::{Condition, Observed, Step, SubjectKind, Verb, VolumeName, Work};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::lockstep::{has_options, was_served};
use crate::tools::{lockstep, node};

pub(super) use record::wait_for_record;
pub(super) use switch::switching_services;

pub(super) struct Lockstep;

impl Planner for Lockstep {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        removal::assess(cx, found);
        if desired::volumes(cx.spec).next().is_none() {
            return;
        }
        // Pacemaker probes the mount on every node.
        for name in cx.spec.nodes.keys() {
            let agent = (lockstep::AGENT_FILE, name);
            ensure_file::ensure_text(cx, agent, lockstep::AGENT_SCRIPT, node::write_program, found);
            if desired::volumes_on(cx.spec, name).next().is_some() {
                let script = (lockstep::SCRIPT_FILE, name);
                ensure_file::ensure_text(cx, script, lockstep::SCRIPT, node::write_program, found);
            }
        }
        let gluster = GlusterState::observed(cx);
        for (name, volume) in desired::volumes(cx.spec) {
            order_options(&gluster, name, volume, found);
            daemon::assess(cx, &gluster, name, volume, found);
        }
        switch::hold_together(cx, found);
    }
}

/// The conditions that Pacemaker can mount the lockstep volumes of `service`.
pub(super) fn requirements(spec: &Spec, service: &Service) -> Vec<Condition> {
    let mut required = Vec::new();
    for (name, volume) in desired::volumes_of(spec, service) {
        required.extend(spec.nodes.keys().map(|node| conditions::file_written(lockstep::AGENT_FILE, node)));
        required.push(desired::options_set(name));
        required.extend(desired::nodes(volume).map(|node| daemon::running(name, node)));
    }
    required
}

/// Whether `step` runs a command that changes options of the volume.
fn changes_options(step: &Step, volume: &VolumeName) -> bool {
    matches!((step.verb, &step.work), (Verb::Set | Verb::Reset, Work::Run(_)))
        && step.subject == subjects::volume(volume)
}

/// A new volume gets its options before it starts. Later, options change only while both replicas are current: glusterd
/// then sends each client a new configuration, which needs both bricks.
fn order_options(gluster: &GlusterState, name: &VolumeName, volume: &Volume, found: &mut Assessment) {
    let options_set = desired::options_set(name);
    let is_set = has_options(gluster, name.as_str());
    if is_set {
        found.met(options_set.clone());
    } else if let Observed::Unknown(why) = &gluster.volumes {
        found.unknown(options_set.clone(), why);
    }
    let is_new = !was_served(gluster, name, volume);
    let subject = subjects::volume(name);
    for step in &mut found.steps {
        if changes_options(step, name) {
            // No heal gate depends on the ping-timeout, so a shorter one need not wait for Pacemaker.
            step.requires.retain(|condition| is_set || condition.subject.kind != SubjectKind::Cib);
            step.requires.extend((!is_new).then(|| conditions::volume_healed(name)));
            step.provides.extend((step.verb == Verb::Set && !is_set).then(|| options_set.clone()));
        } else if is_new && step.id == subject.step_id(Verb::Start) {
            step.requires.push(options_set.clone());
        }
    }
}
