//! The arithmetic of volume shapes: how many bricks form a set, and how many of them a client needs.

use super::Volume;
use crate::tools::gluster::{self, VolumeShape};

impl Volume {
    /// The replica, arbiter, disperse and redundancy counts of a volume in the spec.
    pub(crate) fn shape(&self) -> VolumeShape {
        let disperse = self.disperse.unwrap_or(0);
        VolumeShape {
            replica: self.replica.unwrap_or(1),
            arbiter: self.arbiter.unwrap_or(0),
            disperse,
            redundancy: if disperse > 0 { self.redundancy.unwrap_or(1) } else { 0 },
        }
    }

    /// The number of bricks in each replica or disperse set of the volume.
    pub(crate) fn set_size(&self) -> usize {
        set_size(self.shape())
    }

    /// All bricks but the arbiters.
    pub(crate) fn data_bricks(&self) -> impl Iterator<Item = &super::Brick> {
        let with_data = self.set_size() - usize::from(self.shape().arbiter > 0);
        self.bricks.chunks(self.set_size()).flat_map(move |set| set.iter().take(with_data))
    }

    /// How many bricks of a set a client must reach; none if clients can continue with any single brick.
    pub(crate) fn client_quorum(&self) -> Option<usize> {
        if self.may_diverge() || self.uses_lockstep() {
            return None;
        }
        let options = self.configured_options();
        let is_fixed = options.get("cluster.quorum-type").is_some_and(|kind| kind.eq_ignore_ascii_case("fixed"));
        let fixed = options.get("cluster.quorum-count").filter(|_| is_fixed).and_then(|count| count.parse().ok());
        let shape = self.shape();
        Some(fixed.filter(|_| shape.disperse == 0).unwrap_or_else(|| bricks_needed(shape, set_size(shape))))
    }
}

/// The replica, arbiter, disperse and redundancy counts of an existing volume.
pub(crate) fn of_existing(volume: &gluster::VolumeInfo) -> VolumeShape {
    let gluster::VolumeInfo { replica, arbiter, disperse, redundancy, .. } = *volume;
    VolumeShape { replica, arbiter, disperse, redundancy }
}

/// Formats the layout of a volume for messages: `replica 2`, `2 x replica 3 arbiter 1`.
pub(crate) fn describe(shape: VolumeShape, bricks: usize) -> String {
    let sets = bricks / set_size(shape);
    let one = match shape {
        VolumeShape { disperse: 0, replica: 1, .. } => return format!("distributed over {bricks}"),
        VolumeShape { disperse: 0, arbiter: 0, replica, .. } => format!("replica {replica}"),
        VolumeShape { disperse: 0, replica, arbiter, .. } => format!("replica {replica} arbiter {arbiter}"),
        VolumeShape { disperse, redundancy, .. } => format!("disperse {disperse} redundancy {redundancy}"),
    };
    if sets == 1 { one } else { format!("{sets} x {one}") }
}

/// How many of the `size` bricks in a replica or disperse set must be online for clients to read and write.
pub(crate) fn bricks_needed(shape: VolumeShape, size: usize) -> usize {
    match (shape.disperse, size) {
        (0, 0..=2) => 1,
        (0, size) => size / 2 + 1,
        (_, size) => size.saturating_sub(usize::try_from(shape.redundancy).unwrap_or(0)),
    }
}

/// The number of bricks in each replica or disperse set. It is 1 for a plain distributed volume.
pub(crate) fn set_size(shape: VolumeShape) -> usize {
    let size = if shape.disperse > 0 { shape.disperse } else { shape.replica };
    usize::try_from(size.max(1)).unwrap_or(1)
}

/// How many entries of a volume are to heal. `counts` has, for each brick, how many entries it lists as stale on
/// others.
///
/// All up-to-date bricks of a set list the same entries, so the longest list of a set is the number for that set.
pub(crate) fn entries_to_heal(shape: VolumeShape, counts: &[Option<u64>]) -> u64 {
    counts.chunks(set_size(shape)).map(|set| set.iter().flatten().max().copied().unwrap_or(0)).sum()
}

/// Whether clients can still read and write a replica or disperse set with only `left` of its `size` bricks online.
///
/// With `cluster.quorum-type: auto`, half of an even number is enough only if the `first` brick is among them.
pub(crate) fn stays_usable(volume: &gluster::VolumeInfo, size: usize, left: usize, first: bool) -> bool {
    let option = |name: &str| volume.options.get(name).map(|value| value.to_ascii_lowercase());
    let quorum = match option("cluster.quorum-type").as_deref() {
        Some("auto") if !first && left * 2 == size => return false,
        Some("fixed") => option("cluster.quorum-count").and_then(|count| count.parse().ok()).unwrap_or(size),
        _ => 0,
    };
    left >= bricks_needed(of_existing(volume), size).max(quorum)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quorum_count_applies_only_to_a_fixed_quorum() {
        for (kind, bricks) in [("fixed", 3), ("auto", 2)] {
            let volume = serde_json::json!({
                "replica": 3,
                "bricks": ["a:/brick", "b:/brick", "c:/brick"],
                "options": { "cluster.quorum-type": kind, "cluster.quorum-count": "3" },
            });
            assert_eq!(serde_json::from_value::<Volume>(volume).unwrap().client_quorum(), Some(bricks), "{kind}");
        }
    }
}
