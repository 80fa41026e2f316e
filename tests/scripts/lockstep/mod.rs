//! Tests the lockstep daemon and its resource agent. This file tests how the daemon stores state and runs jobs.

mod actions;
mod agent;
mod cases;
mod disk;
mod node;
mod rest;

use bricklayer::lockstep_program::{AGENT_SCRIPT, SCRIPT};
use bricklayer::model::Script;

use super::catalog::script;
use super::sandbox::Sandbox;

/// The daemon without its command line.
fn functions() -> &'static str {
    SCRIPT.rsplit_once("case $#-").unwrap().0
}

fn run(sandbox: &Sandbox, commands: &str) -> String {
    let text = [functions(), "set +u\nbeat() { :; }\nlocate vol\nsync_stored\n", commands].concat();
    sandbox.stdout(Script { name: "lockstep", text: text.leak() }, &[])
}

#[test]
fn a_record_is_overwritten_in_place_if_no_new_file_can_be_made() {
    let commands = r#"store "$stored/record" '1 8 node01@a1 5'; mkdir "$stored/record.new"
                      store "$stored/record" '1 9 both 6' && load_record && echo "$epoch $holder $since""#;
    assert_eq!(run(&Sandbox::new(), commands), "9 both 6\n");
}

#[test]
fn only_a_new_run_of_the_same_replica_with_a_lower_generation_is_restored() {
    let commands = r#"known_run=a.boot1.5.20 known_generation=30
        for peer_run in - a.boot1.5.20 a.boot2.5.29 a.boot2.5.30 a.boot2.5.x b.boot2.5.0 a.boot2.77; do
          if is_peer_restored; then echo "$peer_run"; fi
        done"#;
    assert_eq!(run(&Sandbox::new(), commands), "a.boot2.5.29\na.boot2.77\n");
}

#[test]
fn a_former_replica_is_restored_whatever_its_generation() {
    let commands = r#"known_run=c.boot1.5.20 known_generation=30 former_replicas=b.a.
        for peer_run in - a.boot2.5.99 b.boot2.5.99 ba.boot2.5.0; do
          if is_peer_restored; then echo "$peer_run"; fi
        done"#;
    assert_eq!(run(&Sandbox::new(), commands), "a.boot2.5.99\nb.boot2.5.99\n");
}

#[test]
fn a_job_does_not_block_and_its_result_does_not_count_in_another_epoch() {
    let commands = r#"exec_tasks() { until [ -e "$stored/go$epoch" ]; do sleep 0.05; done; }
        action=sync epoch=2
        work sync || echo running
        touch "$stored/go2" && within 60 has_ended "$job"
        epoch=4
        work sync || echo running again
        touch "$stored/go4" && within 60 work sync && echo done"#;
    assert_eq!(run(&Sandbox::new(), commands), "running\nrunning again\ndone\n");
}

#[test]
fn limits_grow_only_after_many_slow_rounds_without_a_fault() {
    let commands = r#"peer=member brick=up mode=alone
        rounds() { for _ in $(seq "$1"); do note_pace "$2"; done; printf '%s ' "$slowness"; }
        rounds 1 5000; rounds 30 650; rounds 30 9000; rounds 1 40
        mode=paused; rounds 5 5000
        mode=alone peer=unknown; rounds 5 5000"#;
    assert_eq!(run(&Sandbox::new(), commands), "2 6 16 1 1 1 ");
}

#[test]
fn a_fencing_from_before_the_peer_joined_stays_old_if_the_clock_is_set_back() {
    let sandbox = Sandbox::new();
    sandbox.fake_program("stonith_admin", "echo 'Node b last fenced at: Thu Jan  1 00:00:00 2037'");
    let commands = "seen_at=0; was_fenced && echo new; old_fencing=$(print_last_fencing); was_fenced || echo old";
    assert_eq!(run(&sandbox, commands), "new\nold\n");
}

#[test]
fn a_daemon_hangs_if_its_heartbeat_is_old() {
    let sandbox = Sandbox::with_folders(&["run/bricklayer/lockstep-vol"]);
    assert_eq!(sandbox.stdout(script("query-lockstep-daemon"), &["vol"]), "false\t-\n");
    sandbox.write("run/bricklayer/lockstep-vol/heartbeat", "-11\n");
    sandbox.write("run/bricklayer/lockstep-vol/problem", "no route\n");
    assert_eq!(sandbox.stdout(script("query-lockstep-daemon"), &["vol"]), "true\tno route\n");
}

#[test]
fn the_query_prints_the_progress_and_the_reason_of_a_resync() {
    let sandbox = Sandbox::with_folders(&["run/bricklayer/lockstep-vol"]);
    let query = || sandbox.stdout(script("query-lockstep-daemon"), &["vol"]);
    sandbox.write("run/bricklayer/lockstep-vol/progress", "copying 1 4 9\n");
    assert_eq!(query(), "false\t-\nprogress\tcopying 1 4 9\n");
    sandbox.write("run/bricklayer/lockstep-vol/reason", "the other replica is new");
    assert_eq!(query(), "false\t-\nprogress\tcopying 1 4 9\nreason\tthe other replica is new\n");
}
