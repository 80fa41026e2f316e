//! Simulation tests of a service on two replicas under random faults. A client writes all the time through the node
//! that runs the service. [`lockstep_promise`] has the tests for a volume in lockstep.
//!
//! The tests here are for a volume without lockstep, which only the heal gate's agent protects. Its client waits for a
//! silent brick until the ping-timeout, and then writes alone. So the agent promises less:
//!
//! - The service never runs on two nodes, and never starts if its node has reached only stale replicas for some seconds.
//! - A running service that loses the last up-to-date replica can write to the stale one. The agent then stops it, if
//!   the agent has been running on that node since the first replica became stale. A user must choose a replica.
//! - The agent does not stop the service while its replica is up to date.
//! - If the active node was fenced in time, the other node takes over soon, if reports have confirmed its replica since
//!   the last cut of the storage network.
//! - The service runs again after all faults are repaired, unless each replica misses rows.
//!
//! The agent promises nothing if Corosync fails within seconds after the storage network. Other tests prove that these
//! checks can fail: they repeat the faults without a heal gate, and with heal gates that each lack one rule.

mod fault_injector;
mod fault_run;
mod fixture;
mod gate_checks;
mod lockstep_checks;
mod lockstep_promise;
mod script_comparison;
mod simulated_clients;
mod takeover_deadline;

use fault_run::{FaultRun, FencingMode};
use fixture::Fixture;
use gate_checks::GateChecks;

use super::seeds::{self, check_seeds};
use super::{failed_seeds, harness};
use crate::model::{Request, ServiceName, Verdict};
use crate::transport::simulated::{GateRule, Simulated, World};

/// Injects random faults into a simulated cluster. `removed` disables one rule of the heal gate.
fn run_faults(fixture: &Fixture, removed: Option<GateRule>, fencing: FencingMode, seed: u64) -> Result<(), String> {
    let world = World { gate_without: removed, ..fixture.world_for(seed) };
    let checks = GateChecks::new(fixture, &world, fencing);
    let mut run = FaultRun::new(fixture, world, checks);
    run.fencing = fencing;
    run.execute(seed)
}

/// Substrings of the test failures for a service that ran on a stale replica, or was stopped although healthy.
const HARM: [&str; 2] = ["a stale replica", "the heal gate stops the service"];
/// A substring of the test failure for a heal gate that needlessly keeps the service from running.
const OUTAGE: [&str; 1] = ["no node runs the service"];

/// Seeds that detect the removal of `FencingDeadline` and `MonitorDetectsLoss`. Trying them first only saves time.
const RARE_SEEDS: [u64; 2] = [292, 763];

/// Whether random faults fail the simulation with one of the `expected` messages within the first 2000 seeds.
fn causes(fixture: &Fixture, removed: Option<GateRule>, expected: &[&str]) -> bool {
    let seeds = RARE_SEEDS.into_iter().chain(0..2000);
    let mut failures = seeds.filter_map(|seed| run_faults(fixture, removed, FencingMode::Reliable, seed).err());
    failures.any(|message| expected.iter().any(|part| message.contains(part)))
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn the_heal_gate_prevents_a_start_from_a_stale_replica_after_any_faults_and_the_service_recovers() {
    let name = "the_heal_gate_prevents_a_start_from_a_stale_replica_after_any_faults_and_the_service_recovers";
    check_seeds(10, failed_seeds::HEAL_GATE, name, |seed| {
        run_faults(Fixture::with_gate(), None, FencingMode::Reliable, seed)
    });
}

/// A heal gate cannot make up for a fence device that reports success although the node still runs: both nodes then run
/// the service, each on its own replica. Even then, no service starts from a replica that another member reports as
/// stale. One instance stops when the nodes reconnect, and the cluster recovers unless it is in split-brain.
#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn with_false_success_of_fencing_no_service_starts_from_a_replica_that_is_known_to_be_stale() {
    let name = "with_false_success_of_fencing_no_service_starts_from_a_replica_that_is_known_to_be_stale";
    check_seeds(10, failed_seeds::FALSE_FENCING, name, |seed| {
        run_faults(Fixture::with_gate(), None, FencingMode::FalseSuccess, seed)
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn the_simulated_agent_makes_the_same_decisions_as_the_script() {
    // Each seed has 25 events.
    check_seeds(
        20,
        &[],
        "the_simulated_agent_makes_the_same_decisions_as_the_script",
        script_comparison::check_decisions,
    );
}

#[test]
fn the_comparison_with_the_script_covers_every_rule_of_the_heal_gate() {
    for rule in GateRule::ALL {
        let changes_decision =
            |seed| script_comparison::simulate(Some(rule), seed) != script_comparison::simulate(None, seed);
        assert!((0..2000).any(changes_decision), "{rule:?}");
    }
}

/// The agent's parameter `patience`: the deadline for fencing, after which a lost node may have written alone.
fn fencing_deadline_ms(sim: &Simulated) -> u64 {
    let world = sim.world();
    let config = fault_run::cib_of(&world, fixture::NODES[0]).expect("Pacemaker runs").configuration.config();
    let agent =
        config.primitives().find(|primitive| primitive.id == fixture::GATE).expect("the heal gate is configured");
    agent.parameters["patience"].parse().expect("the value is a number")
}

#[test]
fn a_longer_ping_timeout_takes_effect_only_after_the_service_was_restarted() {
    let before = Fixture::with_short_ping_timeout();
    let spec = &Fixture::with_gate().spec;
    let sim = Simulated::new(before.world);
    let short = fencing_deadline_ms(&sim);
    let apply = |request| {
        let report = harness::run(&sim, spec, request).expect("there are no faults");
        assert_eq!(report.verdict, Verdict::UpToDate);
    };
    apply(None);
    assert_eq!(fencing_deadline_ms(&sim), short);
    apply(Some(Request::Restart(ServiceName::new("db").expect("a valid name"))));
    apply(None);
    assert_eq!(fencing_deadline_ms(&sim), short + 12_000);
}

#[test]
fn without_a_heal_gate_the_same_faults_start_the_service_from_a_stale_replica() {
    assert!(causes(Fixture::without_gate(), None, &HARM), "no seed fails, so the checks are too weak");
}

/// Repeats the faults for each mutation. `tests/soak/simulation` runs it.
mod soak {
    use std::sync::Mutex;

    use super::{Fixture, GateRule, HARM, OUTAGE, causes, seeds};

    #[test]
    #[ignore = "takes minutes"]
    fn every_rule_of_the_heal_gate_is_needed() {
        let needless = Mutex::new(Vec::new());
        seeds::for_each_number(GateRule::ALL.len() as u64, |number| {
            let rule = GateRule::ALL[usize::try_from(number).expect("there are few rules")];
            let expected = if rule == GateRule::Reopening { &OUTAGE[..] } else { &HARM };
            if !causes(Fixture::with_gate(), Some(rule), expected) {
                needless.lock().expect("no thread panics while it holds the lock").push(rule);
            }
        });
        let needless = needless.into_inner().expect("no thread panics while it holds the lock");
        assert!(needless.is_empty(), "no seed fails without {needless:?}");
    }
}
