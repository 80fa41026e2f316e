//! The shipped rules keep the promise, and are live.

use lockstep_model::{Model, Scenario, check};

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
