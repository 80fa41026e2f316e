//! Tests the heal gate in edge cases: a replica that becomes stale just before the up-to-date one is lost, and failures
//! of the gate while the service runs.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::lab::harness::{Client, report};
use crate::lab::timing::failover::{SERVICE, VIP, apply_and_assert_recovered};
use crate::lab::timing::heal_gate::{
    DAEMONS, GATE_UPDATE_TIME, JOIN_AT_BOOT, assert_service_waits, deploy_without_lockstep, gate_is_open,
};

/// Counts the entries that a brick lists as stale on the other replica.
const COUNT_STALE_ENTRIES: &str = "find /glvol00/brick/.glusterfs/indices/xattrop -type f ! -name 'xattrop-*' | wc -l";
/// The longest allowed client outage while the test kills a brick and breaks the heal gate's agent. Killing a brick
/// interrupts clients for a moment; stopping the service would take longer.
const MAX_PAUSE: Duration = Duration::from_secs(3);

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn no_service_starts_on_a_replica_that_missed_writes_while_its_storage_link_was_down() {
    let (lab, spec) = deploy_without_lockstep(&[JOIN_AT_BOOT]);
    let client = Client::start(&lab, VIP);
    sleep(Duration::from_secs(3));
    assert!(gate_is_open(&lab, "node01", "node02"));
    // Corosync does not notice: only the storage network is cut.
    lab.sh("node01", &format!("systemctl disable {DAEMONS}"));
    lab.sync_configuration(&["node01"]);
    lab.run(&["link", "node02", "down", "storage"]).exits(0);
    let cut = Instant::now();
    lab.wait_until("node01", "attrd_updater -n healgate-data00 -N node02 -Q | grep -q 'value=.0'");
    assert_eq!(
        lab.sh("node01", COUNT_STALE_ENTRIES).trim(),
        "0",
        "rows were written without node02 before its gate closed"
    );
    // node01 loses power right after it has acknowledged a few rows that only it has.
    lab.sh("node01", &format!("until [ $({COUNT_STALE_ENTRIES}) -gt 0 ]; do sleep 0.1; done; sleep 0.5"));
    report(&format!("node01 continued without node02 after {:.1?}", cut.elapsed()));
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    lab.run(&["cut", "node01"]).exits(0);
    let log = client.stop();
    lab.wait_until_fenced("node02", "node01");
    assert_service_waits(&lab, &spec, "node02", "the replica of volume data00 on node02 may be stale");

    lab.run(&["link", "node02", "up", "storage"]).exits(0);
    lab.wait_until_booted("node01");
    lab.sh("node01", &format!("systemctl enable --now {DAEMONS}"));
    lab.wait_for_service_on("node01", SERVICE);
    log.assert_no_rows_lost(&lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn failures_of_the_heal_gate_do_not_disturb_a_running_service() {
    let (lab, spec) = deploy_without_lockstep(&[JOIN_AT_BOOT]);
    let database_start_time = || lab.psql(VIP, "SELECT pg_postmaster_start_time()");
    let since = database_start_time();
    let client = Client::start(&lab, VIP);
    sleep(Duration::from_secs(3));
    let disturbances = [
        ("node01", "kill -9 $(pgrep -x pacemaker-attrd)"),
        ("node02", "kill -9 $(pgrep -x pacemaker-attrd)"),
        // systemd restarts glusterd within seconds, and the bricks keep running.
        ("node01", "kill -9 $(pgrep -x glusterd)"),
        ("node01", "systemctl is-active glusterd && [ $(ps -o etimes= -C glusterfsd) -gt 15 ]"),
        ("node01", "kill -9 $(pgrep -x glusterfsd)"),
        ("node01", "crm_resource --resource healgate-data00-all --set-parameter target-role --meta -v Stopped"),
        ("node01", "kill -9 $(pgrep -x pacemaker-attrd)"),
        ("node01", "crm_resource --resource healgate-data00-all --delete-parameter target-role --meta"),
        ("node01", "echo '# another version' >>/usr/lib/ocf/resource.d/bricklayer/healgate"),
    ];
    for (node, disturbance) in disturbances {
        lab.sh(node, disturbance);
        sleep(GATE_UPDATE_TIME);
        assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"), "{disturbance}");
        report(&format!("the service still runs after `{disturbance}`"));
    }
    // `apply` starts the brick and restores the agent.
    lab.apply(&spec).exits(0);
    sleep(GATE_UPDATE_TIME);
    let log = client.stop();
    log.assert_no_rows_lost(&lab, VIP);
    assert!(log.longest_outage().duration < MAX_PAUSE, "an outage of {:?}", log.longest_outage().duration);
    assert_eq!(database_start_time(), since);
    apply_and_assert_recovered(&lab, &spec);
    lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_gate_opens_without_bricklayer_after_a_power_cut_lost_a_new_file() {
    let (lab, _) = deploy_without_lockstep(&[JOIN_AT_BOOT]);
    lab.sh("node01", "echo before >/gldata00/new");
    lab.run(&["cut", "node02"]).exits(0);
    lab.sh("node01", "echo after >>/gldata00/new");
    lab.wait_until_booted("node02");

    // This reads the brick, because a lookup through a mount would restore the file.
    lab.wait_until("node02", "grep -q after /glvol00/brick/new");
    assert_eq!(lab.sh("node02", "cat /glvol00/brick/new"), "before\nafter\n");
    lab.wait_until("node01", "attrd_updater -n healgate-data00 -N node02 -Q | grep -q 'value=.1.'");
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    lab.assert_all_resources_run();
    lab.keep_for_next_test();
}
