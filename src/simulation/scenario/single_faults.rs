//! Tries every fault at every command that sets up a small cluster. Each seed is one such run: the first seeds cover
//! all faults of one cluster, the next seeds those of a second cluster, and so on.

use std::sync::{Arc, Mutex};

use super::{Scenario, UndisturbedRun};
use crate::model::Effect;
use crate::simulation::harness::with_paused_clock;
use crate::transport::simulated::{Fault, Schedule};

const FAULTS_OF_CHANGES: &[Fault] = &[
    Fault::CrashBefore,
    Fault::CrashAfter,
    Fault::TimeoutBefore,
    Fault::TimeoutAfter,
    Fault::Lost,
    Fault::Garbage,
    Fault::Truncated,
    Fault::Busy,
];
const FAULTS_OF_QUERIES: &[Fault] = &[Fault::CrashAfter];

/// One fault at one command of an `apply`.
#[derive(Clone)]
pub struct SingleFault {
    undisturbed: Arc<(Scenario, UndisturbedRun)>,
    /// The sequence number of the command.
    command: u64,
    fault: &'static Fault,
}

impl SingleFault {
    pub fn of_seed(seed: u64) -> Result<Self, String> {
        /// The number of clusters so far, and all of their faults.
        static LISTED: Mutex<(u64, Vec<SingleFault>)> = Mutex::new((0, Vec::new()));
        let index = usize::try_from(seed).expect("the seed is small");
        let (clusters, faults) = &mut *LISTED.lock().expect("no undisturbed run panics");
        while faults.len() <= index {
            faults.extend(Self::all_of_cluster(*clusters)?);
            *clusters += 1;
        }
        Ok(faults[index].clone())
    }

    /// Each kind of fault at each changing command, and a crash at each query.
    fn all_of_cluster(number: u64) -> Result<Vec<Self>, String> {
        let scenario = Scenario::small(number);
        let run = with_paused_clock(scenario.undisturbed())?;
        let undisturbed = Arc::new((scenario, run));
        let mut all = Vec::new();
        for (command, effect) in (0..).zip(&undisturbed.1.effects) {
            let faults = if *effect == Effect::Changes { FAULTS_OF_CHANGES } else { FAULTS_OF_QUERIES };
            all.extend(faults.iter().map(|fault| Self { undisturbed: Arc::clone(&undisturbed), command, fault }));
        }
        Ok(all)
    }

    /// Checks that the run with this fault ends like the undisturbed one.
    pub async fn converges(&self) -> Result<(), String> {
        let Self { undisturbed, command, fault } = self;
        let (scenario, undisturbed) = &**undisturbed;
        let run =
            scenario.apply_with_faults(Schedule::none().and(*command, (*fault).clone()), command + 1, |_| ()).await;
        let result = run.and_then(|run| scenario.expect_same_result(&undisturbed.summary, &run));
        result.map_err(|message| format!("{fault:?} at command {command}: {message}"))
    }
}
