//! Clocks, and waiting.

use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

pub const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

pub const fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// The time since the boot, as in `/proc/uptime`. All processes share it.
pub fn uptime() -> Duration {
    clock_gettime(ClockId::Boottime).try_into().unwrap_or_default()
}

/// The seconds since 1970. The clock can be wrong.
pub fn unix_time() -> u64 {
    clock_gettime(ClockId::Realtime).tv_sec.try_into().unwrap_or_default()
}

/// The ctime that a file would get now, at the earliest. It lags behind [`unix_time`].
pub fn file_time() -> i64 {
    clock_gettime(ClockId::RealtimeCoarse).tv_sec
}

/// Repeats the check until it succeeds, or the time is over. The pauses grow from 1 ms to 50 ms.
pub fn within(limit: Duration, mut is_done: impl FnMut() -> bool) -> bool {
    let began = Instant::now();
    while !is_done() {
        if began.elapsed() >= limit {
            return false;
        }
        sleep((began.elapsed() / 4).clamp(millis(1), millis(50)));
    }
    true
}
