//! What all operations on the bricks of one volume share.

use super::route::names;
use crate::desired::migration::BrickSetLayout;
use crate::desired::{Brick, Volume, conditions, subjects, volume_shape};
use crate::model::{Command, Lane, Place, Sentence, Step, Subject, Verb, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::planner::Assessment;
use crate::tools::gluster::VolumeInfo;

/// An existing volume whose bricks may change.
pub(super) struct ChangingVolume<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) gluster: &'a GlusterState,
    pub(super) name: &'a VolumeName,
    pub(super) volume: &'a Volume,
    pub(super) there: &'a VolumeInfo,
}

impl ChangingVolume<'_> {
    pub(super) fn subject(&self) -> Subject {
        subjects::volume(self.name)
    }

    /// The bricks that the volume has now.
    pub(super) fn layout(&self) -> BrickSetLayout {
        let bricks = self.volume.bricks.iter().filter(|brick| self.gluster.has_brick(self.name, brick));
        BrickSetLayout { shape: volume_shape::of_existing(self.there), bricks: bricks.cloned().collect() }
    }

    pub(super) fn gluster_names(&self, bricks: &[Brick]) -> Vec<String> {
        let host = |brick| self.gluster.host(self.cx.spec, self.name, brick);
        bricks.iter().map(|brick| format!("{}:{}", host(brick), brick.path)).collect()
    }

    /// Two peers that change a volume while they are disconnected reject each other.
    pub(super) fn step(&self, verb: Verb, summary: impl Into<Sentence>, command: Command) -> Step {
        let place = Place::AnyOf(self.gluster.pool.connected.clone());
        let step = Step::run(&self.subject(), verb, summary, place, command).in_lane(Lane::Gluster);
        self.gluster.pool.disconnected().map(conditions::in_pool).fold(step, Step::requires)
    }
}

/// The impact of removing `bricks`.
pub(super) fn unused(bricks: &[Brick]) -> String {
    format!("the volume no longer uses {}; no directory is deleted", names(bricks))
}

/// Adds a step, and returns its index.
pub(super) fn add(step: Step, found: &mut Assessment) -> usize {
    found.add_step(step);
    found.steps.len() - 1
}
