//! Tests failovers that take too long for `tests/gate`: fencing that fails or hangs, a drained survivor, and a third node
//! with a brick.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::functional::recovery::COUNT;
use crate::lab::harness::{Client, Lab};
use crate::lab::timing::failover::{
    SERVICE, STEADY_TIME, VIP, apply_and_assert_recovered, cut_power_under_load, deploy, deploy_on,
    kill_standby_brick_and_cut_active_node,
};
use crate::lab::timing::partition_safety::{database_start_time, end_hang_of_fencing, partition_under_load, reconnect};

/// How long it may take until Pacemaker reports failed fencing. The agent also waits for a node that does not power on
/// again.
const FENCING_FAILURE_TIMEOUT: Duration = Duration::from_secs(400);

/// The time limit for a crashed database to come back: enough for Pacemaker's next monitor action and a restart.
const RESTART_TIMEOUT: Duration = Duration::from_secs(60);

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_does_not_fail_over_while_fencing_fails() {
    let (lab, spec) = deploy(&[]);
    let client = Client::start(&lab, VIP);
    lab.set_hypervisor_mode("refuses");
    lab.sh("node01", "kill -9 $(pgrep -x corosync)");
    lab.wait_until_within(
        FENCING_FAILURE_TIMEOUT,
        "node02",
        "crm_mon -1 --output-as=xml | grep -q 'fence_event.*status=.failed'",
    );
    // The lost node may still write, so no other node may.
    assert_eq!(lab.owner("node02", SERVICE), None);
    assert!(!lab.is_mounted("node02", "data00", "/gldata00"), "two nodes have mounted the files of one database");
    lab.bricklayer(&["status", &spec]).exits(2);

    lab.set_hypervisor_mode("works");
    lab.wait_until_fenced("node02", "node01");
    lab.wait_for_service_on("node02", SERVICE);
    lab.wait_until_booted("node01");
    apply_and_assert_recovered(&lab, &spec);
    client.stop().assert_no_rows_lost(&lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn in_a_partition_a_session_outlasts_fencing_that_hangs() {
    let (lab, spec) = deploy(&[]);
    let since = database_start_time(&lab);
    lab.block_hypervisor("node02");
    lab.set_hypervisor_mode("hangs");
    let log = partition_under_load(&lab, "node01", |_| {
        end_hang_of_fencing(&lab);
        lab.wait_until_fenced("node01", "node02");
    });
    assert_eq!(log.sessions(), 1, "the client has lost its session");
    lab.wait_until_booted("node02");
    reconnect(&lab, &spec, "node01");
    assert_eq!(database_start_time(&lab), since);
    log.assert_no_rows_lost(&lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_is_recovered_on_a_drained_node_after_the_loss_of_the_other_node() {
    let (lab, spec) = deploy(&[]);
    lab.psql(VIP, "CREATE TABLE kept AS SELECT generate_series(1, 1000) AS n");
    lab.bricklayer(&["node", "drain", "node01", &spec]).exits(0);
    lab.run(&["cut", "node02"]).exits(0);
    lab.set_hypervisor_mode("refuses");
    let recover = ["service", "recover", SERVICE, "--from", "node01", "--off", "node02", &spec];
    lab.bricklayer(&recover).exits(0).prints("service service01: started on node01");
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
}

/// Adds a third node with a brick and a vote, which never runs the service.
const THIRD_NODE: [(&str, &str); 3] = [
    (
        "\n\ncorosync:",
        "\n  node03: {id: 3, addresses: {management: 192.168.8.13, cluster: node03h, storage: node03m}}\n\ncorosync:",
    ),
    ("node02:/glvol00/brick]", "node02:/glvol00/brick, node03:/glvol00/brick]"),
    ("node02: RHCSvm02-gluster}", "node02: RHCSvm02-gluster, node03: RHCSvm03-gluster}"),
];

/// Deploys `postgres-ha-tuned.yaml` with a third brick and these edits.
fn deploy_on_three_nodes(edits: &[(&str, &str)]) -> (Lab, String) {
    deploy_on(Lab::up(&["node01", "node02", "node03"]), &[&THIRD_NODE[..], edits].concat())
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn with_an_arbiter_a_power_cut_of_any_node_loses_no_rows() {
    let (lab, spec) = deploy_on_three_nodes(&[("replica: 2", "replica: 3\n    arbiter: 1")]);
    cut_power_under_load(&lab, "node01", "12 s", |_| lab.wait_for_service_on("node02", SERVICE));
    lab.wait_until_booted("node01");
    apply_and_assert_recovered(&lab, &spec);
    cut_power_under_load(&lab, "node03", "8 s", |_| lab.wait_until_fenced("node01", "node03"));
    lab.wait_until_booted("node03");
    apply_and_assert_recovered(&lab, &spec);

    // The brick of node01 and the arbiter are a quorum, so the service needs neither the dead brick nor bricklayer.
    let client = kill_standby_brick_and_cut_active_node(&lab);
    lab.wait_until_within(RESTART_TIMEOUT * 2, "node03", &format!("pg_isready -h {VIP}"));
    lab.sh("node02", "! pidof glusterfsd");
    sleep(STEADY_TIME);
    let log = client.stop();
    log.assert_no_rows_lost(&lab, VIP);
    apply_and_assert_recovered(&lab, &spec);
    log.assert_no_rows_lost(&lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn with_three_replicas_neither_a_power_cut_nor_a_later_crash_loses_rows() {
    let stays = ("failback: true", "failback: false");
    let (lab, spec) = deploy_on_three_nodes(&[("replica: 2", "replica: 3"), stays]);
    lab.psql(VIP, "CREATE TABLE idle (n int); CREATE TABLE busy (n int)");
    lab.psql(VIP, "CHECKPOINT");
    lab.psql(VIP, "INSERT INTO busy VALUES (1)");
    lab.sh("node02", "crm_attribute -n stonith-action -v off");
    cut_power_under_load(&lab, "node01", "18 s", |_| lab.wait_for_service_on("node02", SERVICE));
    let needs_heal = |table: &str| {
        let file = lab.psql(VIP, &format!("SELECT pg_relation_filepath('{table}')"));
        let marks = lab.sh("node02", &format!("getfattr -d -e hex -m client-0 /glvol00/brick/pgsql/{}", file.trim()));
        marks.contains('=') && !marks.contains("=0x00000000")
    };
    assert_eq!(["idle", "busy"].map(needs_heal), [false, true]);
    lab.sh("node02", "crm_attribute -n stonith-action -D");
    lab.run(&["boot", "node01"]).exits(0);

    // The `pg_ctl` wrapper has synced the files before the server started. The same must happen after a crash of a
    // server process, so the server does not recover by itself: Pacemaker restarts it.
    let query = |sql: &str| format!("runuser -u postgres -- psql -XAtc '{sql}'");
    assert_eq!(lab.sh("node02", &query("SHOW recovery_init_sync_method")).trim(), "syncfs");
    let client = Client::start(&lab, VIP);
    sleep(STEADY_TIME);
    let server = "head -n 1 /gldata00/pgsql/postmaster.pid";
    let first = lab.sh("node02", server).trim().to_owned();
    lab.sh("node02", "kill -9 $(pgrep -f '[p]ostgres: checkpointer')");
    let restarted = format!("[ \"$({server})\" != {first} ] && {}", query("SELECT 1"));
    lab.wait_until_within(RESTART_TIMEOUT, "node02", &restarted);
    sleep(STEADY_TIME);
    client.stop().assert_no_rows_lost(&lab, VIP);

    lab.wait_until_booted("node01");
    lab.apply(&spec).exits(0);
    lab.assert_healed("data00");
    assert_eq!(lab.owner("node02", SERVICE).as_deref(), Some("node02"));
}
