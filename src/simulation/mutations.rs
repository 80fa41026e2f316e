//! Mutation tests: remove one dependency or safety rule from the planner at a time, and expect a scenario to fail.
//!
//! There is no list of dependencies to maintain. The complete planner first runs all scenarios and records which
//! dependencies and rules it has, and where each had an effect. Then each is removed in turn, and those scenarios run
//! again. At least one of them must end differently, run a useless command, or wait for something that never happens.
//! So a new dependency fails this test if nothing needs it, or if no scenario covers it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use super::harness::{Interference, with_paused_clock};
use super::scenario::{Scenario, UndisturbedRun};
use super::seeds;
use crate::model::Command;
use crate::plan::safety::mutations::{Mutation, record_effects, without};

/// The largest number of scenarios that are tried for each mutation.
const SCENARIOS_MAX: usize = 100;
/// How many scenarios a mutated planner runs first, with and without rejected commands, to detect most mutants quickly.
const FIRST_SCENARIOS: usize = 3;

/// The number of a test scenario that needed a step dependency or safety rule, and the commands of the steps that
/// provide the dependency.
type Effective = (u64, BTreeSet<Command>);

/// Generates test scenario `number`, usually a damaged cluster to repair. Only numbers from `without_pacemaker` up use
/// Pacemaker.
fn scenario(number: u64, without_pacemaker: u64) -> Scenario {
    match number.checked_sub(without_pacemaker) {
        None if number.is_multiple_of(4) => Scenario::random(number / 4),
        None => Scenario::damaged(number),
        Some(56) => Scenario::with_new_link_monitor(),
        Some(57) => Scenario::without_arping(),
        Some(58) => Scenario::without_fence_secret(),
        Some(59) => Scenario::with_database_enabled_at_boot(),
        Some(number) if number.is_multiple_of(48) => Scenario::with_pacemaker(number / 8).without_databases(),
        Some(number) if number.is_multiple_of(8) => Scenario::with_pacemaker(number / 8),
        Some(number) => Scenario::damaged_with_pacemaker(number),
    }
}

/// The results of the unmodified planner, with which each mutant is compared.
#[derive(Default)]
struct Baseline {
    /// Each step dependency or safety rule to remove from the planner, with the first test scenarios that needed it.
    mutations: BTreeMap<Mutation, Vec<Effective>>,
    /// The test scenarios that needed a step dependency or safety rule, by number, with the unmutated planner's result.
    scenarios: BTreeMap<u64, (Scenario, UndisturbedRun)>,
}

/// Fails if a mutation of the planner is not detected by the first `without_pacemaker` scenarios without Pacemaker or
/// the first `with_pacemaker` ones with it.
pub fn check_all_detected(without_pacemaker: u64, with_pacemaker: u64) -> Result<(), String> {
    let Baseline { mutations, scenarios: baseline } = run_baseline(without_pacemaker, with_pacemaker);
    let mutations: Vec<(Mutation, Vec<Effective>)> = mutations.into_iter().collect();
    let undetected = Mutex::new(BTreeSet::new());
    seeds::for_each_number(mutations.len() as u64, |number| {
        let Some((mutation, effective)) = usize::try_from(number).ok().and_then(|number| mutations.get(number)) else {
            return;
        };
        if effective.is_empty() || !is_detected(mutation, effective, &baseline) {
            let line = format!("{mutation} (it had an effect in {} scenarios)\n", effective.len());
            undetected.lock().expect("no thread panics while it holds the lock").insert(line);
        }
    });
    let undetected = undetected.into_inner().expect("no thread panics while it holds the lock");
    let undetected: String = undetected.into_iter().collect();
    if undetected.is_empty() { Ok(()) } else { Err(format!("no scenario fails without\n{undetected}")) }
}

fn run_baseline(without_pacemaker: u64, with_pacemaker: u64) -> Baseline {
    let baseline = Mutex::new(Baseline::default());
    seeds::for_each_number(without_pacemaker + with_pacemaker, |number| {
        let scenario = scenario(number, without_pacemaker);
        let (run, effects) = with_paused_clock(record_effects(scenario.undisturbed()));
        let mut baseline = baseline.lock().expect("no thread panics while it holds the lock");
        // If the complete planner fails here, the other simulation tests report it.
        let Ok(run) = run else { return };
        let mut is_needed = false;
        for (mutation, effect) in effects {
            let scenarios = baseline.mutations.entry(mutation).or_default();
            if effect.was_needed && scenarios.len() < SCENARIOS_MAX {
                scenarios.push((number, effect.providers));
                is_needed = true;
            }
        }
        if is_needed {
            baseline.scenarios.insert(number, (scenario, run));
        }
    });
    baseline.into_inner().expect("no thread panics while it holds the lock")
}

fn is_detected(
    mutation: &Mutation,
    effective: &[Effective],
    baseline: &BTreeMap<u64, (Scenario, UndisturbedRun)>,
) -> bool {
    let fails_undisturbed = |(number, _): &Effective| {
        let (scenario, expected) = &baseline[number];
        let summary = without(mutation, || with_paused_clock(scenario.converge(&Interference::None)));
        summary.and_then(|summary| scenario.expect_same_result(&expected.summary, &summary)).is_err()
    };
    // Rejects the commands that were to meet the dependency. Then the steps that depend on them must be blocked.
    let fails_with_targeted_rejection = |(number, commands): &Effective| {
        let rejections = |command: &Command| {
            [Interference::RejectOnOneNode(command.clone()), Interference::RejectEverywhere(command.clone())]
        };
        commands
            .iter()
            .flat_map(rejections)
            .any(|interference| changes_result(mutation, &baseline[number].0, &interference))
    };
    let mut shortest_first: Vec<_> = effective.iter().map(|(number, _)| &baseline[number]).collect();
    shortest_first.sort_by_key(|(_, run)| run.summary.change_count);
    let fails_with_any_interference = |(scenario, run): &(Scenario, UndisturbedRun)| {
        let rejections = (0..run.summary.change_count).map(Interference::RejectNth);
        let garbled = run.queries.iter().cloned().map(Interference::GarbleReplies);
        rejections.chain(garbled).any(|interference| changes_result(mutation, scenario, &interference))
    };
    // The fast checks run first.
    let (first, others) = effective.split_at(effective.len().min(FIRST_SCENARIOS));
    first.iter().any(|scenario| fails_undisturbed(scenario) || fails_with_targeted_rejection(scenario))
        || others.iter().any(fails_undisturbed)
        || others.iter().any(fails_with_targeted_rejection)
        || shortest_first.into_iter().any(fails_with_any_interference)
}

/// Whether the mutated and the original planner end differently when commands are rejected or replies are garbled.
fn changes_result(mutation: &Mutation, scenario: &Scenario, interference: &Interference) -> bool {
    let Ok(expected) = with_paused_clock(scenario.apply_with_interference(interference)) else { return false };
    without(mutation, || with_paused_clock(scenario.apply_with_interference(interference)))
        .and_then(|summary| scenario.expect_same_result(&expected, &summary))
        .is_err()
}
