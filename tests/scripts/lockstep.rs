//! Tests the queries about a lockstep daemon.

use std::fs::File;
use std::time::{Duration, SystemTime};

use super::catalog::script;
use super::sandbox::Sandbox;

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

#[test]
fn a_daemon_has_settled_only_with_a_heartbeat_well_after_its_start() {
    let sandbox = Sandbox::with_folders(&["run/bricklayer/lockstep-vol"]);
    let query = || sandbox.stdout(script("query-lockstep-start"), &["vol"]);
    let now = SystemTime::now();
    let touch = |name, age| File::create(sandbox.path(name)).unwrap().set_modified(now - Duration::from_secs(age));
    touch("run/bricklayer-lockstep-vol.version", 10).unwrap();
    assert_eq!(query(), "");
    for (age, expected) in [(11, ""), (9, ""), (8, "settled\n")] {
        touch("run/bricklayer/lockstep-vol/heartbeat", age).unwrap();
        assert_eq!(query(), expected, "{age}");
    }
}
