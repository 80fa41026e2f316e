//! Decides which backups expire. Simulated backups have no damaged pages, and only one timeline.

use crate::world::timestamps::{MONTHLY, turn};

const DAY: u64 = 86_400;

/// `recent`, `single` or `expired` for each backup, which is its time and whether it is a full one.
pub(super) fn fates(backups: &[(u64, bool)], [hours, daily, weekly, monthly]: [u64; 4], now: u64) -> Vec<&'static str> {
    let full = |index: usize| backups[..=index].iter().rposition(|(_, is_full)| *is_full).unwrap_or(0);
    let first = backups.iter().rposition(|(at, _)| at + hours * 3600 <= now).map_or(0, full);
    let mut fates = vec!["expired"; backups.len()];
    // Weeks begin on Monday, and 1970 began on a Thursday.
    for (count, period, shift) in [(daily, DAY, 0), (weekly, 7 * DAY, 3 * DAY), (monthly, MONTHLY.cast_unsigned(), 0)] {
        let mut last: Vec<usize> = (0..backups.len()).rev().filter(|it| period == DAY || backups[*it].1).collect();
        last.dedup_by_key(|index| turn((backups[*index].0 + shift).cast_signed(), period.cast_signed()));
        for (_, index) in (0..count).zip(last) {
            (fates[index], fates[full(index)]) = ("single", "single");
        }
    }
    for index in first..backups.len() {
        if !matches!(backups[index..], [(at, false), (next, false), ..] if at / DAY == next / DAY && at + 2 * DAY < now)
        {
            fates[index] = "recent";
        }
    }
    fates
}
