//! The shipped rules keep the promise, and are live.

use lockstep::{Facts, SystemDisk, decide};
use lockstep_model::{Model, Scenario, check, check_safety};

#[expect(clippy::print_stdout, reason = "`--nocapture` shows the size of the search")]
pub fn holds(scenario: Scenario) {
    match check(&mut Model::shipped(), scenario) {
        Ok(states) => println!("{scenario:?}: {states} states"),
        Err(counterexample) => panic!("{counterexample:?}"),
    }
}

#[test]
fn no_request_fails_after_a_common_fault() {
    holds(Scenario::Session);
}

#[test]
fn the_service_comes_back_after_any_fault_without_a_repair() {
    holds(Scenario::Failover);
}

#[test]
fn a_standby_whose_daemon_hangs_does_not_keep_the_service_from_writing() {
    holds(Scenario::HungDaemon);
}

#[test]
fn the_service_leaves_a_node_whose_system_disk_fails() {
    holds(Scenario::IllNode);
    let mut unaware = Model::with_rules(|facts| decide(&Facts { system_disk: SystemDisk::Working, ..*facts }));
    assert!(check(&mut unaware, Scenario::IllNode).is_err());
}

#[test]
fn a_system_disk_that_fails_beside_another_fault_loses_no_write() {
    check_safety(&mut Model::shipped(), Scenario::Illnesses(2)).unwrap();
}

#[test]
fn the_first_record_follows_a_pending_heal() {
    holds(Scenario::PendingHeal);
}

#[test]
fn the_service_may_move_at_any_time_of_a_resync() {
    holds(Scenario::Restless(0));
}

#[test]
fn the_protocol_survives_two_faults() {
    holds(Scenario::Faults(2));
}

#[test]
#[ignore = "needs half a minute and 1 GB of memory"]
fn the_protocol_survives_a_fault_while_the_service_moves_at_any_time() {
    holds(Scenario::Restless(1));
}

#[test]
fn a_running_service_moves_to_lockstep_without_a_pause() {
    holds(Scenario::Takeover);
}

/// Too slow for the gate. `tests/soak/model` runs it.
mod soak {
    use super::{Scenario, holds};

    #[test]
    #[ignore = "needs five minutes and 9 GB of memory"]
    fn the_protocol_survives_three_faults() {
        holds(Scenario::Faults(3));
    }
}
