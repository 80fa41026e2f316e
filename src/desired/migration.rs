//! What is left to do for a volume, as a part of the spec that the planners get.

use std::collections::BTreeSet;

use crate::desired::Brick;
use crate::model::NodeName;
use crate::tools::gluster::VolumeShape;

/// What is left to do for a volume that still has bricks which the spec removes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Migration {
    /// At least one operation, or why the change is impossible.
    pub(crate) route: Result<Vec<BrickOperation>, NoRoute>,
    /// The bricks of the spec that the volume lacks. All are prepared before the first operation.
    pub(crate) incoming: Vec<Brick>,
    /// The old bricks whose node or directory is gone.
    pub(crate) lost: Vec<Brick>,
    /// The nodes with `state: absent` that still have bricks.
    pub(crate) retired: BTreeSet<NodeName>,
}

/// The shape and the bricks of a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BrickSetLayout {
    pub(crate) shape: VolumeShape,
    pub(crate) bricks: Vec<Brick>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BrickOperation {
    /// Adds sets or replicas, so that the volume has this layout.
    Grow(BrickSetLayout),
    /// Moves the files of whole sets to the other sets, and then removes these bricks.
    Evacuate(Vec<Brick>),
    /// Removes the same number of replicas from each set.
    Lower { bricks: Vec<Brick>, replica: u32 },
    /// Replaces a brick with an empty one, which self-heal fills.
    Replace { old: Brick, new: Brick },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NoRoute {
    pub(crate) because: String,
    pub(crate) hint: &'static str,
}
