//! Every rule is necessary, and the checks notice a weaker protocol.

use lockstep::{Action, Current, Facts, Peer, RULES, Step};
use lockstep_model::{Operation, Scenario, check};

use crate::weaker_rules::{assert_unsafe, rule_sees, without, without_rule};

const QUICK: [Scenario; 6] = [
    Scenario::HungDaemon,
    Scenario::Takeover,
    Scenario::Session,
    Scenario::Failover,
    Scenario::Restless(0),
    Scenario::Unmountable,
];

/// The conditions of the rules that matter only after two faults.
const RARE_RULES: [&str; 8] = [
    "replica_is_restored",
    "outdated_brick_is_full",
    "replica_is_new",
    "both_have_yielded",
    "own_brick_is_worse",
    "resync_blocks_client",
    "healer_needs_pause",
    "current_brick_is_out_of_reach",
];

fn assert_necessary(rare: bool, scenarios: &[Scenario]) {
    for rule in RULES.iter().filter(|rule| RARE_RULES.contains(&rule.name) == rare) {
        let mut model = without_rule(rule.name);
        let fails = scenarios.iter().any(|&scenario| check(&mut model, scenario).is_err());
        assert!(fails, "all checks pass without `{}`", rule.name);
    }
}

#[test]
fn every_common_rule_is_necessary() {
    assert_necessary(false, &QUICK);
}

#[test]
fn weaker_rules_are_unsafe_after_one_fault() {
    // Claim without fencing.
    let is_member = |facts: &Facts| facts.peer == Peer::Member && facts.greeted && !facts.peer_restored;
    let seems_off = move |facts: &mut Facts| facts.peer = if is_member(facts) { Peer::Member } else { Peer::Off };
    assert_unsafe(rule_sees("peer_is_off", seems_off), &QUICK);
    // End the resync although the peer may still write alone.
    assert_unsafe(rule_sees("both_have_sealed", |facts| facts.peer_sealed = true), &QUICK);
    // End it with files left to heal.
    assert_unsafe(rule_sees("data_is_healed", |facts| facts.blames = false), &QUICK);
    // Resume before the marks are complete.
    assert_unsafe(
        rule_sees("may_resume", |facts| (facts.step, facts.peer_step) = (Step::Healing, Step::Healing)),
        &QUICK,
    );
}

#[test]
fn shorter_actions_are_unsafe_after_one_fault() {
    assert_unsafe(without(Action::Reopen, Operation::RestartResync), &QUICK);
    assert_unsafe(without(Action::GoAlone, Operation::HoldOutdated), &QUICK);
    assert_unsafe(without(Action::Grant, Operation::ResetUnlessAlone), &QUICK);
    assert_unsafe(without(Action::Close, Operation::BlameDirty), &QUICK);
}

#[test]
fn a_counterexample_shows_the_problem_the_fault_and_the_facts() {
    let counterexample = check(&mut without_rule("peer_is_off"), Scenario::Session).unwrap_err();
    let text = format!("{counterexample:?}");
    for part in ["the service stays down", "(fault)", "view=Off", "peer: Off"] {
        assert!(text.contains(part), "{part} is not in {text}");
    }
}

/// Repeats the check of two faults for each mutation. `tests/soak/model` runs it.
mod soak {
    use lockstep::Compares;

    use super::{Action, Current, Facts, Operation, Peer, Scenario, assert_necessary};
    use crate::weaker_rules::{all_rules_see, assert_unsafe, overruled, rule_sees, without};

    const TWO_FAULTS: [Scenario; 1] = [Scenario::Faults(2)];

    #[test]
    #[ignore = "needs half a minute"]
    fn every_rare_rule_is_necessary() {
        assert_necessary(true, &TWO_FAULTS);
    }

    #[test]
    #[ignore = "needs half a minute"]
    fn weaker_rules_are_unsafe_after_two_faults() {
        // Open the gate and claim without trust.
        assert_unsafe(all_rules_see(|facts| facts.trusted = true), &TWO_FAULTS);
        // Trust any record once the peer is off.
        let is_current =
            |facts: &mut Facts| facts.current = if facts.peer == Peer::Off { Current::Me } else { facts.current };
        assert_unsafe(rule_sees("record_is_confirmed", is_current), &TWO_FAULTS);
        // Accept a replica from a snapshot.
        assert_unsafe(all_rules_see(|facts| (facts.restored, facts.peer_restored) = (false, false)), &TWO_FAULTS);
        // Trust the marks after a power cut.
        assert_unsafe(overruled(|decision| decision.compares = Compares::Nothing), &TWO_FAULTS);
        // Release locks in a resync that has begun again after its pause.
        assert_unsafe(overruled(|decision| decision.finds_locks = true), &TWO_FAULTS);
        // Go alone before the node with the current replica has the record.
        let is_mine = |facts: &mut Facts| {
            facts.current = if facts.current == Current::Peer { Current::Me } else { facts.current }
        };
        assert_unsafe(rule_sees("may_write_alone", is_mine), &TWO_FAULTS);
    }

    #[test]
    #[ignore = "needs half a minute"]
    fn shorter_actions_are_unsafe_after_two_faults() {
        assert_unsafe(without(Action::Greet, Operation::RestartResync), &TWO_FAULTS);
        assert_unsafe(without(Action::Seal, Operation::RaiseCount), &TWO_FAULTS);
        assert_unsafe(without(Action::Heal, Operation::SyncBrick), &TWO_FAULTS);
        assert_unsafe(without(Action::Sync, Operation::SyncBrick), &TWO_FAULTS);
    }
}
