//! Simulation tests: run the real reconcile loop on simulated clusters with random specs, cluster states and faults.
//!
//! All random choices of a test come from its seed, so a failure can be replayed. The tests check that:
//!
//! - After `apply`, the plan is empty. A second `apply` changes nothing and does not take a lease.
//! - Running each changing command twice gives the same cluster as running it once.
//! - After any fault or crash of the operator, the next `apply` leads to the same cluster as an undisturbed run, and
//!   makes no riskier changes on the way.
//! - If a command keeps failing, or a reply cannot be read, only the steps that depend on it are blocked. All others
//!   run, and `apply` ends.
//! - The same spec and observed state give the same plan, byte for byte. The same seed gives the same run.
//! - If `status` reports that a service can fail over, each failure that it names ends in a failover.
//! - These tests fail if any dependency or safety rule is removed from the planner.
//!
//! `cargo test` ignores the slow sweeps. `tests/gate` runs a few seeds of each, and `tests/soak/simulation` any number.
//! Both also run the seeds that have ever failed.

mod adoption;
mod agent_checks;
mod approval;
pub(crate) mod cluster_gen;
mod command_safety;
mod comparison;
mod dead_brick;
mod deleted_lines;
mod existing_pool;
mod failed_seeds;
pub(crate) mod failover;
mod fuzz;
pub(crate) mod harness;
mod heal_gate;
mod helper_programs;
mod lifecycle;
pub(crate) mod lockstep;
mod maintenance;
pub mod migration;
mod mutations;
mod omissions;
mod pacemaker_gen;
mod polling;
mod refused_shapes;
mod safety_rules;
mod scenario;
mod seeds;
mod similar_resources;
mod slow_nodes;
mod spec_gen;

use harness::Interference;
use scenario::{NewCluster, Scenario, SingleFault};
use seeds::check_seeds;

/// Parses a node name, either of the operator or of the simulator.
pub(crate) fn node<Name: TryFrom<String>>(name: &str) -> Name {
    Name::try_from(name.to_owned()).ok().expect("a valid name")
}

/// The README's spec, without the fence device's key, which blank machines do not have.
fn quickstart_spec() -> crate::desired::Spec {
    let file =
        include_str!("../../tests/specs/quickstart.yaml").replace(", identity_file: /etc/cluster/fence_virsh_key", "");
    crate::spec::from_bytes("quickstart.yaml", file.into()).spec.expect("the spec is valid")
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn apply_converges_after_random_faults() {
    check_seeds(10, failed_seeds::RANDOM_FAULTS, "apply_converges_after_random_faults", |seed| {
        let (scenario, undisturbed) = Scenario::random_and_undisturbed(seed)?;
        harness::with_paused_clock(scenario.converges_after_random_faults(seed, &undisturbed.summary))
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn running_every_command_twice_gives_the_same_cluster() {
    check_seeds(10, failed_seeds::RUN_TWICE, "running_every_command_twice_gives_the_same_cluster", |seed| {
        let (scenario, once) = Scenario::random_and_undisturbed(seed)?;
        let twice = harness::with_paused_clock(scenario.converge(&Interference::RunTwice))?;
        scenario.expect_same_result(&once.summary, &twice)
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_small_cluster_converges_after_a_fault_at_any_command() {
    check_seeds(60, &[], "a_small_cluster_converges_after_a_fault_at_any_command", |seed| {
        harness::with_paused_clock(SingleFault::of_seed(seed)?.converges())
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_pacemaker_cluster_is_created_without_fencing_and_converges_after_random_faults() {
    let name = "a_pacemaker_cluster_is_created_without_fencing_and_converges_after_random_faults";
    check_seeds(4, &[], name, |seed| {
        let cluster = NewCluster::random(seed)?;
        harness::with_paused_clock(cluster.scenario.converges_after_random_faults(seed, &cluster.summary))
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn the_first_plan_contains_every_step_to_create_a_cluster() {
    check_seeds(10, &[], "the_first_plan_contains_every_step_to_create_a_cluster", |seed| {
        let scenario = if seed.is_multiple_of(2) { Scenario::with_pacemaker(seed) } else { Scenario::small(seed) };
        scenario.first_plan_is_complete()
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn apply_converges_on_a_damaged_pacemaker_cluster() {
    check_seeds(14, failed_seeds::DAMAGED_PACEMAKER, "apply_converges_on_a_damaged_pacemaker_cluster", |seed| {
        let scenario = Scenario::damaged_with_pacemaker(seed);
        harness::with_paused_clock(scenario.converge(&Interference::None)).map(|_| ())
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn the_same_inputs_give_the_same_plan_and_the_same_seed_gives_the_same_run() {
    check_seeds(10, &[], "the_same_inputs_give_the_same_plan_and_the_same_seed_gives_the_same_run", |seed| {
        let scenario = Scenario::random(seed);
        let same_plan = harness::with_paused_clock(scenario.plans_deterministically())?;
        let trace = || harness::with_paused_clock(scenario.trace_with_faults(seed));
        let is_deterministic = same_plan && trace() == trace();
        if is_deterministic { Ok(()) } else { Err("two plans or two runs differ".to_owned()) }
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn two_operators_never_change_the_cluster_at_the_same_time() {
    check_seeds(10, failed_seeds::TWO_OPERATORS, "two_operators_never_change_the_cluster_at_the_same_time", |seed| {
        let (scenario, alone) = Scenario::random_and_undisturbed(seed)?;
        harness::with_paused_clock(scenario.converges_with_a_second_operator(seed, &alone.summary))
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn applying_each_edit_of_a_spec_gives_the_same_cluster_as_applying_only_the_last() {
    check_seeds(10, &[], "applying_each_edit_of_a_spec_gives_the_same_cluster_as_applying_only_the_last", |seed| {
        harness::with_paused_clock(scenario::edits_lead_to_the_same_cluster(seed))
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_rejected_command_or_an_unreadable_reply_blocks_only_dependent_steps() {
    check_seeds(
        10,
        failed_seeds::INTERFERENCE,
        "a_rejected_command_or_an_unreadable_reply_blocks_only_dependent_steps",
        |seed| {
            let (scenario, undisturbed) = if seed.is_multiple_of(2) {
                Scenario::random_and_undisturbed(seed)?
            } else {
                let scenario = Scenario::damaged(seed);
                let undisturbed = harness::with_paused_clock(scenario.undisturbed())?;
                (scenario, undisturbed.into())
            };
            harness::with_paused_clock(scenario.blocks_only_dependent_steps(seed, &undisturbed))
        },
    );
}

/// Repeats the faults for each mutation. `tests/soak/simulation` runs it.
mod soak {
    use super::mutations;

    #[test]
    #[ignore = "takes minutes"]
    fn every_dependency_and_safety_rule_of_the_planner_is_needed() {
        if let Err(message) = mutations::check_all_detected(280, 60) {
            panic!("{message}");
        }
    }
}
