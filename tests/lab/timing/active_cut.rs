//! Tests a power cut of the node that runs the service, in a cluster that was just created from empty nodes.

use std::time::Duration;

use crate::lab::harness::{Lab, report};
use crate::lab::timing::failover::{NODES, SERVICE, apply_and_assert_recovered, cut_power_under_load, deploy_on};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_of_the_active_node_loses_no_rows_and_the_service_fails_back_after_the_heal() {
    let (lab, spec) = deploy_on(Lab::up(&NODES), &[]);
    let outage = cut_power_under_load(&lab, "node01", "12 s", |_| lab.wait_for_service_on("node02", SERVICE));
    lab.wait_until_booted("node01");
    apply_and_assert_recovered(&lab, &spec);
    assert_history_matches(&lab, &spec, outage);
    lab.keep_for_next_test();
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
