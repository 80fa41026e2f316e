//! Tests consecutive power cuts at random moments while a client inserts rows: their effects must not accumulate.
//! Also shows that a power cut in the lab can lose rows.

use std::thread::sleep;
use std::time::{Duration, SystemTime};

use crate::lab::harness::{Client, Lab, now, random_number, report, seed};
use crate::lab::timing::failover::{MAX_OUTAGE, NODES, SERVICE, VIP, apply_and_assert_recovered, deploy, deploy_on};

/// The maximum delay between recovery and the next power cut. The cut may hit a checkpoint, the end of a heal, or an
/// idle moment.
const MAX_DELAY_MS: u64 = 6000;

/// A power cut, from the failure until the cluster has reacted.
struct PowerCut {
    node: &'static str,
    from: SystemTime,
    to: SystemTime,
}

/// Cuts the power of alternating nodes, starting with the active one. The cluster recovers in between.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn twenty_consecutive_power_cuts_under_load_lose_no_rows() {
    let seed = seed();
    let (lab, spec) = deploy(&[]);
    let client = Client::start(&lab, VIP);
    let cuts = NODES.iter().cycle().take(20).zip(0..).map(|(node, round)| {
        sleep(Duration::from_millis(random_number(seed + round) % MAX_DELAY_MS));
        cut_power(&lab, &spec, node)
    });
    let cuts: Vec<PowerCut> = cuts.collect();
    let log = client.stop();
    log.assert_no_rows_lost(&lab, VIP);
    apply_and_assert_recovered(&lab, &spec);
    for node in NODES {
        let times = cuts.iter().filter(|cut| cut.node == node);
        let times: Vec<Duration> = times.map(|cut| log.longest_outage_between(cut.from, cut.to).duration).collect();
        report(&format!("{node} cut: {}", distribution(times.clone())));
        assert!(times.iter().all(|time| *time < MAX_OUTAGE), "{times:?} without service");
    }
}

/// Cuts a node's power, waits for the cluster's reaction, and restores the initial state with bricklayer.
#[track_caller]
fn cut_power(lab: &Lab, spec: &str, node: &'static str) -> PowerCut {
    let from = now();
    lab.run(&["cut", node]).exits(0);
    if node == "node01" {
        lab.wait_for_service_on("node02", SERVICE);
    } else {
        lab.wait_until_offline("node01", node);
    }
    let to = now();
    lab.wait_until_booted(node);
    lab.apply(spec).exits(0);
    lab.wait_for_service_on("node01", SERVICE);
    PowerCut { node, from, to }
}

/// Formats the minimum, median and maximum of the outages, and then all of them in ascending order.
fn distribution(mut times: Vec<Duration>) -> String {
    times.sort_unstable();
    let all: Vec<String> = times.iter().map(|time| format!("{:.1}", time.as_secs_f64())).collect();
    let [Some(min), Some(median), Some(max)] = [all.first(), all.get(all.len() / 2), all.last()] else {
        return "never".to_owned();
    };
    format!("without service: minimum {min} s, median {median} s, maximum {max} s; all: {}", all.join(" "))
}

/// A resync syncs the bricks, so this needs a cluster in which no node has been away.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_of_both_nodes_loses_rows_without_fsync() {
    let (lab, _) = deploy(&[]);
    // A spec cannot set this value: `validate` rejects it.
    lab.psql(VIP, "ALTER SYSTEM SET fsync = off");
    lab.psql(VIP, "SELECT pg_reload_conf()");
    let lost = rows_lost_in_blackout(&lab);
    assert!(lost > 0, "no row was lost, so no test would detect a missing fsync");
}

#[test]
fn the_distribution_lists_outages_in_ascending_order() {
    let times = [3.0, 1.0, 2.04].map(Duration::from_secs_f64);
    let text = distribution(times.to_vec());
    assert_eq!(text, "without service: minimum 1.0 s, median 2.0 s, maximum 3.0 s; all: 1.0 2.0 3.0");
}

/// Shorter than the 30 s after which the kernel writes changed files by itself.
const LOAD_TIME: Duration = Duration::from_secs(12);

/// Cuts the power of both nodes under load, boots them, and returns how many acknowledged rows are missing. bricklayer
/// does not run after the cut.
fn rows_lost_in_blackout(lab: &Lab) -> usize {
    let client = Client::start(lab, VIP);
    // The table must survive in any case, or its rows cannot be counted.
    lab.psql(VIP, "CHECKPOINT");
    for node in NODES {
        lab.sh(node, "sync --file-system /glvol00");
    }
    sleep(LOAD_TIME);
    lab.run(&["cut", "node01", "node02"]).exits(0);
    let log = client.stop();
    lab.run(&["boot", "node01", "node02"]).exits(0);
    lab.wait_for_service_on("node01", SERVICE);
    log.lost_rows(lab, VIP).len()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_of_both_nodes_loses_no_rows() {
    let (lab, _) = deploy_on(Lab::up_with_database(), &[]);
    assert_eq!(rows_lost_in_blackout(&lab), 0);
}
