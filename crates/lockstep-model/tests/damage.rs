//! The protocol survives damage that leaves no mark: a write that a disk refuses, and a file that a brick loses.

use lockstep::{Brick, Facts};
use lockstep_model::Event::{BothLosePower, BrickDies, BrickLosesFile, DiskRefusesWrite, LosesPower, Reboots};
use lockstep_model::{Model, Safeguard, Scenario, check};

use crate::checkpoints::assert_safeguards_are_necessary;
use crate::protocol::holds;
use crate::weaker_rules::{assert_unsafe, result_sees};

const REFUSED_WRITES: Scenario = Scenario::Series(2, &[DiskRefusesWrite, LosesPower]);
const GAP: Scenario = Scenario::Series(2, &[BrickLosesFile, BothLosePower]);

/// The end of a resync also cleans a replica whose brick is in one of these states.
fn cleans_despite(states: &'static [Brick]) -> Model {
    let seems_up =
        |facts: &mut Facts| facts.brick = if states.contains(&facts.brick) { Brick::Up } else { facts.brick };
    result_sees(|it| &mut it.cleans, seems_up)
}

#[test]
fn replicas_are_equal_after_refused_writes() {
    holds(REFUSED_WRITES);
}

#[test]
fn a_lost_file_is_restored() {
    holds(GAP);
}

#[test]
fn safeguards_are_necessary() {
    assert_safeguards_are_necessary(&[
        (Safeguard::DoubtAfterRefusedWrite, REFUSED_WRITES),
        (Safeguard::NewRunAfterRepair, REFUSED_WRITES),
        (Safeguard::InspectBrick, GAP),
    ]);
}

#[test]
fn a_write_that_is_refused_at_the_end_of_a_resync_must_leave_the_replica_unclean() {
    assert_unsafe(cleans_despite(&[Brick::Failing, Brick::Down]), &[REFUSED_WRITES]);
}

/// Too slow for the gate. `tests/soak/model` runs it.
mod soak {
    use super::{
        BothLosePower, Brick, BrickDies, BrickLosesFile, DiskRefusesWrite, LosesPower, Model, Reboots, Safeguard,
        Scenario, assert_unsafe, check, cleans_despite, holds,
    };

    #[test]
    #[ignore = "needs half a minute"]
    fn a_failing_brick_may_die() {
        let scenario = Scenario::Series(3, &[DiskRefusesWrite, BrickDies]);
        holds(scenario);
        assert_unsafe(cleans_despite(&[Brick::Down]), &[scenario]);
    }

    #[test]
    #[ignore = "needs several seconds"]
    fn a_lost_file_is_restored_after_any_stop_if_the_daemon_doubts_the_disk() {
        let scenario = Scenario::Series(2, &[BrickLosesFile, BrickDies, LosesPower, BothLosePower, Reboots]);
        holds(scenario);
        let mut model = Model::with_rules(lockstep::decide);
        model.omit_safeguard(Safeguard::DoubtAfterGap);
        assert!(check(&mut model, scenario).unwrap_err().problem.contains("never recovers"));
    }
}
