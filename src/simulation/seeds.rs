//! Derives all random choices of a simulation test from a seed, so that a failed test can be replayed.
//!
//! By default, a test runs a few seeds. `BRICKLAYER_SEEDS=N` runs the first N seeds on all processors,
//! `BRICKLAYER_SEEDS=A..B` the seeds from A to B - 1, and `BRICKLAYER_SEED=N` only seed N. Except in a replay of one
//! seed, each test also runs its seeds from [`super::failed_seeds`].

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::num::NonZero;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

/// A random number generator (splitmix64).
#[derive(Clone)]
pub struct Rng(u64);

impl Rng {
    pub fn new(seed: u64) -> Self {
        // Without this step, the first numbers of consecutive seeds would be related.
        let mut rng = Self(seed ^ 0x6c61_7773);
        rng.next();
        rng
    }

    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number from 0 to `limit` - 1. If `limit` is 0, the number is 0.
    pub fn below(&mut self, limit: usize) -> usize {
        usize::try_from(self.next() % limit.max(1) as u64).unwrap_or(0)
    }

    /// Returns true with a probability of `percent`.
    pub fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    /// A random element of `choices`.
    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        &choices[self.below(choices.len())]
    }

    /// Some of `choices`, each with a probability of `percent`.
    pub fn subset<T: Clone>(&mut self, percent: usize, choices: &[T]) -> Vec<T> {
        choices.iter().filter(|_| self.chance(percent)).cloned().collect()
    }
}

/// Parses `N` as the first N seeds, and `A..B` as the seeds from A to B - 1. An empty range would pass every test.
fn parse_range(text: &str) -> Option<Range<u64>> {
    let (start, end) = text.split_once("..").unwrap_or(("0", text));
    Some(start.parse().ok()?..end.parse().ok()?).filter(|range| !range.is_empty())
}

fn requested_range() -> Option<Range<u64>> {
    let text = env::var("BRICKLAYER_SEEDS").ok()?;
    Some(parse_range(&text).unwrap_or_else(|| panic!("BRICKLAYER_SEEDS must be like 2000 or 2000..4000, not `{text}`")))
}

fn replayed_seed() -> Option<u64> {
    let text = env::var("BRICKLAYER_SEED").ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("BRICKLAYER_SEED must be a number, not `{text}`")))
}

/// Calls `work` for each number below `count`. It uses all processors if `BRICKLAYER_SEEDS` is set. Otherwise it uses
/// one, because `cargo test` runs other tests at the same time.
pub fn for_each_number(count: u64, work: impl Fn(u64) + Sync) {
    let processors =
        if requested_range().is_some() { thread::available_parallelism() } else { Ok(NonZero::<usize>::MIN) };
    let next = AtomicU64::new(0);
    let run_worker = || {
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= count {
                return;
            }
            work(number);
        }
    };
    thread::scope(|scope| (0..processors.map_or(1, usize::from)).for_each(|_| drop(scope.spawn(run_worker))));
}

/// Checks `property` for `quick` seeds or those in `BRICKLAYER_SEEDS`, and for the seeds that have `failed` before.
/// `name` is the test's name, for the replay command in a failure.
#[expect(clippy::print_stderr, reason = "a long run reports each failure at once")]
pub fn check_seeds(quick: u64, failed: &[&[u64]], name: &str, property: fn(u64) -> Result<(), String>) {
    let seeds: Vec<u64> = if let Some(seed) = replayed_seed() {
        vec![seed]
    } else {
        let range = requested_range().unwrap_or(0..quick);
        let failed: BTreeSet<u64> = failed.concat().into_iter().filter(|seed| !range.contains(seed)).collect();
        failed.into_iter().chain(range).collect()
    };
    let failures = Mutex::new(BTreeMap::new());
    for_each_number(seeds.len() as u64, |number| {
        let seed = seeds[usize::try_from(number).expect("it is an index")];
        let result =
            catch_unwind(AssertUnwindSafe(|| property(seed))).unwrap_or_else(|_| Err("the test panicked".to_owned()));
        if let Err(message) = result {
            eprintln!("seed {seed} of {name} failed: {}", message.lines().next().unwrap_or_default());
            failures.lock().expect("no thread panics while it holds the lock").insert(seed, message);
        }
    });
    let failures = failures.into_inner().expect("no thread panics while it holds the lock");
    if let Some((seed, message)) = failures.first_key_value() {
        let seeds: Vec<&u64> = failures.keys().collect();
        panic!(
            "seed {seed}: {message}\nfailed seeds: {seeds:?}\n\
             to replay this seed: BRICKLAYER_SEED={seed} cargo test --lib {name} -- --include-ignored"
        );
    }
}
