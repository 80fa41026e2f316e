//! Finds pauses and lost writes in the logs of the clients. Times are milliseconds since 1970.

use std::ops::Range;

/// Consecutive writes of one series. A client begins a new series after each error.
#[derive(Clone, Debug)]
pub(super) struct NumberRange {
    pub(super) series: String,
    pub(super) first: u64,
    pub(super) last: u64,
}

impl NumberRange {
    fn shared_with(&self, other: &Self) -> u64 {
        let end = self.last.min(other.last).saturating_add(1);
        if self.series == other.series { end.saturating_sub(self.first.max(other.first)) } else { 0 }
    }
}

/// Writes that were acknowledged without a pause.
#[derive(Clone, Debug)]
pub(super) struct Burst {
    pub(super) numbers: NumberRange,
    pub(super) from: i64,
    pub(super) to: i64,
}

pub(super) fn acknowledged(bursts: &[Burst]) -> u64 {
    bursts.iter().map(|burst| burst.numbers.shared_with(&burst.numbers)).sum()
}

pub(super) fn lost(bursts: &[Burst], stored: &[NumberRange]) -> u64 {
    let kept = bursts.iter().flat_map(|burst| stored.iter().map(|range| burst.numbers.shared_with(range)));
    acknowledged(bursts).saturating_sub(kept.sum())
}

/// The longest time without an acknowledgement on any node, of those that overlap `window`.
pub(super) fn longest_pause(bursts: &[Burst], window: Range<i64>) -> Option<Range<i64>> {
    let mut times: Vec<(i64, i64)> = bursts.iter().map(|burst| (burst.from, burst.to)).collect();
    times.sort_unstable();
    let mut last = times.first()?.1;
    let gaps = times.into_iter().map(|(from, to)| {
        let gap = last..from;
        last = last.max(to);
        gap
    });
    gaps.filter(|gap| !gap.is_empty() && gap.end > window.start && gap.start < window.end).max_by_key(length)
}

pub(super) fn length(time: &Range<i64>) -> u64 {
    u64::try_from(time.end - time.start).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(series: &str, first: u64, last: u64) -> NumberRange {
        NumberRange { series: series.to_owned(), first, last }
    }

    #[test]
    fn a_stored_write_without_an_acknowledgement_does_not_hide_a_lost_one() {
        let bursts = [range("a", 1, 10), range("b", 1, 5)].map(|numbers| Burst { numbers, from: 0, to: 0 });
        assert_eq!(lost(&bursts, &[range("a", 1, 11), range("b", 1, 5)]), 0);
        assert_eq!(lost(&bursts, &[range("a", 1, 3), range("a", 5, 8), range("b", 1, 50)]), 3);
        assert_eq!(lost(&bursts, &[]), 15);
    }

    #[test]
    fn a_pause_is_a_time_in_which_no_node_writes() {
        let times = [(90, 95), (0, 50), (10, 20), (55, 60)];
        let bursts = times.map(|(from, to)| Burst { numbers: range("a", 1, 1), from, to });
        assert_eq!(longest_pause(&bursts, 0..55), Some(50..55));
        assert_eq!(longest_pause(&bursts, 55..100), Some(60..90));
        assert_eq!(longest_pause(&bursts, 0..50), None);
    }
}
