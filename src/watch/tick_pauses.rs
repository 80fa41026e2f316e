//! Calculates the pause between two ticks (reconcile passes) of a watched cluster: interval, jitter and backoff.

use std::time::Duration;

use crate::model::{Plan, Report, Verdict, Work};
use crate::run::backoff::Jitter;

/// The pause after the first failure.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// The longest pause after repeated failures.
const LONGEST_PAUSE: Duration = Duration::from_secs(300);

/// After this time without a finished tick, the last one no longer counts as the current state. It exceeds each pause.
pub fn overdue_after(interval: Duration) -> Duration {
    interval.saturating_mul(YIELD + 1).saturating_add(LONGEST_PAUSE)
}

/// On a node, a pause lasts this many times as long as the tick before it, up to as many intervals.
const YIELD: u32 = 3;

/// How one tick, a reconcile pass of `watch` over one cluster, ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TickResult {
    UpToDate,
    /// The remaining changes are blocked, or this is a dry run.
    OutOfDate,
    /// The remaining steps only wait for something, such as a self-heal.
    Waiting {
        /// How long to wait before the next check.
        poll: Duration,
        /// Whether this reconcile pass completed any step.
        has_progress: bool,
    },
    /// A step or the whole reconcile pass failed, and may succeed later.
    Failed,
    /// The reconcile pass ended early, because the spec has changed or `watch` stops.
    Interrupted,
    /// The watched file has not yet contained a valid spec, so there is nothing to reconcile.
    NoSpec,
}

impl TickResult {
    #[must_use]
    pub fn of(report: &Report) -> Self {
        match report.verdict {
            Verdict::UpToDate => Self::UpToDate,
            Verdict::Blocked => Self::OutOfDate,
            Verdict::Failed => Self::Failed,
            Verdict::Unfinished => match shortest_poll(&report.left) {
                Some(poll) => Self::Waiting { poll, has_progress: !report.done.is_empty() },
                None => Self::Failed,
            },
        }
    }

    #[must_use]
    pub fn of_dry_run(plan: &Plan) -> Self {
        if plan.is_empty() { Self::UpToDate } else { Self::OutOfDate }
    }
}

/// The shortest poll interval of the plan's wait steps. `None` if there is none, or if a step is ready to run.
fn shortest_poll(plan: &Plan) -> Option<Duration> {
    if plan.ready().next().is_some() {
        return None;
    }
    let polls = plan.waiting().filter_map(|step| match &step.work {
        Work::Wait(wait) => Some(wait.poll),
        Work::Run(_) | Work::Blocked(_) => None,
    });
    polls.min()
}

/// Calculates the pauses between the reconcile passes of `watch` for one cluster.
#[derive(Debug)]
pub struct Pace {
    interval: Duration,
    jitter: Jitter,
    failures: u32,
    waits: u32,
    spreads_next_pause: bool,
    yields: bool,
}

impl Pace {
    /// Paces reconcile passes at `interval`. Each cluster needs its own jitter `seed`, so that passes do not coincide.
    #[must_use]
    pub fn new(interval: Duration, seed: u64) -> Self {
        Self { interval, jitter: Jitter::new(seed), failures: 0, waits: 0, spreads_next_pause: false, yields: false }
    }

    /// Gives the first regular pause much more jitter. All clusters start their first reconcile pass together, and
    /// would otherwise wait for each other at every interval.
    #[must_use]
    pub fn spread(self) -> Self {
        Self { spreads_next_pause: true, ..self }
    }

    /// On a node, a slow tick means that the cluster is busy, as in a failover or a first `apply`. Further observations
    /// would take the processor from the services.
    #[must_use]
    pub fn yielding(self, yields: bool) -> Self {
        Self { yields, ..self }
    }

    /// The pause after a tick that ended with `result` after the time `took`.
    ///
    /// # Guarantees
    /// The time from the start of one tick to the start of the next never exceeds the interval, except after a failure
    /// or a slow tick. Jitter only shortens it. While a cluster is stable, each pause is at least half of the interval.
    pub fn pause_after(&mut self, result: TickResult, took: Duration) -> Duration {
        let is_eager = matches!(result, TickResult::Interrupted | TickResult::Waiting { has_progress: true, .. });
        let least = if self.yields && !is_eager { took.min(self.interval) * YIELD } else { Duration::ZERO };
        self.usual_pause(result, took).max(least)
    }

