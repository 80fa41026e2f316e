//! Tests failovers after power cuts: no acknowledged row may be lost. The duration of each phase is reported.

use std::thread::sleep;
use std::time::{Duration, SystemTime};

use crate::lab::harness::{Client, Lab, Phases, Release, now, report};

pub const NODES: [&str; 2] = ["node01", "node02"];
/// The floating address of the service.
pub const VIP: &str = "192.168.7.99";
pub const SERVICE: &str = "service01";
/// How long the client inserts rows before a failure and after recovery.
pub const STEADY_TIME: Duration = Duration::from_secs(3);
/// The longest allowed outage. The goals of the tests are shorter, but are only reported, because a busy machine may
/// miss them.
pub const MAX_OUTAGE: Duration = Duration::from_secs(60);

/// Like [`deploy_on`], on two new nodes that already have the volume and the database.
pub fn deploy(edits: &[(&str, &str)]) -> (Lab, String) {
    deploy_on(Lab::up_with_database(), edits)
}

/// Deploys `postgres-ha-tuned.yaml` with these edits and waits until its service runs on node01.
pub fn deploy_on(lab: Lab, edits: &[(&str, &str)]) -> (Lab, String) {
    let spec = lab.spec_from("postgres-ha-tuned.yaml", edits);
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

/// Asserts that `status --history` reports the power cut of node01 as the client measured it.
#[track_caller]
fn assert_history_matches(lab: &Lab, spec: &str, measured: Duration) {
    report(&lab.bricklayer(&["status", "--history", spec]).exits(0).stdout);
    let past = lab.bricklayer(&["status", "--history", "-o", "json", spec]).exits(0).stdout.clone();
    let past: serde_json::Value = serde_json::from_str(&past).expect("the history is JSON");
    let absence = &past["absences"][0];
    let moments = ["failedAt", "lostAt", "onAt", "memberAt"].map(|name| absence[name].as_str().unwrap_or_default());
    assert!(moments.is_sorted() && !moments[0].is_empty(), "{past:#}");
    let outcome = absence["fencing"][0]["outcome"].as_str().unwrap_or_default();
    assert!(absence["node"] == "node01" && outcome.starts_with("OK"), "{past:#}");
    assert!(absence["heals"][0]["entries"].as_u64().is_some_and(|entries| entries > 0), "{past:#}");
    assert_eq!(absence["takenBack"][0]["to"], "node01");
    let reported = Duration::from_millis(absence["services"][0]["downMs"].as_u64().expect("the service is up again"));
    // The history takes the last journal entry as the time of the failure. There is an entry at least every five
    // seconds.
    assert!(
        reported.abs_diff(measured) < Duration::from_secs(7),
        "the history reports an outage of {reported:?}, the client measured {measured:?}"
    );
}

/// Applies the spec and asserts that nothing is left to change or heal and that the service is back on node01.
#[track_caller]
pub fn apply_and_assert_recovered(lab: &Lab, spec: &str) {
    lab.apply(spec).exits(0);
    lab.assert_healed("data00");
    lab.wait_for_service_on("node01", SERVICE);
    lab.bricklayer(&["status", spec]).exits(0);
    assert_eq!(lab.plan(spec).code, 0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_of_the_active_node_loses_no_rows_and_the_service_fails_back_after_the_heal() {
    survives_a_power_cut(Lab::up(&NODES));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_on_debian_13_loses_no_rows_and_the_service_fails_back_after_the_heal() {
    survives_a_power_cut(Lab::up_with(Release::Trixie, &NODES));
}

#[track_caller]
fn survives_a_power_cut(lab: Lab) {
    let (lab, spec) = deploy_on(lab, &[]);
    let outage = cut_power_under_load(&lab, "node01", "12 s", |_| lab.wait_for_service_on("node02", SERVICE));
    lab.wait_until_booted("node01");
    apply_and_assert_recovered(&lab, &spec);
    assert_history_matches(&lab, &spec, outage);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_of_the_standby_node_loses_no_rows_and_does_not_move_the_service() {
    let (lab, spec) = deploy(&[]);
    for node in ["node02", "node01"] {
        lab.bricklayer(&["fence", "test", node, "--yes", &spec]).exits(0).prints("and is back");
        apply_and_assert_recovered(&lab, &spec);
    }
    lab.bricklayer(&["status", &spec]).exits(0);
    // `wait_until_fenced` would match the earlier fence tests.
    cut_power_under_load(&lab, "node02", "8 s", |_| lab.wait_until_offline("node01", "node02"));
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    lab.wait_until_booted("node02");
    apply_and_assert_recovered(&lab, &spec);
}
