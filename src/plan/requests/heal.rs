//! Plans `volume heal`. The planner of the volume has its steps.

use super::request::RequestPlanner;
use crate::desired::{Spec, conditions};
use crate::model::{Condition, Step, SubjectKind, Verb, VolumeName};
use crate::observed::PlanContext;

pub(super) struct HealVolume<'a>(pub(super) &'a VolumeName);

impl RequestPlanner for HealVolume<'_> {
    fn needs(&self, _: &PlanContext<'_>, step: &Step) -> bool {
        let is_its_own = step.subject.kind == SubjectKind::Volume && step.subject.name == self.0.as_str();
        is_its_own && matches!(step.verb, Verb::Heal | Verb::HealNow)
    }

    fn goal(&self, _: &Spec) -> Condition {
        conditions::volume_healed(self.0)
    }
}
