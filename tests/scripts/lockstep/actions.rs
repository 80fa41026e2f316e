//! Runs each action of the lockstep daemon: undisturbed, with a program that fails, and with a kill halfway.

use std::collections::BTreeSet;

use super::SCRIPT;
use super::cases::{ActionCase, CASES, SYNC_FOLDERS};
use super::node::{GROUP, LockstepNode, RECORD, VOLATILE};

fn expected(case: &ActionCase) -> Vec<&str> {
    case.effects.iter().map(|effect| effect.trim_start_matches("? ")).collect()
}

/// The numbers of the effects that must succeed, counted from 1.
fn required(case: &ActionCase) -> impl Iterator<Item = usize> {
    (1..=case.effects.len()).filter(|number| !case.effects[number - 1].starts_with('?'))
}

fn end_state(node: &LockstepNode) -> [Option<String>; 9] {
    [
        RECORD,
        "var/lib/bricklayer/lockstep/vol/identity",
        &format!("{VOLATILE}/state"),
        &format!("{VOLATILE}/granted"),
        &format!("{VOLATILE}/client.vol"),
        &format!("{GROUP}/readers/cgroup.freeze"),
        "proc/5000003/status",
        "client-count",
        "firewall",
    ]
    .map(|file| node.read(file))
}

fn effects_of_failed(given: &str, action: &str) -> Vec<String> {
    let mut node = LockstepNode::new();
    assert_eq!(node.act(given, action, ""), "failed", "{action} after `{given}`");
    node.effects()
}

#[test]
fn every_action_that_the_rules_can_choose_has_a_case() {
    let chosen: BTreeSet<&str> =
        SCRIPT.lines().filter_map(|line| line.trim().strip_prefix("when ")?.split(' ').next()).collect();
    let defined: BTreeSet<&str> =
        SCRIPT.lines().filter_map(|line| line.strip_prefix("do_")?.split('(').next()).collect();
    assert_eq!(chosen, CASES.iter().map(|case| case.action).collect());
    assert_eq!(chosen, defined);
}

