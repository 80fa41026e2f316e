//! Plans `volume heal`. The planner of the volume has its steps.

use super::needs::{self, Need};
use super::request::RequestPlanner;
use crate::desired::{Spec, conditions};
use crate::model::{Condition, Step, VolumeName};
use crate::observed::PlanContext;

pub(super) struct HealVolume<'a>(pub(super) &'a VolumeName);

impl RequestPlanner for HealVolume<'_> {
    fn needs(&self, _: &PlanContext<'_>, _: &[&Step]) -> Vec<Need> {
        needs::heal(self.0).into()
    }

    fn goal(&self, _: &Spec) -> Condition {
        conditions::volume_healed(self.0)
    }
}
