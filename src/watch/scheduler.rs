//! The work queue of `watch`: decides which key, the spec file of a cluster, is reconciled next. A key never runs twice
//! at the same time, and the number of running keys is limited.
//!
//! A wake-up has no content: whatever caused it, everything about the key is checked again. So several wake-ups before
//! the key is due count as one, the earliest. A wake-up while the key runs is kept until it has finished.
//!
//! A run that waits for an unreachable node must not delay others. So a run counts towards the limit only at first.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

/// How long a cluster check counts towards the `--parallel` limit. Checking a cluster that answers takes less.
const COUNTS_FOR: Duration = Duration::from_secs(1);
/// How many slow cluster checks may run beyond the `--parallel` limit. Each one needs processes and open files.
const MAX_SLOW: usize = 64;

#[derive(Debug)]
pub struct Scheduler<K> {
    due: BTreeMap<K, Instant>,
    /// The running jobs by key, each with the time until which it counts towards `max_running`.
    running: BTreeMap<K, Instant>,
    max_running: usize,
}

impl<K: Ord + Clone> Scheduler<K> {
    #[must_use]
    pub fn new(max_running: usize) -> Self {
        Self { due: BTreeMap::new(), running: BTreeMap::new(), max_running }
    }

    /// Schedules the job `key` for the time `at`, unless it is already scheduled earlier.
    pub fn wake(&mut self, key: &K, at: Instant) {
        let due = self.due.entry(key.clone()).or_insert(at);
        *due = at.min(*due);
    }

    /// Marks the longest-due job as running and returns its key. `None` if no job is due or no slot is free at `now`.
    pub fn start_next(&mut self, now: Instant) -> Option<K> {
        let (at, key) = self.first()?;
        if at > now {
            return None;
        }
        let key = key.clone();
        self.due.remove(&key);
        self.running.insert(key.clone(), now + COUNTS_FOR);
        Some(key)
    }

    /// Frees the concurrency slot of the running job `key` at `now`, because the job will probably be slow.
    pub fn expect_slow(&mut self, key: &K, now: Instant) {
        if let Some(counts_until) = self.running.get_mut(key) {
            *counts_until = now;
        }
    }

    /// Records that the run of `key` has ended, so that it can run again.
    pub fn finish(&mut self, key: &K) {
        self.running.remove(key);
    }

    #[must_use]
    pub fn is_running(&self, key: &K) -> bool {
        self.running.contains_key(key)
    }

    /// Cancels the next scheduled run of `key`. A current run continues until [`finish`](Self::finish).
    pub fn cancel(&mut self, key: &K) {
        self.due.remove(key);
    }

    /// The earliest time at which a job is due and a slot is free. `None` if no job can start.
    #[must_use]
    pub fn next_start(&self) -> Option<Instant> {
        self.first().map(|(at, _)| at)
    }

    fn first(&self) -> Option<(Instant, &K)> {
        if self.running.len() >= self.max_running.saturating_add(MAX_SLOW) {
            return None;
        }
        let mut first: Option<(Instant, &K)> = None;
        for (key, at) in &self.due {
            // Times are much faster to compare than keys.
            if first.is_none_or(|(earliest, _)| *at < earliest) && !self.is_running(key) {
                first = Some((*at, key));
            }
        }
        first.map(|(at, key)| (self.full_until().map_or(at, |until| until.max(at)), key))
    }

    /// The time until which all `max_running` slots are taken, unless a job ends earlier. `None` with fewer jobs.
    fn full_until(&self) -> Option<Instant> {
        let mut ends: Vec<Instant> = self.running.values().copied().collect();
        ends.sort_unstable();
        ends.get(ends.len().checked_sub(self.max_running)?).copied()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn start_all(scheduler: &mut Scheduler<&'static str>) -> Vec<&'static str> {
        std::iter::from_fn(|| scheduler.start_next(Instant::now())).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_key_does_not_start_before_it_is_due() {
        let mut scheduler = Scheduler::new(8);
        scheduler.wake(&"a", Instant::now() + SECOND);
        assert!(start_all(&mut scheduler).is_empty());
        assert_eq!(scheduler.next_start(), Some(Instant::now() + SECOND));
        advance(SECOND).await;
        assert_eq!(start_all(&mut scheduler), ["a"]);
    }

    #[tokio::test(start_paused = true)]
    async fn several_wake_ups_start_a_key_once_at_the_earliest_time() {
        let mut scheduler = Scheduler::new(8);
        for seconds in [5, 1, 3] {
            scheduler.wake(&"a", Instant::now() + SECOND * seconds);
        }
        advance(SECOND).await;
        assert_eq!(start_all(&mut scheduler), ["a"]);
        scheduler.finish(&"a");
        advance(SECOND * 9).await;
        assert!(start_all(&mut scheduler).is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_key_that_wakes_up_while_it_runs_starts_again_after_it_has_finished() {
        let mut scheduler = Scheduler::new(8);
        scheduler.wake(&"a", Instant::now());
        assert_eq!(start_all(&mut scheduler), ["a"]);
        scheduler.wake(&"a", Instant::now());
        assert!(start_all(&mut scheduler).is_empty() && scheduler.next_start().is_none());
        scheduler.finish(&"a");
        assert_eq!(start_all(&mut scheduler), ["a"]);
    }

    #[tokio::test(start_paused = true)]
    async fn at_the_limit_the_key_that_was_due_first_starts_next() {
        let mut scheduler = Scheduler::new(2);
        for (index, key) in ["d", "c", "b", "a"].into_iter().enumerate() {
            scheduler.wake(&key, Instant::now() + Duration::from_millis(u64::try_from(index).unwrap()));
        }
        advance(SECOND).await;
        assert_eq!(start_all(&mut scheduler), ["d", "c"]);
        assert_eq!(scheduler.next_start(), Some(Instant::now() + COUNTS_FOR));
        scheduler.finish(&"c");
        assert_eq!(start_all(&mut scheduler), ["b"]);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_runs_do_not_count_but_have_a_limit_of_their_own() {
        let mut scheduler = Scheduler::new(2);
        (0..1000).for_each(|key| scheduler.wake(&key, Instant::now()));
        let mut started = Vec::new();
        for _ in 0..100 {
            started.push(std::iter::from_fn(|| scheduler.start_next(Instant::now())).count());
            advance(COUNTS_FOR).await;
        }
        assert_eq!((started.iter().max(), started.iter().sum()), (Some(&2), 2 + MAX_SLOW));
    }

    #[tokio::test(start_paused = true)]
    async fn a_cancelled_key_does_not_start() {
        let mut scheduler = Scheduler::new(2);
        scheduler.wake(&"a", Instant::now());
        scheduler.cancel(&"a");
        assert!(start_all(&mut scheduler).is_empty());
    }
}
