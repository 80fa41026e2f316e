//! Notices a disk that stalls again and again, although never for long enough to count as down.
//!
//! Its brick then counts as failing, so the service goes on without it. A load that slows both disks down does not count.

use std::collections::VecDeque;
use std::time::Duration;

use crate::system::time::seconds;

/// A probe that takes so long is a stall.
const SHORTEST_STALL: Duration = seconds(4);
const WINDOW: Duration = seconds(60);
/// The disk may stall for so long within the window.
const MOST_STALLED: Duration = seconds(25);
/// It is taken back this long after its last stall. That doubles each time, until it has worked for a day.
const FIRST_WAIT: Duration = seconds(60);
const MOST_DOUBLINGS: u32 = 6;
const GOOD_CONDUCT: Duration = seconds(86_400);

#[derive(Default)]
pub struct Stalls {
    /// The start and the end of each one since both replicas are current.
    recent: VecDeque<(Duration, Duration)>,
    last: Option<Duration>,
    /// How often the disk was left behind, and when that last happened.
    strikes: (u32, Duration),
    pub is_left_behind: bool,
}

/// What the disk is needed for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Both replicas are current, and the peer's disk has no stalls.
    Spare,
    /// It has the only current replica.
    Needed,
    Other,
}

impl Stalls {
    pub fn is_sluggish(&self, now: Duration) -> bool {
        self.last.is_some_and(|it| now < it + WINDOW)
    }

    /// Takes the start of the probe that is under way. Returns whether the disk is left behind from now on.
    pub fn observe(&mut self, now: Duration, probe: Option<Duration>, role: Role) -> bool {
        if let Some(began) = probe.filter(|it| now >= *it + SHORTEST_STALL) {
            self.recent.retain(|it| it.0 != began);
            self.recent.push_back((began, now));
            self.last = Some(now);
        }
        self.recent.retain(|it| role == Role::Spare && now < it.1 + WINDOW);
        let wait = FIRST_WAIT * (1 << self.strikes.0.saturating_sub(1).min(MOST_DOUBLINGS));
        self.is_left_behind &= role != Role::Needed && self.last.is_some_and(|it| now < it + wait);
        let stalled: Duration = self.recent.iter().map(|(began, end)| end.saturating_sub(*began)).sum();
        let begins = !self.is_left_behind && stalled > MOST_STALLED;
        if begins {
            let before = if now < self.strikes.1 + GOOD_CONDUCT { self.strikes.0 } else { 0 };
            (self.is_left_behind, self.strikes) = (true, (before + 1, now));
        }
        begins
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Probes follow each other, and each takes `length` seconds. Returns the seconds in which the disk is left behind.
    fn run(stalls: &mut Stalls, times: std::ops::Range<u64>, length: u64, role: Role) -> Vec<u64> {
        let observe = |now: &u64| {
            stalls.observe(seconds(*now), Some(seconds(now - now % length)), role);
            stalls.is_left_behind
        };
        times.filter(observe).collect()
    }

    #[test]
    fn a_disk_that_keeps_stalling_is_left_behind_and_waits_twice_as_long_the_next_time() {
        let mut stalls = Stalls::default();
        for (start, wait) in [(0, 60), (1400, 120)] {
            assert_eq!(run(&mut stalls, start..start + 140, 14, Role::Spare).first(), Some(&(start + 27)));
            assert_eq!(run(&mut stalls, start + 140..start + 1400, 1, Role::Other).len(), wait - 1);
        }
    }

    #[test]
    fn short_stalls_a_single_one_and_those_of_both_disks_do_not_count() {
        for (end, length, role) in
            [(600, 4, Role::Spare), (19, 19, Role::Spare), (600, 14, Role::Other), (600, 14, Role::Needed)]
        {
            assert_eq!(run(&mut Stalls::default(), 0..end, length, role), [0; 0]);
        }
    }
}
