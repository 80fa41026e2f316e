//! Deploys a database and causes failovers: no acknowledged row may be lost. The duration of each phase is reported.

use std::thread::sleep;
use std::time::{Duration, SystemTime};

use crate::lab::harness::{Client, Lab, Phases, TUNED_SPEC, now, report};

pub const NODES: [&str; 2] = ["node01", "node02"];
/// The floating address of the service.
pub const VIP: &str = "192.168.7.99";
pub const SERVICE: &str = "service01";
/// How long the client inserts rows before a failure and after recovery.
pub const STEADY_TIME: Duration = Duration::from_secs(3);
/// The longest allowed outage. The goals of the tests are shorter, but are only reported, because a busy machine may
/// miss them.
pub const MAX_OUTAGE: Duration = Duration::from_secs(60);
/// The longest allowed pause when a replica returns. A resync pauses the client once, and gives up after this time.
pub const MAX_RESYNC_PAUSE: Duration = Duration::from_secs(8);

/// Like [`deploy_on`], on the cluster of the previous test if it has the same spec. Otherwise, this boots two new nodes
/// that already have the volume and the database.
pub fn deploy(edits: &[(&str, &str)]) -> (Lab, String) {
    deploy_on(Lab::reuse(TUNED_SPEC, edits).unwrap_or_else(Lab::up_with_database), edits)
}

/// Deploys `postgres-ha-tuned.yaml` with these edits and waits until its service runs on node01.
pub fn deploy_on(lab: Lab, edits: &[(&str, &str)]) -> (Lab, String) {
    let spec = lab.spec_from(TUNED_SPEC, edits);
    lab.apply(&spec).exits(0);
    lab.wait_for_service_on("node01", SERVICE);
    (lab, spec)
}

/// Cuts the power of a node while a client inserts rows, and waits until `over` returns. Reports the phases of the
/// failover and returns the outage that the client measured.
#[track_caller]
pub fn cut_power_under_load(lab: &Lab, node: &str, goal: &str, over: impl Fn(SystemTime)) -> Duration {
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    let failure = now();
    lab.run(&["cut", node]).exits(0);
    over(failure);
    sleep(STEADY_TIME);
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    let outage = log.longest_outage();
    assert!(outage.start >= failure - STEADY_TIME, "the longest outage began before the power cut");
    Phases::of(lab, if node == "node01" { "node02" } else { "node01" }, failure).report(&outage);
    report(&format!("{:.1} s without service; the goal is {goal}", outage.duration.as_secs_f64()));
    assert!(outage.duration < MAX_OUTAGE, "{:?} without service", outage.duration);
    outage.duration
}

/// Starts a client, kills the brick of node02, and cuts the power of node01 after it has written without that brick.
/// Returns when node01 has booted again.
#[track_caller]
pub fn kill_standby_brick_and_cut_active_node(lab: &Lab) -> Client {
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    lab.sh("node02", "kill -9 $(pgrep -x glusterfsd)");
    lab.wait_until("node01", "ls /glvol00/brick/.glusterfs/indices/xattrop | grep -v '^xattrop-'");
    // The power cut must not lose this list of stale entries.
    lab.sh("node01", "sync --file-system /glvol00");
    lab.run(&["cut", "node01"]).exits(0);
    lab.wait_until_offline("node02", "node01");
    lab.wait_until("node01", "test -e /run/sshd");
    client
}

/// Applies the spec and asserts that nothing is left to change or heal and that the service is back on node01.
#[track_caller]
pub fn apply_and_assert_recovered(lab: &Lab, spec: &str) {
    lab.apply(spec).exits(0);
    lab.assert_healed_after_move();
    lab.wait_for_service_on("node01", SERVICE);
    lab.bricklayer(&["status", spec]).exits(0);
    assert_eq!(lab.plan(spec).code, 0);
}
