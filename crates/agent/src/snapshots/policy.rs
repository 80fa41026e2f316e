//! Decides which snapshots are taken, kept and removed. Each function gets them from the oldest on.
//!
//! They are kept by their number and not by their age, so neither a wrong clock nor a stopped service makes one expire.

use std::collections::BTreeMap;

use super::store::{Reason, Room, Snapshot};
use crate::layout::header::SnapshotCounts;

const HOUR: i64 = 3600;
const DAY: i64 = 24 * HOUR;
/// 1970 began on a Thursday, and a week begins on a Monday.
const WEEK_OFFSET: i64 = 3 * DAY;
/// So many of the snapshots that a person or an update has asked for are kept.
const MOST_REQUESTED: usize = 10;
/// `status` has a notice below 10 %, which snapshots must not cause.
const SCARCE_PERCENT: u64 = 12;
/// A step belongs to a flood if the largest one is at most so many times as large.
const FLOOD_RATIO: u64 = 20;

fn periods(counts: SnapshotCounts) -> [(i64, usize); 3] {
    [(HOUR, counts.hourly.into()), (DAY, counts.daily.into()), (7 * DAY, counts.weekly.into())]
}

fn period_of(time: i64, length: i64) -> i64 {
    (time + WEEK_OFFSET).div_euclid(length)
}

fn scheduled(all: &[Snapshot]) -> impl DoubleEndedIterator<Item = &Snapshot> {
    all.iter().filter(|it| it.note.reason == Reason::Schedule)
}

/// `evicted` is when a snapshot last had to make room. A replacement for it would keep the file that has filled the storage.
pub fn is_due(all: &[Snapshot], counts: SnapshotCounts, evicted: Option<i64>, now: i64) -> bool {
    let times = || scheduled(all).map(|it| it.taken).chain(evicted);
    let lacks = |length| times().all(|it| period_of(it, length) != period_of(now, length));
    periods(counts).into_iter().any(|(length, count)| count > 0 && lacks(length))
}

/// The first snapshot of each of the last hours, days and weeks stays.
pub fn expired(all: &[Snapshot], counts: SnapshotCounts) -> Vec<&Snapshot> {
    let is_requested = |it: &&Snapshot| matches!(it.note.reason, Reason::Manual | Reason::Update | Reason::Rollback);
    let mut kept: Vec<u64> = all.iter().rev().filter(is_requested).take(MOST_REQUESTED).map(|it| it.id).collect();
    for (length, count) in periods(counts) {
        let firsts: BTreeMap<_, _> = scheduled(all).rev().map(|it| (period_of(it.taken, length), it.id)).collect();
        let mut ids: Vec<u64> = firsts.into_values().collect();
        ids.sort_unstable();
        kept.extend(ids.iter().rev().take(count));
    }
    kept.extend(all.iter().filter(|it| it.note.held).map(|it| it.id));
    // The others are compared with the newest one.
    kept.extend(all.last().filter(|_| !kept.is_empty()).map(|it| it.id));
    all.iter().filter(|it| !kept.contains(&it.id)).collect()
}

/// The snapshot that has replaced the one at `index`. After a rollback, the files derive from its target again.
pub fn successor(all: &[Snapshot], index: usize) -> Option<&Snapshot> {
    all[index + 1..].iter().find(|it| all[index].note.undone || !it.note.undone)
}

/// The snapshots from the last one before the largest burst of changes on. That is searched in the last day, and after
/// the snapshot `accepted`.
pub fn burst(all: &[Snapshot], accepted: u64) -> &[Snapshot] {
    let Some(newest) = all.last() else { return all };
    let before_today = all.iter().rposition(|it| it.taken <= newest.taken - DAY).unwrap_or(0);
    let recent = &all[before_today.max(all.partition_point(|it| it.id < accepted))..];
    let largest = recent.iter().enumerate().max_by_key(|(_, it)| it.replaced().bytes);
    let Some((index, most)) = largest.map(|(index, it)| (index, it.replaced().bytes)).filter(|it| it.1 > 0) else {
        return &[];
    };
    let calm = recent[..index].iter().rposition(|it| it.replaced().bytes * FLOOD_RATIO < most);
    &recent[calm.map_or(0, |it| it + 1)..]
}