#[test]
fn each_action_has_its_effects_in_order() {
    for case @ &ActionCase { action, given, .. } in CASES {
        let mut node = LockstepNode::new();
        let result = node.act(given, action, "");
        assert_eq!(node.effects(), expected(case), "{action} after `{given}`");
        // The rules choose `trim` again at once, and the daemon waits only after a failure.
        assert_eq!(result, if action == "trim" { "failed" } else { "succeeded" }, "{action} after `{given}`");
    }
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn an_action_stops_at_a_failed_program_and_a_failed_sync_ends_the_daemon() {
    for case @ &ActionCase { action, given, effects } in CASES {
        for number in required(case) {
            let mut node = LockstepNode::new();
            let result = node.act(given, action, &format!("FAIL_AT={number}"));
            let failed = effects[number - 1];
            assert_eq!(node.effects(), expected(case)[..number], "{action} after `{given}`");
            assert_eq!(result, if failed.starts_with("sync ") { "" } else { "failed" }, "{action}: {failed}");
        }
    }
}

#[test]
#[ignore = "a sweep; `tests/gate` runs it"]
fn a_daemon_that_is_killed_during_an_action_reaches_the_same_state_after_its_restart() {
    for case @ &ActionCase { action, given, effects } in CASES {
        let mut undisturbed = LockstepNode::new();
        undisturbed.act(given, action, "");
        for number in required(case) {
            let mut node = LockstepNode::new();
            assert_eq!(node.act(given, action, &format!("KILL_AT={number}")), "");
            // With the new record, the rules do not choose the action again.
            let is_done = effects[..number].contains(&"? replace record");
            node.act(given, if is_done { "" } else { action }, "");
            assert_eq!(end_state(&node), end_state(&undisturbed), "{action}: {}", effects[number - 1]);
        }
    }
}

#[test]
fn a_kill_leaves_the_old_or_the_new_record_and_the_next_start_syncs_it() {
    for (number, record, files) in [
        (1, "1 7 both 500", "identity record"),
        (2, "1 7 both 500", "identity record record.new"),
        (3, "1 8 a@a1 900", "identity record"),
    ] {
        let mut node = LockstepNode::new();
        node.act("", "claim", &format!("KILL_AT={number}"));
        node.act("", "", "");
        assert_eq!(node.read(RECORD).unwrap(), record);
        assert_eq!(node.read("effects-of-start").unwrap(), format!("sync {files}\n{SYNC_FOLDERS}"));
    }
}

#[test]
fn a_node_yields_in_place_if_the_new_file_or_its_rename_fails() {
    for number in [1, 2] {
        let mut node = LockstepNode::new();
        assert_eq!(node.act("", "yield", &format!("FAIL_AT={number}")), "succeeded");
        assert_eq!(node.effects()[number..], ["write and sync record: 1 8 b@b1 900"]);
        assert_eq!(node.read(RECORD).unwrap(), "1 8 b@b1 900");
    }
}

#[test]
fn a_failed_write_in_place_ends_the_daemon_and_a_short_record_is_not_overwritten() {
    for (given, result) in [(": >read-only", ""), (r#"echo 1 7 both 500 >"$stored/record""#, "failed")] {
        let mut node = LockstepNode::new();
        assert_eq!(node.act(given, "yield", "FAIL_AT=1"), result);
        assert_eq!(node.read(RECORD).unwrap(), "1 7 both 500");
    }
}

#[test]
fn the_firewall_stays_as_it_is_while_the_client_reports_its_old_count() {
    for (given, action) in [("record 8 a@a1", "go_alone"), ("alone", "seal")] {
        let effects = effects_of_failed(&format!("{given}; : >keeps-count"), action);
        let [.., load, report] = &effects[..] else { panic!("{effects:?}") };
        assert!(load.starts_with("client loads") && report == "client reports", "{effects:?}");
    }
}

#[test]
fn a_node_does_not_seal_while_a_write_is_pending() {
    let effects = effects_of_failed("alone; : >busy", "seal");
    assert_eq!(effects[1..], ["STOP postgres", "cgroup.freeze = 1", "client reports"]);
}

#[test]
fn a_reader_that_may_hold_a_lock_does_not_stay_frozen() {
    let effects = effects_of_failed("alone; echo 202 0x7f00 0x80 >proc/$CLIENT/task/77/syscall", "seal");
    assert_eq!(effects[1..], ["STOP postgres"]);
}

#[test]
fn a_client_stays_paused_until_it_uses_both_bricks() {
    assert_eq!(effects_of_failed("paused; : >one-brick", "resume"), ["client reports"]);
}

#[test]
fn a_replica_is_not_healed_if_a_mark_is_left_or_the_brick_is_down() {
    for fault in [": >brick/.glusterfs/indices/xattrop/01234567-89ab-cdef", "rm -r proc/$BRICK"] {
        let effects = effects_of_failed(&format!("resyncing healing; {fault}"), "healed");
        assert_eq!(effects, ["work recheck"]);
    }
}

#[test]
fn a_full_brick_is_not_trimmed_again_at_once() {
    let mut node = LockstepNode::new();
    node.act("", "trim trust trim", "");
    assert_eq!(node.effects(), ["work trim", "save trusted=true"]);
}

#[test]
fn a_pause_that_took_too_long_is_reported_until_the_resync_ends() {
    let (mut node, problem) = (LockstepNode::new(), format!("{VOLATILE}/problem"));
    node.act("paused; step=closing peer_link=silent", "reopen", "");
    assert_eq!(node.read(&problem).unwrap(), "its pause took too long, at step closing/start with links ok/silent");
    node.act("", "release", "");
    assert_eq!(node.read(&problem), None);
}

#[test]
fn no_mark_is_healed_before_a_snapshot_of_the_peer_would_be_detected() {
    assert_eq!(effects_of_failed("compares=nothing peer_run=b1.boot.2.30", "blame"), [""; 0]);
}

#[test]
fn a_client_that_exits_after_an_unmount_has_not_lost_a_brick() {
    for (mounts, links) in [(":", "closed silent"), (": >proc/mounts", "ok silent")] {
        let given = format!(
            "{mounts}; judge_links() {{ echo closed silent; }}
             client=mounted brick=up peer_brick=up current=both; read_links; echo $link $peer_link"
        );
        assert_eq!(LockstepNode::new().act(&given, "", ""), links);
    }
}

#[test]
fn a_new_replica_has_no_checkpoint() {
    let mut node = LockstepNode::new();
    node.act("write_checkpoint 800 confirmed", "renew", "");
    assert_eq!(node.effects()[0], "remove checkpoint");
}

#[test]
fn nobody_is_fenced_while_the_maintenance_mode_is_unknown() {
    assert_eq!(effects_of_failed(": >no-cib", "fence"), [""; 0]);
}
