//! Tests the heal gate with a slow fence device: the default ping-timeout leaves a reserve, and beyond it no service
//! fails over.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::{Lab, TUNED_SPEC, report};
use crate::lab::timing::failover::{SERVICE, VIP};
use crate::lab::timing::heal_gate::deploy_without_lockstep;
use crate::lab::timing::lockstep::cluster::WITHOUT_LOCKSTEP;
use crate::lab::timing::partition_safety::{OBSERVATION_TIME, database_start_time, partition_under_load, reconnect};

/// A short ping-timeout: it leaves no reserve for slow fencing, and the tests need not wait as long.
const SHORT_PING_TIMEOUT: (&str, &str) =
    ("profile: postgresql", "profile: postgresql\n    options: {network.ping-timeout: 12}");
/// How long fencing hangs: longer than the test's ping-timeout, so the active node writes without the other replica.
const FENCING_HANG_TIME: Duration = Duration::from_secs(20);

/// Reads the heal gate's fencing deadline in milliseconds. After it, an isolated node may have written to its own
/// replica only, so a failover is unsafe.
fn configured_fencing_deadline_ms(lab: &Lab) -> u64 {
    let patience = lab.sh("node01", "crm_resource --resource healgate-data00 --get-parameter patience");
    patience.trim().parse().expect("a number of milliseconds")
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_still_fails_over_if_fencing_takes_ten_seconds_longer_than_tested() {
    // In the cluster of the previous test, the survivor would always be the DC already, which is the easier case.
    let (lab, _) = deploy_without_lockstep(&[SHORT_PING_TIMEOUT]);
    let short = configured_fencing_deadline_ms(&lab);
    // The mounted volume keeps the short ping-timeout until the service restarts.
    let spec = lab.spec_from(TUNED_SPEC, &[WITHOUT_LOCKSTEP]);
    lab.apply(&spec).exits(0);
    assert_eq!(configured_fencing_deadline_ms(&lab), short);
    lab.bricklayer(&["service", "restart", SERVICE, &spec]).exits(0);
    lab.apply(&spec).exits(0);
    assert!(configured_fencing_deadline_ms(&lab) >= short + 10_000);

    // Without a notification, the agent's monitor must detect the end of fencing in time.
    limit_to_one_action(&lab);
    lab.block_hypervisor("node01");
    lab.set_hypervisor_mode("slow");
    let log = partition_under_load(&lab, "node02", |_| lab.wait_for_service_on("node02", SERVICE));
    log.assert_no_rows_lost(&lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn in_a_partition_a_service_does_not_fail_over_if_fencing_hangs_or_finishes_too_late() {
    let (lab, spec) = deploy_without_lockstep(&[SHORT_PING_TIMEOUT]);
    limit_to_one_action(&lab);
    let since = database_start_time(&lab);
    // The active node wins long after the ping-timeout. It must not have lost any row.
    lab.block_hypervisor("node02");
    lab.set_hypervisor_mode("hangs");
    let log = partition_under_load(&lab, "node01", |_| {
        wait_until_writing_alone(&lab);
        lab.wait_until_fenced("node01", "node02");
    });
    report(&format!("{:.1} s without service", log.longest_outage().duration.as_secs_f64()));
    log.assert_no_rows_lost(&lab, VIP);
    lab.wait_until_booted("node02");
    reconnect(&lab, &spec, "node01");
    assert_eq!(database_start_time(&lab), since);

    // Now the other node wins. Rows that were acknowledged after the ping-timeout exist only on the fenced node.
    lab.block_hypervisor("node01");
    lab.set_hypervisor_mode("hangs");
    let log = partition_under_load(&lab, "node02", |_| {
        wait_until_writing_alone(&lab);
        lab.wait_until_fenced("node02", "node01");
        sleep(OBSERVATION_TIME);
        assert!(!lab.can_write_to_volume("node02"), "node02 runs the service without rows that node01 acknowledged");
    });
    lab.bricklayer(&["status", "-v", &spec]).exits(2).prints("may be stale, and node01 is not available");
    lab.wait_until_booted("node01");
    reconnect(&lab, &spec, "node02");
    log.assert_no_rows_lost(&lab, VIP);
}

/// Limits Pacemaker to one action at a time, as under high load. The heal gate agent, which blocks failover to a stale
/// replica, is then notified of a lost node only after that node was fenced.
#[track_caller]
fn limit_to_one_action(lab: &Lab) {
    lab.sh("node01", "crm_attribute --name batch-limit --update 1");
}

/// Waits until the active node has continued without the other replica, and then lets fencing work again.
#[track_caller]
fn wait_until_writing_alone(lab: &Lab) {
    sleep(FENCING_HANG_TIME);
    assert!(lab.can_write_to_volume("node01") && !lab.can_write_to_volume("node02"));
    lab.psql(VIP, "CREATE TABLE goes_on AS SELECT now(); DROP TABLE goes_on");
    lab.set_hypervisor_mode("works");
}
