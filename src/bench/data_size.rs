//! Chooses the size of a benchmark. It must never fill the volume or the memory of a running service.

use super::error::BenchError;
use crate::bench::testbed::Capacity;

/// The size of the smallest database. All sizes in this file are in MiB.
const SMALLEST: u64 = 15;
const LARGE_FILE: u64 = 256;
/// A replicated volume loads this in about 20 s.
const DATABASE: u64 = 150;
/// A fixed allowance in MiB, added to a benchmark's estimated need for disk space and for memory.
const OVERHEAD: u64 = 64;
/// The MiB of WAL that a database is assumed to write per second (20,000 transactions).
const WAL_PER_SECOND: u64 = 10;

/// The default benchmark size in MiB.
pub(super) fn default(capacity: &Capacity) -> u64 {
    if capacity.cache_size == 0 { LARGE_FILE } else { DATABASE }
}

/// Chooses the benchmark size in MiB. The default is halved until it fits; a requested size that does not fit is an
/// error. `seconds` is the duration of one run.
pub(super) fn choose(requested: Option<u64>, capacity: &Capacity, seconds: u64) -> Result<u64, BenchError> {
    let first = requested.unwrap_or_else(|| default(capacity));
    let Some((resource, needed, available)) = shortage(first, capacity, seconds) else { return Ok(first) };
    let mut smaller =
        std::iter::successors(Some(first / 2), |size| Some(size / 2)).take_while(|size| *size >= SMALLEST);
    match smaller.find(|size| shortage(*size, capacity, seconds).is_none()) {
        Some(size) if requested.is_none() => Ok(size),
        fits => Err(BenchError::TooLarge { size: first, resource, needed, available, fits }),
    }
}

/// Halves the size of a database until it loads in about 30 s. Measured: one MiB takes as long as 70 synced writes.
pub(super) fn for_latency(mut size: u64, write_ms: f64) -> u64 {
    while size / 2 >= SMALLEST && f64::from(u32::try_from(size).unwrap_or(u32::MAX)) * 70.0 * write_ms > 30_000.0 {
        size /= 2;
    }
    size
}

/// The first of volume space, local space and memory that is too small for a benchmark, with MiB needed and available.
fn shortage(size: u64, capacity: &Capacity, seconds: u64) -> Option<(&'static str, u64, u64)> {
    // `log_size` is a soft limit.
    let wal = (2 * size + WAL_PER_SECOND * seconds).min(capacity.log_size * 3 / 2);
    let one_side = size + size / 4 + wal + OVERHEAD;
    let local = if capacity.is_brick_disk { 2 * one_side } else { one_side };
    // The service may not have touched all of its own cache yet. The rest is for sorts and server processes.
    let memory = size.min(capacity.cache_size) * 5 / 2 + OVERHEAD;
    [
        ("space on the volume", one_side, capacity.volume.unwrap_or_default()),
        ("space on the local disk", local, capacity.local),
        ("memory", memory, capacity.memory),
    ]
    .into_iter()
    .find(|(_, needed, available)| needed > available)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn database(space: u64) -> Capacity {
        let (cache_size, log_size, memory) = (1024, 1024, 4096);
        Capacity { volume: Some(space), local: space, memory, cache_size, log_size, ..Capacity::default() }
    }

    #[test]
    fn the_default_size_shrinks_until_it_fits() {
        assert_eq!(choose(None, &database(7000), 30), Ok(150));
        assert_eq!(choose(None, &Capacity { is_brick_disk: true, ..database(1300) }, 30), Ok(75));
        assert_eq!(choose(None, &Capacity { memory: 200, ..database(7000) }, 30), Ok(37));
        assert!(matches!(choose(None, &database(100), 30), Err(BenchError::TooLarge { fits: None, .. })));
    }

    #[test]
    fn a_slow_volume_gets_a_smaller_database() {
        assert_eq!([1.9, 5.0, 37.0].map(|ms| for_latency(DATABASE, ms)), [150, 75, 18]);
    }

    #[test]
    fn a_requested_size_is_never_changed() {
        assert_eq!(choose(Some(100), &database(7000), 30), Ok(100));
        let refused = choose(Some(8000), &database(7000), 30);
        assert!(matches!(refused, Err(BenchError::TooLarge { fits: Some(4000), .. })), "{refused:?}");
    }
}
