//! Checkpoints and clean stops keep the replicas equal and avoid full comparisons. The checks notice weaker ones.
//!
//! Four conditions have no counterexample, because they only save work: `agree` and the state of the brick for
//! `checkpoints`, `steady` for `resumable`, and `blamed` for `compares`.

use lockstep_model::Event::{BrickIsReplaced, ClockIsSet, DiskLosesCache, LosesPower, Reboots, ReturnsToSnapshot};
use lockstep_model::{Event, Model, Operation, RULES, Safeguard, Scenario, check, check_safety};

use crate::mutations::{assert_unsafe, changed, without};
use crate::protocol::holds;

const LOSSES: &[Event] = &[LosesPower, Reboots, ClockIsSet, DiskLosesCache, BrickIsReplaced, ReturnsToSnapshot];
const POWER_CUTS: Scenario = Scenario::Series(3, &[LosesPower]);
const CLOCK_STEP: Scenario = Scenario::Series(2, &[LosesPower, ClockIsSet]);
const LOST_DISK: Scenario = Scenario::Series(2, &[Reboots, DiskLosesCache]);
const REBOOT: Scenario = Scenario::Series(2, &[Reboots, LosesPower]);

/// Makes one condition always true, in the rule that sets this result.
pub fn weakened(result: &str, condition: &str) -> Model {
    let rule = RULES.lines().find(|line| line.ends_with(&format!("then {result}; fi"))).expect("a rule sets it");
    assert!(rule.contains(condition), "`{condition}` is not in `{rule}`");
    changed(rule, &rule.replace(condition, "true"))
}

pub fn assert_safeguards_are_necessary(cases: &[(Safeguard, Scenario)]) {
    let mut model = Model::new(RULES);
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
        (changed("compares=changes", "compares=all"), Scenario::PowerCut),
        (changed("resumable=true", ":"), Scenario::InterruptedComparison),
        (weakened("compares=all", "$unclean"), Scenario::Reboots),
    ] {
        assert_eq!(check(&mut model, scenario).unwrap_err().problem, "a resync reads unchanged files");
    }
}

#[test]
fn a_cluster_without_checkpoints_does_not_count_as_recovered() {
    let counterexample = check(&mut changed("checkpoints=true", ":"), Scenario::Checkpoints(0)).unwrap_err();
    assert!(counterexample.problem.contains("never recovers"));
}

#[test]
fn checkpoints_on_one_replica_keep_the_service_down() {
    assert!(check(&mut weakened("checkpoints=true", "are_both_current"), Scenario::Checkpoints(1)).is_err());
}

#[test]
fn weaker_rules_are_unsafe_after_one_fault() {
    assert_unsafe(weakened("checkpoints=true", "! $unclean"), &[POWER_CUTS]);
    for half in ["$unclean", "$peer_unclean"] {
        assert_unsafe(changed("$unclean || $peer_unclean", half), &[POWER_CUTS]);
    }
}

#[test]
#[ignore = "needs several seconds"]
fn weaker_rules_are_unsafe_after_several_faults() {
    let snapshot = Scenario::Series(2, &[Reboots, ReturnsToSnapshot]);
    assert_unsafe(changed(r#""$checkpoint" = common"#, r#""$checkpoint" != none"#), &[snapshot]);
    assert_unsafe(weakened("compares=changes", "$steady"), &[CLOCK_STEP]);
    assert_unsafe(weakened("resumable=true", "! has_any_sealed"), &[POWER_CUTS]);
    assert_unsafe(without("clear", Operation::SyncBrick), &[POWER_CUTS]);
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
    assert_unsafe(without("named", Operation::StopHealer), &[POWER_CUTS]);
    assert_unsafe(changed("may_heal naming &&", "may_heal naming named &&"), &[POWER_CUTS]);
    let rule = RULES.lines().find(|line| line.contains("heals=files")).expect("a rule sets it");
    assert_unsafe(changed(rule, "if may_heal naming; then heals=files; fi"), &[LOST_DISK]);
}