/// The last snapshot before the burst. If that was taken in its first moments, the one before it is still good.
pub fn last_good(all: &[Snapshot], accepted: u64) -> Vec<&Snapshot> {
    let burst = burst(all, accepted);
    let Some(first) = burst.first() else { return Vec::new() };
    let is_calm = |it: &&Snapshot| it.id >= accepted && it.replaced().bytes * FLOOD_RATIO < bytes(burst);
    all.iter().rfind(|it| it.id < first.id).filter(is_calm).into_iter().chain([first]).collect()
}

fn bytes<'a>(snapshots: impl IntoIterator<Item = &'a Snapshot>) -> u64 {
    snapshots.into_iter().map(|it| it.replaced().bytes).sum()
}

pub fn is_scarce(room: Room) -> bool {
    room.free < room.size / 100 * SCARCE_PERCENT
}

#[derive(Debug, PartialEq, Eq)]
pub enum Relief<'a> {
    /// The first of these that is not locked.
    Remove(Vec<&'a Snapshot>),
    /// Only the state before a flood is left to remove.
    Hold(Vec<&'a Snapshot>),
    /// The files themselves take the space, or a person has to decide.
    Nothing,
}

pub fn relief(all: &[Snapshot], accepted: u64, room: Room) -> Relief<'_> {
    let (good, noticeable) = (last_good(all, accepted), room.size / 100);
    // Only a probe shows that the newest one takes any space.
    let removable = all.iter().filter(|it| Some(*it) != all.last() || it.replaced().bytes > 0);
    let mut others: Vec<_> = removable.filter(|it| !it.note.held && !good.contains(it)).collect();
    others.sort_by_key(|it| !it.note.undone);
    if !is_scarce(room) {
        Relief::Nothing
    } else if bytes(others.iter().copied()) >= noticeable {
        Relief::Remove(others)
    } else if all.iter().all(|it| !it.note.held) && bytes(good.iter().copied()) >= room.free.max(noticeable) {
        Relief::Hold(good)
    } else {
        Relief::Nothing
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::snapshots::store::{Replaced, SnapshotNote};

    const COUNTS: SnapshotCounts = SnapshotCounts { hourly: 24, daily: 7, weekly: 4 };
    const GB: u64 = 1_000_000_000;
    /// Monday, 7 January 2030.
    const START: i64 = 1_893_974_400;

    fn snapshot(id: u64, taken: i64, reason: Reason) -> Snapshot {
        Snapshot {
            id,
            name: id.to_string(),
            taken,
            settings: None,
            note: SnapshotNote { reason, ..SnapshotNote::default() },
        }
    }

    /// One snapshot for each hour, of which the next has replaced so many GB, and then the newest.
    fn hourly(steps: &[u64]) -> Vec<Snapshot> {
        let of_step = |(hour, bytes): (u32, &u64)| {
            let mut it = snapshot(hour.into(), START + i64::from(hour) * HOUR, Reason::Schedule);
            it.note.replaced = Some(Replaced { by: it.id + 1, files: 1, bytes: bytes * GB });
            it
        };
        (0..).zip(steps.iter().chain(&[0])).map(of_step).collect()
    }

    fn ids(all: &[&Snapshot]) -> Vec<u64> {
        all.iter().map(|it| it.id).collect()
    }

    fn thin(all: &mut Vec<Snapshot>, counts: SnapshotCounts) {
        let gone = ids(&expired(all, counts));
        all.retain(|it| !gone.contains(&it.id));
    }

    fn run_schedule(all: &mut Vec<Snapshot>, counts: SnapshotCounts, times: impl Iterator<Item = i64>) {
        for now in times {
            if is_due(all, counts, None, now) {
                all.push(snapshot(all.last().map_or(0, |it| it.id + 1), now, Reason::Schedule));
                thin(all, counts);
            }
        }
    }

    /// Removes snapshots as the keeper does, and returns them and those that get a hold. No step has data of another.
    fn relieve(mut all: Vec<Snapshot>, accepted: u64, free_gb: u64) -> (Vec<u64>, Vec<u64>) {
        let (mut removed, mut free) = (Vec::new(), free_gb * GB);
        loop {
            let id = match relief(&all, accepted, Room { size: 1000 * GB, free }) {
                Relief::Remove(order) => order[0].id,
                Relief::Hold(held) => return (removed, ids(&held)),
                Relief::Nothing => return (removed, Vec::new()),
            };
            let index = all.iter().position(|it| it.id == id).unwrap();
            let gone = all.remove(index);
            match all[..index].last_mut().and_then(|it| it.note.replaced.as_mut()).filter(|_| !gone.note.undone) {
                Some(earlier) => earlier.bytes += gone.replaced().bytes,
                None => free += gone.replaced().bytes,
            }
            removed.push(id);
        }
    }

    #[test]
    fn hours_thin_out_to_days_and_weeks() {
        let (mut all, end) = (Vec::new(), START + 60 * DAY + 5 * HOUR);
        run_schedule(&mut all, COUNTS, (START..=end).step_by(1200));
        let hours: Vec<i64> = all.iter().map(|it| (it.taken - START) / HOUR).collect();
        let days = [35, 42, 49, 54, 55, 56, 57, 58, 59].map(|day| day * 24);
        assert_eq!(hours, days.into_iter().chain(59 * 24 + 6..=60 * 24 + 5).collect::<Vec<_>>());
    }

    #[test]
    fn a_wrong_clock_costs_one_snapshot_and_stops_none() {
        let mut all = Vec::new();
        let hours = |range: std::ops::Range<i64>| range.map(|hour| START + hour * HOUR);
        run_schedule(&mut all, COUNTS, hours(0..10).chain([START + 9000 * DAY, 0]).chain(hours(10..20)));
        assert_eq!(all.len(), 22);
    }

    #[test]
    fn without_a_schedule_only_requested_and_held_snapshots_stay() {
        let (none, mut all) = (SnapshotCounts::default(), hourly(&[0, 0]));
        assert!(!is_due(&[], none, None, START));
        all.push(snapshot(3, START, Reason::Backup));
        assert_eq!(ids(&expired(&all, none)), [0, 1, 2, 3]);
        all[1].note.held = true;
        all.extend((4..16).map(|id| snapshot(id, START, Reason::Manual)));
        assert_eq!(ids(&expired(&all, none)), [0, 2, 3, 4, 5]);
    }

    #[test]
    fn the_oldest_snapshots_make_room_unless_the_files_take_it() {
        assert_eq!(relieve(hourly(&[10; 40]), 0, 95), (vec![0, 1, 2], vec![]));
        assert_eq!(relieve(hourly(&[10; 40]), 0, 120), (vec![], vec![]));
        assert_eq!(relieve(hourly(&[1; 8]), 0, 20), (vec![], vec![]));
    }

    #[test]
    fn a_flood_holds_the_state_before_it_however_slow_it_is_and_however_full_the_storage_was() {
        for (flood, free) in [(&[280][..], 0), (&[20, 90, 90, 30], 50), (&[25; 12], 0), (&[30], 5)] {
            let (removed, held) = relieve(hourly(&[&[1; 30], flood].concat()), 0, free);
            assert_eq!(held, [29, 30], "{flood:?} has removed {removed:?}");
        }
    }

    #[test]
    fn accepted_changes_are_no_flood_and_undone_ones_go_first() {
        let mut all = hourly(&[20, 0, 0, 300, 0]);
        assert_eq!(relieve(all.clone(), 0, 0).1, [2, 3]);
        all[3].note.undone = true;
        assert_eq!((successor(&all, 2).unwrap().id, successor(&all, 3).unwrap().id), (4, 4));
        assert_eq!(relieve(all, 5, 0), (vec![3], vec![]));
    }
}
