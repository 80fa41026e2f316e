//! Decides when the server closes a shard.
//!
//! The first write to a shard waits until the bricks have listed it, and closing it takes another flush of their disks.
//! But an open shard keeps a healer waiting, delays a stop, and is compared after a crash.

use std::time::Duration;

use crate::system::time::seconds;

pub const MOST_OPEN: usize = 1024;
/// While both replicas in lockstep are current, so many shards stay open for longer. They hold 8 GiB.
const MOST_WARM: usize = 512;
/// Without lockstep, only a new descriptor reaches a brick that has returned.
const USUAL: Age = Age { idle: seconds(1), open: seconds(10) };
/// The list of changes can keep all writes to a busy shard until it is closed.
const WARM: Age = Age { idle: seconds(10), open: seconds(60) };

#[derive(Clone, Copy)]
pub struct Age {
    /// Since its last write, or since it was opened.
    pub idle: Duration,
    pub open: Duration,
}

/// Takes the number and the age of each open shard.
pub fn due(mut shards: Vec<(u64, Age)>, keeps_warm: bool) -> impl Iterator<Item = u64> {
    shards.sort_by_key(|it| it.1.idle);
    shards.into_iter().enumerate().filter_map(move |(rank, (number, age))| {
        let limit = if keeps_warm && rank < MOST_WARM { WARM } else { USUAL };
        (age.idle > limit.idle || age.open > limit.open).then_some(number)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system::time::millis;

    #[test]
    fn only_the_most_recent_shards_stay_warm_and_none_for_good() {
        let age = |idle, open| Age { idle: millis(idle), open: seconds(open) };
        let few = vec![(1, age(0, 5)), (2, age(0, 11)), (3, age(0, 61)), (4, age(2000, 5)), (5, age(11_000, 12))];
        assert_eq!([false, true].map(|it| due(few.clone(), it).collect::<Vec<_>>()), [vec![2, 3, 4, 5], vec![3, 5]]);
        let many = (0..514).rev().map(|it| (it, age(2000 + it, 5))).collect();
        assert_eq!(due(many, true).collect::<Vec<_>>(), [512, 513]);
    }
}
