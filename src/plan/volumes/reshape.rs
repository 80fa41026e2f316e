//! Determines how to change a volume's bricks and replica count to match the spec, if that is possible in place.

use crate::desired::volume_shape::{self, describe, set_size};
use crate::desired::{Brick, Volume};
use crate::model::NodeName;
use crate::observed::gluster::{GlusterState, pair_bricks};
use crate::tools::gluster::{self, VolumeShape};

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum BrickSetChange<'a> {
    None,
    /// Add bricks: as new sets, or, if `raise` is true, to the existing sets to raise the replica count.
    Add {
        bricks: Vec<&'a Brick>,
        raise: bool,
    },
    /// The volume differs from the spec only in the paths of bricks on this node.
    Move(&'a NodeName),
    /// The volume cannot be changed in place, for this reason.
    Impossible(String),
}

impl BrickSetChange<'_> {
    /// Why the bricks of `node` cannot be replaced: the spec also changes the volume in a way other than adding bricks.
    pub(crate) fn obstacle_to_replace(self, node: &NodeName) -> Option<String> {
        match self {
            Self::None | Self::Add { .. } => None,
            Self::Move(moved) if moved == node => None,
            Self::Move(other) => Some(format!("its bricks on {other} are at other paths")),
            Self::Impossible(because) => Some(because),
        }
    }
}

/// Where a brick is: its node, if the spec has it, and its path.
type BrickLocation<'a> = (Option<&'a NodeName>, &'a str);

/// Determines which bricks to add or move so that the existing volume matches the spec, or why that is impossible.
pub(crate) fn change<'a>(
    desired: &'a Volume,
    volume: &gluster::VolumeInfo,
    gluster: &GlusterState,
) -> BrickSetChange<'a> {
    let there: Vec<BrickLocation<'_>> =
        volume.bricks.iter().map(|brick| (gluster.node_of(brick), brick.path.as_str())).collect();
    if desired.shape() == volume_shape::of_existing(volume) {
        change_with_same_shape(desired, volume, gluster, &there)
    } else {
        raise_replica_count(desired, volume_shape::of_existing(volume), &there)
    }
}

/// The bricks to add or move when a volume's replica, arbiter and disperse counts already match the spec.
fn change_with_same_shape<'a>(
    desired: &'a Volume,
    volume: &gluster::VolumeInfo,
    gluster: &GlusterState,
    there: &[BrickLocation<'_>],
) -> BrickSetChange<'a> {
    let shape = desired.shape();
    let bricks: Vec<BrickLocation<'_>> = desired.bricks.iter().map(location).collect();
    let (mut desired_sets, mut existing_sets) = (sets(shape, &bricks), sets(shape, there));
    let has_all_existing = desired_sets.starts_with(&existing_sets);
    desired_sets.sort_unstable();
    existing_sets.sort_unstable();
    match desired.bricks.get(there.len()..).unwrap_or_default() {
        [] if desired_sets == existing_sets => BrickSetChange::None,
        [] => relocation(desired, volume, gluster, there),
        new if has_all_existing => BrickSetChange::Add { bricks: new.iter().collect(), raise: false },
        _ => BrickSetChange::Impossible(misplaced(desired, there)),
    }
}

/// The bricks to add to raise a volume's replica count to the spec's. Any other change of volume type is impossible.
fn raise_replica_count<'a>(
    desired: &'a Volume,
    existing: VolumeShape,
    there: &[BrickLocation<'_>],
) -> BrickSetChange<'a> {
    let shape = desired.shape();
    let is_raised =
        existing.disperse == 0 && shape.disperse == 0 && existing.arbiter == 0 && shape.replica > existing.replica;
    if !is_raised {
        return BrickSetChange::Impossible(format!("it is {}", describe(existing, there.len())));
    }
    let desired_sets = desired.bricks.chunks(set_size(shape));
    let existing_sets = there.chunks(set_size(existing));
    let has_same_sets = desired.bricks.len() / set_size(shape) == there.len() / set_size(existing);
    let pairs = desired_sets.zip(existing_sets);
    if !has_same_sets || !pairs.clone().all(|(desired, existing)| has_replicas(shape, desired, existing)) {
        return BrickSetChange::Impossible(format!(
            "it is {}, and the sets in the spec do not contain the bricks of the existing sets",
            describe(existing, there.len())
        ));
    }
    let mut new = Vec::new();
    for (desired, existing) in pairs {
        new.extend(desired.iter().filter(|brick| !existing.contains(&location(brick))));
    }
    BrickSetChange::Add { bricks: new, raise: true }
}

/// Whether the desired replica set keeps every brick of the existing one as a data brick, not as an arbiter.
fn has_replicas(shape: VolumeShape, desired: &[Brick], existing: &[BrickLocation<'_>]) -> bool {
    let arbiters = usize::try_from(shape.arbiter).unwrap_or(0);
    let with_data = &desired[..desired.len() - arbiters.min(desired.len())];
    existing.iter().all(|existing| with_data.iter().any(|brick| location(brick) == *existing))
}

fn location(brick: &Brick) -> BrickLocation<'_> {
    (Some(&brick.node), brick.path.as_str())
}

/// Checks whether a volume's bricks can move to where the spec has them. Only paths on a single node may change.
fn relocation<'a>(
    desired: &'a Volume,
    volume: &gluster::VolumeInfo,
    gluster: &GlusterState,
    there: &[BrickLocation<'_>],
) -> BrickSetChange<'a> {
    let impossible = || BrickSetChange::Impossible(misplaced(desired, there));
    let Some(pairs) = pair_bricks(desired, volume, gluster).filter(|_| desired.is_redundant()) else {
        return impossible();
    };
    let moved = pairs.into_iter().filter(|(brick, existing)| brick.path.as_str() != existing.path);
    let moved: Vec<&Brick> = moved.map(|(brick, _)| brick).collect();
    let Some(first) = moved.first().filter(|_| !moved.iter().any(|brick| gluster.is_brick(brick))) else {
        return impossible();
    };
    match moved.iter().find(|brick| brick.node != first.node) {
        None => BrickSetChange::Move(&first.node),
        Some(other) => BrickSetChange::Impossible(format!(
            "its bricks on {} and {} are at other paths than in the spec, and only one node can be replaced at a time",
            first.node, other.node
        )),
    }
}

/// Splits bricks into replica or disperse sets, normalized so that the order of replicas does not affect comparison.
fn sets<'a>(shape: VolumeShape, bricks: &[BrickLocation<'a>]) -> Vec<Vec<BrickLocation<'a>>> {
    bricks.chunks(set_size(shape)).map(|set| sorted_replicas(shape, set)).collect()
}

/// Sorts the data bricks of a replica set for comparison. Arbiters and dispersed bricks stay, as their position
/// matters.
fn sorted_replicas<'a>(shape: VolumeShape, set: &[BrickLocation<'a>]) -> Vec<BrickLocation<'a>> {
    let mut set = set.to_vec();
    let arbiters = usize::try_from(shape.arbiter).unwrap_or(0);
    let data = if shape.disperse > 0 { 0 } else { set.len() - arbiters.min(set.len()) };
    set[..data].sort_unstable();
    set
}

fn misplaced(desired: &Volume, there: &[BrickLocation<'_>]) -> String {
    let is_desired = |at: &BrickLocation<'_>| desired.bricks.iter().any(|brick| location(brick) == *at);
    match there.iter().find(|at| !is_desired(at)) {
        Some((node, path)) => {
            format!("it has brick {}:{path}, which is not in the spec", node.map_or("?", |name| name.as_str()))
        }
        None => "its bricks are in another order, which would change its sets".to_owned(),
    }
}
