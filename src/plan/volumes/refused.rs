//! Keeps a refused change of a volume's shape from having any effect. Guards, gates and daemons follow from the shape,
//! and those for the shape of the spec would be wrong for the volume as it is.

use super::reshape::{self, BrickSetChange};
use crate::desired::{Volume, conditions};
use crate::model::{Verb, VolumeName, Work};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::planner::{Assessment, Planner};

/// Whether an existing volume cannot be changed to the shape of the spec.
pub(in crate::plan) fn has_wrong_shape(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> bool {
    let gluster = GlusterState::observed(cx);
    let there = gluster.volumes.known().and_then(|volumes| volumes.get(name.as_str()));
    there.is_some_and(|there| matches!(reshape::change(volume, there, &gluster), BrickSetChange::Impossible(_)))
}

/// A planner whose steps follow from the shapes of the services' volumes. While one is refused, it only starts again
/// what is installed.
pub(in crate::plan) struct FollowsShapes<Inner>(pub(crate) Inner);

impl<Inner: Planner> Planner for FollowsShapes<Inner> {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let earlier = found.steps.len();
        self.0.assess(cx, found);
        if found.steps.len() <= earlier || cx.intent.request.is_some() {
            return;
        }
        let volumes = cx.spec.present_services().flat_map(|(_, service)| service.volumes(cx.spec));
        for (name, _) in volumes.filter(|(name, volume)| has_wrong_shape(cx, name, volume)) {
            let changes = found.steps[earlier..].iter_mut().filter(|step| !matches!(step.work, Work::Blocked(_)));
            changes
                .filter(|step| step.verb != Verb::Start)
                .for_each(|step| step.requires.push(conditions::volume_shaped(name)));
        }
    }
}