    fn usual_pause(&mut self, result: TickResult, took: Duration) -> Duration {
        let Self { failures, waits, interval, jitter, spreads_next_pause, .. } = self;
        match result {
            TickResult::UpToDate | TickResult::OutOfDate | TickResult::NoSpec => {
                (*failures, *waits) = (0, 0);
                let share = if std::mem::take(spreads_next_pause) { 1.0 } else { 0.1 };
                let every = interval.mul_f64(1.0 - share) + jitter.randomize(interval.mul_f64(share));
                every.saturating_sub(took).max(*interval / 2)
            }
            TickResult::Waiting { poll, has_progress } => {
                // Long waits are checked less often, so the delay stays in proportion to the wait.
                (*failures, *waits) = (0, if has_progress { 0 } else { *waits });
                let pause = doubled(poll, *waits).min(*interval);
                *waits += 1;
                pause
            }
            TickResult::Failed => {
                *waits = 0;
                let pause = doubled(FIRST_PAUSE, *failures).min(LONGEST_PAUSE);
                *failures += 1;
                jitter.randomize(pause)
            }
            TickResult::Interrupted => Duration::ZERO,
        }
    }

    /// Resets the backoff, because earlier failures may not apply to a new spec.
    pub fn reset(&mut self) {
        (self.failures, self.waits) = (0, 0);
    }
}

/// Doubles `pause` this many times.
fn doubled(pause: Duration, times: u32) -> Duration {
    pause.saturating_mul(1_u32.checked_shl(times).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_secs(30);
    const TOOK: Duration = Duration::ZERO;

    #[test]
    fn clusters_that_are_up_to_date_are_checked_every_interval_at_different_times() {
        let mut pauses: Vec<Duration> =
            (0..20).map(|seed| Pace::new(INTERVAL, seed).pause_after(TickResult::UpToDate, TOOK)).collect();
        assert!(pauses.iter().all(|pause| *pause <= INTERVAL && *pause >= INTERVAL.mul_f64(0.9)), "{pauses:?}");
        pauses.sort();
        pauses.dedup();
        assert!(pauses.len() > 15, "{pauses:?}");
    }

    #[test]
    fn only_the_first_pause_spreads_the_clusters_over_half_of_the_interval() {
        let mut paces: Vec<Pace> = (0..100).map(|seed| Pace::new(INTERVAL, seed).spread()).collect();
        let mut shortest = || paces.iter_mut().map(|pace| pace.pause_after(TickResult::UpToDate, TOOK).as_secs()).min();
        assert_eq!([shortest(), shortest()], [Some(15), Some(28)]);
    }

    #[test]
    fn the_interval_includes_the_tick_but_the_pause_is_at_least_half_of_it() {
        let pause_after =
            |took: u64| Pace::new(INTERVAL, 1).pause_after(TickResult::UpToDate, Duration::from_secs(took));
        assert_eq!(pause_after(0), pause_after(4) + Duration::from_secs(4));
        assert_eq!(pause_after(400), INTERVAL / 2);
    }

    #[test]
    fn on_a_busy_node_the_pause_grows_with_the_tick_unless_steps_make_progress() {
        let pause = |result, took| {
            Pace::new(INTERVAL, 1).yielding(true).pause_after(result, Duration::from_secs(took)).as_secs()
        };
        let waiting = |has_progress| TickResult::Waiting { poll: Duration::from_secs(1), has_progress };
        assert!(pause(TickResult::UpToDate, 2) <= 28);
        assert_eq!([20, 400].map(|took| pause(TickResult::OutOfDate, took)), [60, 90]);
        assert_eq!([false, true].map(|has_progress| pause(waiting(has_progress), 5)), [15, 1]);
    }

    #[test]
    fn pauses_after_failures_grow_to_a_maximum_until_a_success_or_a_new_spec() {
        let mut pace = Pace::new(INTERVAL, 1);
        let mut longest = FIRST_PAUSE;
        for _ in 0..70 {
            let pause = pace.pause_after(TickResult::Failed, TOOK);
            assert!(pause <= longest && pause >= longest / 2, "{pause:?} of {longest:?}");
            longest = (longest * 2).min(LONGEST_PAUSE);
        }
        pace.reset();
        assert!(pace.pause_after(TickResult::Failed, TOOK) <= FIRST_PAUSE);
        assert!(pace.pause_after(TickResult::Failed, TOOK) >= FIRST_PAUSE);
        pace.pause_after(TickResult::UpToDate, TOOK);
        assert!(pace.pause_after(TickResult::Failed, TOOK) <= FIRST_PAUSE);
    }

    #[test]
    fn the_longer_a_wait_takes_the_less_often_it_is_checked() {
        let poll = Duration::from_secs(2);
        let mut pace = Pace::new(INTERVAL, 1);
        let waiting = |has_progress| TickResult::Waiting { poll, has_progress };
        let pauses: Vec<u64> = (0..6).map(|_| pace.pause_after(waiting(false), TOOK).as_secs()).collect();
        assert_eq!(pauses, [2, 4, 8, 16, 30, 30]);
        assert_eq!(pace.pause_after(waiting(true), TOOK), poll);
    }
}
