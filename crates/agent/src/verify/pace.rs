//! Limits the load that a job puts on the bricks.

use std::num::NonZeroU64;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::store::Progress;
use crate::system::time::{millis, seconds};

pub const BLOCK: u64 = 1 << 20;
/// Looking up a name counts like reading this many bytes.
pub const ENTRY_COST: u64 = 64 << 10;

/// The tests take no real pauses.
pub trait Clock: Send + Sync {
    /// Waits to keep the rate.
    fn throttle(&self, duration: Duration);
    /// Waits before a recheck.
    fn pause(&self, duration: Duration);
}

pub struct RealClock;

impl Clock for RealClock {
    fn throttle(&self, duration: Duration) {
        std::thread::sleep(duration);
    }

    fn pause(&self, duration: Duration) {
        std::thread::sleep(duration);
    }
}

/// All threads of a job share it.
pub struct Pace {
    rate: NonZeroU64,
    began: Instant,
    times: Mutex<Times>,
    pub clock: Arc<dyn Clock>,
    pub progress: Progress,
}

/// Both count from the start of the job.
#[derive(Default)]
struct Times {
    due: Duration,
    reported: Duration,
}

impl Pace {
    pub fn new(rate: NonZeroU64, clock: Arc<dyn Clock>, progress: Progress) -> Self {
        Self { rate, began: Instant::now(), times: Mutex::default(), clock, progress }
    }

    /// Also reports the progress, once a second.
    pub fn spend(&self, bytes: u64) {
        let mut times = self.times.lock().unwrap_or_else(PoisonError::into_inner);
        let now = self.began.elapsed();
        let cost = Duration::from_nanos(bytes.saturating_mul(1_000_000_000) / self.rate);
        // A slow period does not allow a burst afterwards.
        times.due = times.due.max(now.saturating_sub(millis(100))) + cost;
        let (wait, reports) = (times.due.checked_sub(now), now >= times.reported + seconds(1));
        if reports {
            times.reported = now;
        }
        drop(times);
        if let Some(wait) = wait {
            self.clock.throttle(wait);
        }
        if reports {
            // If the error lasts, the next change of the phase ends the job.
            _ = self.progress.report(|_| ());
        }
    }
}
