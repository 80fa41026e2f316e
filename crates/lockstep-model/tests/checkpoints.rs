//! Checkpoints and clean stops keep the replicas equal and avoid full comparisons. The checks notice weaker ones.
//!
//! Four conditions have no counterexample, because they only save work: `agree` and the state of the brick for
//! `checkpoints`, `steady` for `resumable`, and `blamed` for `compares`.

use lockstep::{Action, Checkpoint, Compares, Current, Facts, Step, decide};
use lockstep_model::Event::{BrickIsReplaced, ClockIsSet, DiskLosesCache, LosesPower, Reboots, ReturnsToSnapshot};
use lockstep_model::{Event, Model, Operation, Safeguard, Scenario, check, check_safety};

use crate::protocol::holds;
use crate::weaker_rules::{assert_unsafe, compares_all_instead_of, overruled, result_sees, without};

const LOSSES: &[Event] = &[LosesPower, Reboots, ClockIsSet, DiskLosesCache, BrickIsReplaced, ReturnsToSnapshot];
const POWER_CUTS: Scenario = Scenario::Series(3, &[LosesPower]);
const CLOCK_STEP: Scenario = Scenario::Series(2, &[LosesPower, ClockIsSet]);
const LOST_DISK: Scenario = Scenario::Series(2, &[Reboots, DiskLosesCache]);
const REBOOT: Scenario = Scenario::Series(2, &[Reboots, LosesPower]);

fn forget_promises(facts: &mut Facts) {
    (facts.sealed, facts.peer_sealed) = (false, false);
}

pub fn assert_safeguards_are_necessary(cases: &[(Safeguard, Scenario)]) {
    let mut model = Model::with_rules(decide);
    for &(safeguard, scenario) in cases {
        model.omit_safeguard(safeguard);
        assert!(check_safety(&mut model, scenario).is_err(), "{scenario:?} is safe without {safeguard:?}");
    }
}

#[test]
fn replicas_are_equal_after_any_fault() {
    holds(Scenario::Checkpoints(1));
}

#[test]
fn replicas_are_equal_after_two_losses() {
    holds(Scenario::Series(2, LOSSES));
}

#[test]
#[ignore = "needs a quarter of a minute"]
fn replicas_are_equal_after_three_losses() {
    holds(Scenario::Series(3, LOSSES));
}

#[test]
fn a_power_cut_after_a_checkpoint_needs_no_full_comparison() {
    holds(Scenario::PowerCut);
}

#[test]
fn clean_reboots_need_no_full_comparison() {
    holds(Scenario::Reboots);
}

#[test]
fn a_full_comparison_continues_after_an_interruption() {
    holds(Scenario::InterruptedComparison);
}

#[test]
fn the_checks_notice_needless_comparisons() {
    for (mut model, scenario) in [
        (compares_all_instead_of(Compares::Changes), Scenario::PowerCut),
        (overruled(|decision| decision.resumable = false), Scenario::InterruptedComparison),
        (result_sees(|it| &mut it.compares, |facts| facts.unclean = true), Scenario::Reboots),
    ] {
        assert_eq!(check(&mut model, scenario).unwrap_err().problem, "a resync reads unchanged files");
    }
}

#[test]
fn a_cluster_without_checkpoints_does_not_count_as_recovered() {
    let counterexample =
        check(&mut overruled(|decision| decision.checkpoints = false), Scenario::Checkpoints(0)).unwrap_err();
    assert!(counterexample.problem.contains("never recovers"));
}

#[test]
fn checkpoints_on_one_replica_keep_the_service_down() {
    let seem_current = |facts: &mut Facts| {
        if facts.current == facts.peer_current {
            (facts.trusted, facts.current, facts.peer_current) = (true, Current::Both, Current::Both);
        }
    };
    assert!(check(&mut result_sees(|it| &mut it.checkpoints, seem_current), Scenario::Checkpoints(1)).is_err());
}

#[test]
fn weaker_rules_are_unsafe_after_one_fault() {
    assert_unsafe(result_sees(|it| &mut it.checkpoints, |facts| facts.unclean = false), &[POWER_CUTS]);
    assert_unsafe(result_sees(|it| &mut it.compares, |facts| facts.unclean = false), &[POWER_CUTS]);
    assert_unsafe(result_sees(|it| &mut it.compares, |facts| facts.peer_unclean = false), &[POWER_CUTS]);
}

#[test]
#[ignore = "needs several seconds"]
fn weaker_rules_are_unsafe_after_several_faults() {
    let snapshot = Scenario::Series(2, &[Reboots, ReturnsToSnapshot]);
    let seems_common = |facts: &mut Facts| {
        if facts.checkpoint == Checkpoint::Foreign {
            facts.checkpoint = Checkpoint::Common;
        }
    };
    assert_unsafe(result_sees(|it| &mut it.compares, seems_common), &[snapshot]);
    assert_unsafe(result_sees(|it| &mut it.compares, |facts| facts.steady = true), &[CLOCK_STEP]);
    assert_unsafe(result_sees(|it| &mut it.resumable, forget_promises), &[POWER_CUTS]);
    assert_unsafe(without(Action::Clear, Operation::SyncBrick), &[POWER_CUTS]);
}

#[test]
fn safeguards_are_necessary_after_one_fault() {
    assert_safeguards_are_necessary(&[
        (Safeguard::SyncBeforeConfirmation, POWER_CUTS),
        (Safeguard::UseTimeOfProposal, POWER_CUTS),
        (Safeguard::DropCheckpointAtBoot, POWER_CUTS),
        (Safeguard::CompareChangedFiles, POWER_CUTS),
        (Safeguard::CompareRemainingFiles, POWER_CUTS),
        (Safeguard::SyncBeforeMarker, REBOOT),
    ]);
}

#[test]
#[ignore = "needs several seconds"]
fn safeguards_are_necessary_after_two_faults() {
    assert_safeguards_are_necessary(&[
        (Safeguard::DropCheckpointWithDisk, LOST_DISK),
        (Safeguard::DropCheckpointWithClock, CLOCK_STEP),
        (Safeguard::DropProposalWithClock, CLOCK_STEP),
        (Safeguard::CompareNames, Scenario::Series(2, &[Reboots, BrickIsReplaced])),
        (Safeguard::MarkOnlyIfClean, LOST_DISK),
        (Safeguard::RemoveMarker, REBOOT),
    ]);
}

#[test]
fn a_copy_without_locks_is_unsafe_while_the_client_writes_to_both_bricks() {
    assert_unsafe(without(Action::Named, Operation::StopHealer), &[POWER_CUTS]);
    let is_naming = |facts: &mut Facts| facts.step = if facts.step == Step::Named { Step::Naming } else { facts.step };
    assert_unsafe(result_sees(|it| &mut it.heals, is_naming), &[POWER_CUTS]);
    let seem_detached = |facts: &mut Facts| {
        forget_promises(facts);
        (facts.detached, facts.peer_detached) = (true, true);
    };
    assert_unsafe(result_sees(|it| &mut it.heals, seem_detached), &[LOST_DISK]);
}
