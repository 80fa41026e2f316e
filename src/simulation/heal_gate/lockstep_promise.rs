//! Runs the random faults against a volume in lockstep. After any of them:
//!
//! - Each acknowledged write is on every replica that the service uses, and the service never runs on two nodes.
//! - A node that can prove that its replica is current runs the service, however late fencing succeeds.
//! - Once all faults are repaired, the service runs again without a user, and both replicas are current.

use super::fault_run::{FaultRun, FencingMode, active_nodes};
use super::fixture::{FENCE_DEVICE, Fixture, NODES};
use super::lockstep_checks::LockstepChecks;
use crate::simulation::seeds::check_seeds;
use crate::simulation::{failed_seeds, node};
use crate::transport::simulated::FenceMode;

const STALE: &str = "uses a stale replica";

/// With the same seed, the faults are those of the tests without lockstep.
fn new_run(fixture: &Fixture, seed: u64) -> FaultRun<'_> {
    FaultRun::new(fixture, fixture.world_for(seed), LockstepChecks::new(fixture))
}

#[track_caller]
fn assert_fails(result: &Result<(), String>, violation: &str) {
    assert!(result.as_ref().is_err_and(|message| message.contains(violation)), "{result:?}");
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn lockstep_keeps_every_acknowledged_write_after_any_faults_and_the_service_recovers() {
    let name = "lockstep_keeps_every_acknowledged_write_after_any_faults_and_the_service_recovers";
    check_seeds(10, &[failed_seeds::LOCKSTEP, failed_seeds::HEAL_GATE].concat(), name, |seed| {
        let mut run = new_run(Fixture::in_lockstep(), seed);
        run.has_double_cuts = true;
        run.execute(seed)?;
        // These seeds have found faults of the heal gate's agent. A double cut would change what happens in them.
        if failed_seeds::HEAL_GATE.iter().any(|seeds| seeds.contains(&seed)) {
            new_run(Fixture::in_lockstep(), seed).execute(seed)?;
        }
        Ok(())
    });
}

#[test]
fn without_lockstep_the_same_faults_let_the_service_use_a_stale_replica() {
    for seed in [968, 3047] {
        assert_fails(&new_run(Fixture::with_gate(), seed).execute(seed), STALE);
    }
}

/// The promise assumes that fencing does not lie. So the checks must detect a loss of rows in lockstep, too.
#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn with_false_success_of_fencing_lockstep_loses_writes() {
    let lies = |seed| {
        let mut run = new_run(Fixture::in_lockstep(), seed);
        run.fencing = FencingMode::FalseSuccess;
        run.execute(seed).is_err_and(|message| message.contains(STALE))
    };
    assert!((0..2000).any(lies), "no seed fails, so the checks are too weak");
}

/// The active node loses power and stays off, and fencing fails for ten minutes.
fn fence_late(fixture: &Fixture) -> Result<(), String> {
    let mut run = new_run(fixture, 0);
    run.sim.world().cut_power(&node(NODES[0]), None);
    for (mode, seconds, active) in [(FenceMode::Fails, 600, &[][..]), (FenceMode::OnlyOff, 90, &[NODES[1]])] {
        run.sim.world().fence_modes.insert(FENCE_DEVICE.to_owned(), mode);
        (0..seconds).try_for_each(|_| run.advance_second())?;
        assert!(active_nodes(&run.sim.world()).iter().eq(active));
    }
    run.repair()
}

#[test]
fn only_in_lockstep_does_the_survivor_take_over_however_late_fencing_succeeds() {
    assert_eq!(fence_late(Fixture::in_lockstep()), Ok(()));
    assert_fails(&fence_late(Fixture::with_gate()), "node02 can prove that its replica is current");
}
