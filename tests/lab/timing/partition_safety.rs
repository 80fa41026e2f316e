//! Tests network partitions: the two nodes cannot reach each other, but clients and the hypervisor can reach both. Each
//! node considers the other lost, and one of them is fenced. Until then, only the node that ran the service may write
//! to the database's files.

use std::thread::sleep;
use std::time::{Duration, SystemTime};

use crate::lab::harness::{Client, Lab, Log, Phases, now, report};
use crate::lab::timing::failover::{STEADY_TIME, VIP, apply_and_assert_recovered, deploy};

/// How long a fenced node is observed after it has booted while the network is still partitioned.
pub const OBSERVATION_TIME: Duration = Duration::from_secs(8);
/// A short ping-timeout: it leaves no reserve for slow fencing, and the tests need not wait as long.
pub const SHORT_PING_TIMEOUT: (&str, &str) =
    ("profile: postgresql", "profile: postgresql\n    options: {network.ping-timeout: 12}");
/// How long fencing hangs: longer than the test's ping-timeout, so the active node writes without the other replica.
const FENCING_HANG_TIME: Duration = Duration::from_secs(20);

/// Partitions the network while a client inserts rows, until `over` returns, and reports the outage. The cables are
/// disconnected at `winner`: the fenced node boots with its own cables connected, but still cannot reach the other
/// node.
#[track_caller]
pub fn partition_under_load(lab: &Lab, winner: &str, over: impl FnOnce(SystemTime)) -> Log {
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    let failure = now();
    lab.assert_never_two_owners(|| {
        lab.run(&["link", winner, "down", "storage", "cluster"]).exits(0);
        over(failure);
        sleep(STEADY_TIME);
    });
    let log = client.stop();
    let outage = log.longest_outage();
    Phases::of(lab, winner, failure).report(&outage);
    log
}

/// Connects the cables again and waits until the cluster matches its spec.
#[track_caller]
pub fn reconnect(lab: &Lab, spec: &str, winner: &str) {
    lab.run(&["link", winner, "up", "storage", "cluster"]).exits(0);
    apply_and_assert_recovered(lab, spec);
}

/// The start time of the database. It changes whenever the service moves or restarts.
pub fn database_start_time(lab: &Lab) -> String {
    lab.psql(VIP, "SELECT pg_postmaster_start_time()")
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn in_a_partition_a_service_does_not_fail_over_if_fencing_hangs_or_finishes_too_late() {
    let (lab, spec) = deploy(&[SHORT_PING_TIMEOUT]);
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
    lab.unblock_hypervisor("node02");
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
    lab.bricklayer(&["status", &spec]).exits(2).prints("may be stale, and node01 is not available");
    lab.wait_until_booted("node01");
    lab.unblock_hypervisor("node01");
    reconnect(&lab, &spec, "node02");
    log.assert_no_rows_lost(&lab, VIP);
}

/// Limits Pacemaker to one action at a time, as under high load. The heal gate agent, which blocks failover to a stale
/// replica, is then notified of a lost node only after that node was fenced.
#[track_caller]
pub fn limit_to_one_action(lab: &Lab) {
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
