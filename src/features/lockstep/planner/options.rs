//! Decides when the options of a lockstep volume may change.

use crate::desired::{Volume, conditions, lockstep as desired, subjects};
use crate::features::lockstep::state::has_options;
use crate::model::{Observed, Step, SubjectKind, Verb, VolumeName, Work};
use crate::observed::gluster::{GlusterState, was_served};
use crate::plan::planner::Assessment;

/// Whether `step` runs a command that changes options of the volume.
pub(super) fn changes_options(step: &Step, volume: &VolumeName) -> bool {
    matches!((step.verb, &step.work), (Verb::Set | Verb::Reset, Work::Run(_)))
        && step.subject == subjects::volume(volume)
}

/// A new volume gets its options before it starts. Later, options change only while both replicas are current: glusterd
/// then sends each client a new configuration, which needs both bricks.
pub(super) fn order(gluster: &GlusterState, name: &VolumeName, volume: &Volume, found: &mut Assessment) {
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
