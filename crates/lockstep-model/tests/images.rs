//! The indices of an image replace the comparison of its contents. The checks notice weaker rules.

use lockstep::Compares;
use lockstep_model::Event::{
    BothLosePower, BrickIsReplaced, BrickLosesFile, DiskLosesCache, DiskRefusesWrite, LosesPower, Reboots,
    ReturnsToSnapshot,
};
use lockstep_model::{Event, Model, Safeguard, Scenario, check, check_safety};

use crate::checkpoints::assert_safeguards_are_necessary;
use crate::protocol::holds;
use crate::weaker_rules::{assert_unsafe, compares_all_instead_of, result_sees, rule_sees};

const LOSSES: &[Event] = &[
    LosesPower,
    BothLosePower,
    Reboots,
    DiskLosesCache,
    DiskRefusesWrite,
    BrickLosesFile,
    BrickIsReplaced,
    ReturnsToSnapshot,
];
const POWER_CUT: Scenario = Scenario::Image(1, &[BothLosePower]);

#[test]
fn replicas_are_equal_after_two_losses() {
    holds(Scenario::Image(2, LOSSES));
}

#[test]
fn a_power_cut_of_both_nodes_needs_no_full_comparison() {
    holds(Scenario::ImagePowerCut);
    let counterexample = check(&mut compares_all_instead_of(Compares::Others), Scenario::ImagePowerCut).unwrap_err();
    assert_eq!(counterexample.problem, "a resync reads unchanged files");
}

#[test]
fn both_bricks_must_be_indexed() {
    let scenario = [Scenario::Image(2, &[DiskRefusesWrite, BothLosePower])];
    assert_unsafe(result_sees(|it| &mut it.compares, |facts| facts.indexed = true), &scenario);
    assert_unsafe(result_sees(|it| &mut it.compares, |facts| facts.peer_indexed = true), &scenario);
}

#[test]
fn a_mount_of_both_bricks_is_unsafe_after_a_power_cut() {
    assert_unsafe(rule_sees("may_mount", |facts| (facts.unclean, facts.peer_unclean) = (false, false)), &[POWER_CUT]);
}

#[test]
fn the_outdated_node_must_hand_over_its_marks() {
    assert_safeguards_are_necessary(&[(Safeguard::HandOverMarks, POWER_CUT)]);
}

#[test]
fn the_service_returns_on_the_good_replica_if_the_image_does_not_mount_on_the_standby() {
    holds(Scenario::Unmountable);
}

#[test]
fn an_image_that_does_not_mount_is_not_copied_and_costs_no_write() {
    check_safety(&mut Model::shipped(), Scenario::Damaged(2)).unwrap();
}

#[test]
fn weaker_rules_for_an_image_that_does_not_mount_are_unsafe() {
    let scenario = [Scenario::Damaged(2)];
    assert_unsafe(rule_sees("may_seal", |facts| facts.unmountable = false), &scenario);
    assert_unsafe(rule_sees("own_image_does_not_mount", |facts| facts.untouched = true), &scenario);
    assert_unsafe(rule_sees("own_image_does_not_mount", |facts| facts.peer_untouched = true), &scenario);
}

/// Too slow for the gate. `tests/soak/model` runs it.
mod soak {
    use super::{LOSSES, LosesPower, Safeguard, Scenario, assert_safeguards_are_necessary, holds};

    #[test]
    #[ignore = "needs half a minute"]
    fn replicas_are_equal_after_three_losses() {
        holds(Scenario::Image(3, LOSSES));
    }

    #[test]
    #[ignore = "needs several seconds"]
    fn marks_that_are_handed_over_must_be_synced() {
        assert_safeguards_are_necessary(&[(Safeguard::SyncHandedMarks, Scenario::Image(3, &[LosesPower]))]);
    }
}
