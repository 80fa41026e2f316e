//! Time limits that follow the speed of this node, and the heartbeat that goes on while the daemon waits.
//!
//! With fixed limits, a slow or overloaded node would give up the pause of every resync. The limits decide only when the
//! daemon tries something else.

use std::cell::Cell;
use std::time::Duration;

use sd_notify::NotifyState;

use crate::notes::{Note, Notes};
use crate::system::time::{self, millis, uptime};

const MOST_SLOWNESS: u32 = 16;
/// An ordinary machine queries Pacemaker and its disk in less time than this.
const ORDINARY_FACTS: Duration = millis(50);
const BEAT_INTERVAL: Duration = millis(2500);

pub struct Pace {
    notes: Notes,
    /// The factor for the limits: 1 on ordinary machines.
    slowness: u32,
    next_beat: Cell<Duration>,
}

impl Pace {
    pub fn new(notes: Notes) -> Self {
        Self { notes, slowness: 1, next_beat: Cell::default() }
    }

    pub fn scale(&self, limit: Duration) -> Duration {
        limit * self.slowness
    }

    /// Takes the time that the facts have needed. A fault must not prolong a pause, so the factor rises by only 1 each time.
    pub fn measure(&mut self, facts: Duration) {
        let measured = u32::try_from(facts.as_millis() / ORDINARY_FACTS.as_millis()).unwrap_or(u32::MAX);
        self.slowness = measured.min(self.slowness + 1).clamp(1, MOST_SLOWNESS);
    }

    /// Without it, `bricklayer status` distrusts the report, and systemd restarts the daemon.
    pub fn beat(&self) {
        let now = uptime();
        if now >= self.next_beat.get() {
            self.next_beat.set(now + BEAT_INTERVAL);
            _ = self.notes.write(Note::Heartbeat, now.as_secs());
            _ = sd_notify::notify(&[NotifyState::Watchdog]);
        }
    }

    /// Repeats the check until it succeeds, or the scaled limit is over.
    pub fn within(&self, limit: Duration, mut is_done: impl FnMut() -> bool) -> bool {
        time::within(self.scale(limit), || {
            self.beat();
            is_done()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_grow_only_after_many_slow_rounds() {
        let mut pace = Pace::new(Notes::of("none"));
        for (rounds, took, slowness) in [(1, 5000, 2), (30, 320, 6), (30, 9000, 16), (1, 20, 1)] {
            (0..rounds).for_each(|_| pace.measure(millis(took)));
            assert_eq!(pace.scale(millis(1)), millis(slowness));
        }
    }
}
