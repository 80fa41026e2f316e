//! Checks that `--timeout` ends a run while a command hangs.

use std::time::Duration;

use super::cluster::{Cluster, SMALL, assert_shows, report_text};
use crate::model::{Report, Verdict};
use crate::transport::simulated::{Fault, Schedule};

/// Asserts that a run ends soon after its limit: it waits 5 s more for commands, and 5 s for the release of its leases.
#[track_caller]
fn apply_until_limit(cluster: &Cluster, limit: Duration, faults: Schedule) -> Report {
    let report = cluster.reconcile(None, limit, faults);
    assert_eq!(report.verdict, Verdict::Unfinished, "{}", report_text(&report));
    assert!(report.took <= limit + Duration::from_secs(10), "it took {:?}", report.took);
    report
}

#[test]
fn the_time_limit_ends_a_run_while_a_change_hangs() {
    let cluster = Cluster::blank(SMALL);
    // An interrupted run has left its installation behind. The next installation waits two minutes for the lock.
    cluster.change_node("node02", |node| {
        node.put("/usr/sbin/policy-rc.d", "#!/bin/sh\n# bricklayer: hold\nexit 101\n", "755");
        node.host.package_lock = Some((812, "apt-get".to_owned()));
    });
    assert_shows(
        &report_text(&apply_until_limit(&cluster, Duration::from_secs(20), Schedule::none())),
        &["not finished yet"],
    );
}

#[test]
fn the_time_limit_ends_a_run_while_a_query_hangs() {
    let faults = (0..50).fold(Schedule::none(), |faults, command| faults.and(command, Fault::TimeoutBefore));
    assert_shows(
        &report_text(&apply_until_limit(&Cluster::blank(SMALL), Duration::from_secs(2), faults)),
        &["not finished yet"],
    );
}
