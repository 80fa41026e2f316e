//! Every rule is necessary, and the checks notice a weaker protocol.

use lockstep_model::{Model, Operation, RULES, Scenario, check, check_safety};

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
    let is_rare = |rule: &str| RARE_RULES.iter().any(|condition| rule.ends_with(condition));
    let rules = RULES.lines().filter(|line| line.trim_start().starts_with("when ") && is_rare(line) == rare);
    assert_ne!(rules.clone().count(), 0);
    for rule in rules {
        let mut model = changed(&format!("{rule}\n"), "");
        let fails = scenarios.iter().any(|&scenario| check(&mut model, scenario).is_err());
        assert!(fails, "all checks pass without `{}`", rule.trim());
    }
}

pub fn changed(old: &str, new: &str) -> Model {
    assert_eq!(RULES.matches(old).count(), 1, "rules.sh must contain `{old}` once");
    Model::new(&RULES.replace(old, new))
}

pub fn without(action: &str, operation: Operation) -> Model {
    let mut model = Model::new(RULES);
    model.omit(action, operation);
    model
}

#[track_caller]
pub fn assert_unsafe(mut model: Model, scenarios: &[Scenario]) {
    assert!(scenarios.iter().any(|&scenario| check_safety(&mut model, scenario).is_err()), "the change is safe");
}

#[test]
fn every_common_rule_is_necessary() {
    assert_necessary(false, &QUICK);
}

#[test]
fn weaker_rules_are_unsafe_after_one_fault() {
    // Claim without fencing.
    assert_unsafe(changed(r#"are_both_current && [ "$peer" = off ]"#, "are_both_current && ! is_member"), &QUICK);
    // End the resync although the peer may still write alone.
    assert_unsafe(changed("$sealed && $peer_sealed", "$sealed"), &QUICK);
    // End it with files left to heal.
    assert_unsafe(changed("! $blames && ! is_paused", "! is_paused"), &QUICK);
    // Resume before the marks are complete.
    assert_unsafe(changed("source_is_at healing healed && ", ""), &QUICK);
}

#[test]
fn shorter_actions_are_unsafe_after_one_fault() {
    assert_unsafe(without("reopen", Operation::RestartResync), &QUICK);
    assert_unsafe(without("go_alone", Operation::HoldOutdated), &QUICK);
    assert_unsafe(without("grant", Operation::ResetUnlessAlone), &QUICK);
    assert_unsafe(without("close", Operation::BlameDirty), &QUICK);
}

#[test]
fn a_counterexample_shows_the_problem_the_fault_and_the_facts() {
    let counterexample = check(&mut changed("  when claim peer_is_off\n", ""), Scenario::Session).unwrap_err();
    let text = format!("{counterexample:?}");
    for part in ["the service stays down", "(fault)", "view=Off", "peer=off"] {
        assert!(text.contains(part), "{part} is not in {text}");
    }
}

/// Repeats the check of two faults for each mutation. `tests/soak/model` runs it.
mod soak {
    use super::{Model, Operation, RULES, Scenario, assert_necessary, assert_unsafe, changed, without};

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
        assert_unsafe(Model::new(&RULES.replace("{ $trusted && ", "{ ").replace("  $trusted && ", "  ")), &TWO_FAULTS);
        // Trust any record once the peer is off.
        assert_unsafe(changed(r#"{ [ "$current" = me ] && [ "$peer" = off ]; }"#, r#"[ "$peer" = off ]"#), &TWO_FAULTS);
        // Accept a replica from a snapshot.
        assert_unsafe(Model::new(&RULES.replace("$peer_restored", "false").replace("$restored", "false")), &TWO_FAULTS);
        // Trust the marks after a power cut.
        assert_unsafe(changed("then compares=all", "then :"), &TWO_FAULTS);
        // Release locks in a resync that has begun again after its pause.
        assert_unsafe(changed("finds_locks=false", "finds_locks=true"), &TWO_FAULTS);
        // Go alone before the node with the current replica has the record.
        assert_unsafe(changed(r#" && { [ "$current" = me ] || agree; }"#, ""), &TWO_FAULTS);
    }

    #[test]
    #[ignore = "needs half a minute"]
    fn shorter_actions_are_unsafe_after_two_faults() {
        assert_unsafe(without("greet", Operation::RestartResync), &TWO_FAULTS);
        assert_unsafe(without("seal", Operation::RaiseCount), &TWO_FAULTS);
        assert_unsafe(without("heal", Operation::SyncBrick), &TWO_FAULTS);
        assert_unsafe(without("sync", Operation::SyncBrick), &TWO_FAULTS);
    }
}
