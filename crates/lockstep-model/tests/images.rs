//! The indices of an image replace the comparison of its contents. The checks notice weaker rules.

use lockstep_model::Event::{
    BothLosePower, BrickIsReplaced, BrickLosesFile, DiskLosesCache, DiskRefusesWrite, LosesPower, Reboots,
    ReturnsToSnapshot,
};
use lockstep_model::{Event, Model, RULES, Safeguard, Scenario, check, check_safety};

use crate::checkpoints::{assert_safeguards_are_necessary, weakened};
use crate::mutations::{assert_unsafe, changed};
use crate::protocol::holds;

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
    let counterexample = check(&mut changed("compares=others", ":"), Scenario::ImagePowerCut).unwrap_err();
    assert_eq!(counterexample.problem, "a resync reads unchanged files");
}

#[test]
fn both_bricks_must_be_indexed() {
    for condition in ["$indexed", "$peer_indexed"] {
        assert_unsafe(
            weakened("compares=others", condition),
            &[Scenario::Image(2, &[DiskRefusesWrite, BothLosePower])],
        );
    }
}

#[test]
fn a_mount_of_both_bricks_is_unsafe_after_a_power_cut() {
    assert_unsafe(changed(" && ! $unclean && ! $peer_unclean", ""), &[POWER_CUT]);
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
    check_safety(&mut Model::new(RULES), Scenario::Damaged(2)).unwrap();
}

#[test]
fn weaker_rules_for_an_image_that_does_not_mount_are_unsafe() {
    assert_unsafe(changed("is_source && $unmountable", "false"), &[Scenario::Damaged(2)]);
    for condition in [" && $untouched", " && $peer_untouched"] {
        assert_unsafe(changed(condition, ""), &[Scenario::Damaged(2)]);
    }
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
