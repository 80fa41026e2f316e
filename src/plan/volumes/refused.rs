//! Keeps a refused change of a volume's shape from having any effect. Guards, gates and daemons follow from the shape,
//! and those for the shape of the spec would be wrong for the volume as it is.

use super::reshape::{self, BrickSetChange};
use crate::desired::{Volume, VolumeState, conditions, lockstep, subjects};
use crate::model::{Step, SubjectState, Verb, VolumeName, Work};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::planner::{Assessment, Planner};
use crate::tools::guard;

/// Whether an existing volume cannot be changed to the shape of the spec.
pub(crate) fn has_wrong_shape(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> bool {
    let gluster = GlusterState::observed(cx);
    let there = gluster.volume(name);
    volume.state != VolumeState::Absent
        && there.is_some_and(|there| matches!(reshape::change(volume, there, &gluster), BrickSetChange::Impossible(_)))
}

/// A planner whose steps follow from the shapes of the services' volumes. While a shape is refused, it only starts
/// again what is installed, and does what other volumes need.
pub(crate) struct FollowsShapes<Inner>(pub(crate) Inner);

impl<Inner: Planner> Planner for FollowsShapes<Inner> {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let earlier = found.steps.len();
        self.0.assess(cx, found);
        if found.steps.len() <= earlier || cx.intent.request.is_some() {
            return;
        }
        let volumes = cx.spec.present_services().flat_map(|(_, service)| service.volumes(cx.spec));
        let (refused, others): (Vec<_>, Vec<_>) = volumes.partition(|(name, volume)| has_wrong_shape(cx, name, volume));
        let is_change = |step: &&mut Step| step.verb != Verb::Start && !matches!(step.work, Work::Blocked(_));
        for step in found.steps[earlier..].iter_mut().filter(is_change) {
            for (name, _) in &refused {
                if others.is_empty() || has_shape_of(name, step) {
                    step.requires.push(conditions::volume_shaped(name));
                }
            }
        }
    }
}

/// While a service's volume may not grow, its guard, its options and its heal gate stay those for its present bricks.
pub(crate) fn hold_back_for_blocked_growth(cx: &PlanContext<'_>, found: &mut Assessment) {
    let is_blocked_growth = |step: &Step| step.verb == Verb::Grow && matches!(step.work, Work::Blocked(_));
    if cx.intent.request.is_some() || !found.steps.iter().any(is_blocked_growth) {
        return;
    }
    let configured = conditions::pacemaker_configured(cx.spec);
    for (name, _) in cx.spec.present_services().flat_map(|(_, service)| service.volumes(cx.spec)) {
        let subject = subjects::volume(name);
        let grown = subject.is(SubjectState::Grown);
        let is_it = |step: &&mut Step| is_blocked_growth(step) && step.provides.contains(&grown);
        let Some(growth) = found.steps.iter_mut().find(is_it) else { continue };
        // It could wait for the steps that now wait for it.
        growth.requires.clear();
        for step in &mut found.steps {
            let sets_options = step.subject == subject && matches!(step.verb, Verb::Set | Verb::Reset);
            if sets_options || step.subject.name == guard::UNIT_FILE || step.provides.contains(&configured) {
                step.requires.push(grown.clone());
            }
        }
    }
}

/// Whether a step is about the volume, its daemon, or the guard, which lists the bricks of all volumes.
fn has_shape_of(volume: &VolumeName, step: &Step) -> bool {
    let name = volume.as_str();
    let objects = [lockstep::unit_name(name), lockstep::unit_file(name), guard::UNIT_FILE.to_owned()];
    step.subject == subjects::volume(volume) || objects.contains(&step.subject.name)
}
