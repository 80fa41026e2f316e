//! Shares results among seeds and tests that would run the same scenario without faults. Runs are deterministic, so a
//! replayed seed gets the same result.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};

use super::{Scenario, UndisturbedRun};
use crate::simulation::harness::with_paused_clock;

/// How many results of each kind are kept. This limits the memory of soak tests.
const RESULTS_MAX: usize = 5000;

/// The results of runs, each computed by the first thread that needs it.
pub struct SharedResults<Key, T>(Mutex<BTreeMap<Key, Arc<OnceLock<T>>>>);

impl<Key: Ord, T: Clone> SharedResults<Key, T> {
    pub const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    /// The result of `run`, which must depend only on `key`.
    pub fn get_or_run(&self, key: Key, run: impl FnOnce() -> T) -> T {
        let mut results = self.0.lock().expect("no thread panics while it holds the lock");
        let result = if results.len() < RESULTS_MAX {
            Arc::clone(results.entry(key).or_default())
        } else {
            results.get(&key).cloned().unwrap_or_default()
        };
        drop(results);
        result.get_or_init(run).clone()
    }
}

impl Scenario {
    /// The random scenario of `seed`, and the result of applying it without faults.
    pub fn random_and_undisturbed(seed: u64) -> Result<(Self, Arc<UndisturbedRun>), String> {
        static RUNS: SharedResults<u64, Result<Arc<UndisturbedRun>, String>> = SharedResults::new();
        let scenario = Self::random(seed);
        let run = || with_paused_clock(scenario.undisturbed()).map(Arc::new);
        let undisturbed = RUNS.get_or_run(seed, run)?;
        Ok((scenario, undisturbed))
    }
}
