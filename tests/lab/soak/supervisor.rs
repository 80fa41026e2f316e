//! Tests a database that hangs or only seems to, a package update, the OOM settings, and a shutdown of all nodes.

use std::thread::sleep;
use std::time::{Duration, Instant};

use super::power::TunedCluster;
use crate::lab::harness::{Client, Lab, Release, report};
use crate::lab::timing::failover::{MAX_OUTAGE, SERVICE, STEADY_TIME, VIP};

const POSTMASTER: &str = "$(head -n 1 /run/postgresql/.s.PGSQL.5432.lock)";
const ALL_PROCESSES: &str = "$(pgrep -x postgres)";
const CHECKPOINTER: &str = "$(pgrep -u postgres -f checkpointer)";
const IS_SHUT_DOWN: &str = "/usr/lib/postgresql/*/bin/pg_controldata /glvol00/brick/pgsql | grep 'state: *shut down$'";
/// The supervisor would have killed a server that hangs by then.
const LONGER_THAN_A_HANG: Duration = Duration::from_secs(45);

fn signal(lab: &Lab, name: &str, processes: &str) {
    lab.sh("node01", &format!("kill -{name} {processes}"));
}

#[track_caller]
fn assert_kills(lab: &Lab, expected: usize) {
    let log = lab.sh("node01", "journalctl -q -u bricklayer-supervisor");
    assert!(!log.contains("Traceback"), "{log}");
    assert_eq!(log.matches("killing it").count(), expected, "{log}");
}

#[track_caller]
fn assert_recovers_from_hangs(lab: &Lab) {
    let client = Client::start(lab, VIP);
    let write = format!("PGCONNECT_TIMEOUT=2 psql -h {VIP} -U postgres -c 'CREATE TABLE probe (); DROP TABLE probe'");
    for processes in [ALL_PROCESSES, POSTMASTER] {
        lab.wait_for_service_on("node01", SERVICE);
        sleep(STEADY_TIME);
        signal(lab, "STOP", processes);
        let began = Instant::now();
        lab.wait_until_within(MAX_OUTAGE, "node02", &write);
        report(&format!("writes work {:.0?} after the hang", began.elapsed()));
    }
    client.stop().assert_no_rows_lost(lab, VIP);
    assert_kills(lab, 2);
}

/// The lab cannot cause the event itself, because systemd sees OOM kills only with the memory controller of cgroup v2.
#[track_caller]
fn assert_oom_settings(lab: &Lab) {
    assert_eq!(lab.sh("node01", "systemctl show --value -p OOMPolicy pacemaker"), "continue\n");
    // Lowering a score needs CAP_SYS_RESOURCE, which some build machines lack.
    let score = if lab.succeeds("node01", "choom -n -900 true") { -900 } else { 0 };
    for process in [POSTMASTER, "$(pgrep -ox glusterfsd)", "$(pgrep -ox corosync)"] {
        lab.wait_until("node01", &format!("grep -x -- {score} /proc/{process}/oom_score_adj"));
    }
    lab.sh("node01", &format!("choom -n 1 -p {POSTMASTER}"));
    let of_query = lab.psql(VIP, "SELECT pg_read_file('/proc/self/oom_score_adj')");
    assert_eq!(of_query.trim(), "0", "a query has inherited the score of the postmaster");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_database_in_lockstep_recovers_from_a_hang_but_outlasts_slow_fencing() {
    let TunedCluster { lab, spec, .. } = &TunedCluster::in_lockstep(&[]);
    assert_recovers_from_hangs(lab);

    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    lab.set_hypervisor_mode("hangs");
    lab.run(&["cut", "node02"]).exits(0);
    // Now only the stalled volume keeps the supervisor from killing the server.
    signal(lab, "STOP", POSTMASTER);
    sleep(LONGER_THAN_A_HANG);
    signal(lab, "CONT", POSTMASTER);
    sleep(LONGER_THAN_A_HANG);
    lab.set_hypervisor_mode("works");
    lab.wait_until_within(Duration::from_secs(200), "node01", "crm_mon -1 | grep 'Online:.*node02'");
    lab.apply(spec).exits(0);
    sleep(STEADY_TIME);
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    assert!(log.longest_outage().duration > LONGER_THAN_A_HANG, "the volume has not stalled");
    assert_eq!(log.sessions(), 1, "the client has lost its session");
    assert_kills(lab, 2);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_database_with_an_arbiter_recovers_from_a_hang_and_stops_cleanly_when_all_nodes_shut_down() {
    let cluster = TunedCluster::with_arbiter(Release::Trixie);
    let lab = &cluster.lab;
    assert_recovers_from_hangs(lab);

    lab.wait_for_service_on("node01", SERVICE);
    lab.psql(VIP, "CREATE TABLE dirty AS SELECT generate_series(1, 100000)");
    // The other nodes have nothing to stop, and are ready long before this checkpoint ends.
    signal(lab, "STOP", CHECKPOINTER);
    let resume = format!("systemd-run -p DefaultDependencies=no sh -c \"sleep 20; kill -CONT {CHECKPOINTER}\"");
    lab.sh("node01", &resume);
    for node in cluster.nodes {
        lab.try_sh(node, "systemctl poweroff --no-block");
    }
    let began = Instant::now();
    while cluster.nodes.iter().any(|node| lab.succeeds(node, "true")) {
        assert!(began.elapsed() < Duration::from_secs(110), "a node does not shut down");
        sleep(Duration::from_secs(2));
    }
    lab.run(&["boot", "node01"]).exits(0);
    lab.sh("node01", IS_SHUT_DOWN);
    lab.run(&["boot", "node02", "node03"]).exits(0);
    lab.wait_for_service_on("node01", SERVICE);
    cluster.assert_nobody_was_fenced();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_database_that_is_frozen_or_slow_to_stop_is_not_killed() {
    let cluster = TunedCluster::in_lockstep(&[]);
    let lab = &cluster.lab;
    cluster.run("service freeze service01").exits(0);
    signal(lab, "STOP", POSTMASTER);
    sleep(LONGER_THAN_A_HANG);
    signal(lab, "CONT", POSTMASTER);
    cluster.run("service unfreeze service01").exits(0);

    signal(lab, "STOP", CHECKPOINTER);
    let disable = lab.start(&["service", "disable", SERVICE, &cluster.spec]);
    lab.wait_until_within(Duration::from_secs(120), "node01", "grep 'fast shutdown' /var/log/postgresql/service01.log");
    sleep(LONGER_THAN_A_HANG);
    signal(lab, "CONT", CHECKPOINTER);
    disable.end().exits(0);
    lab.sh("node01", IS_SHUT_DOWN);
    assert_kills(lab, 0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn pacemaker_is_prepared_for_oom_kills_and_returns_after_an_update_if_it_ran() {
    let cluster = TunedCluster::in_lockstep(&[]);
    let lab = &cluster.lab;
    assert_oom_settings(lab);

    lab.run(&["source", "node02"]).exits(0);
    lab.sh("node02", "apt-config dump Unattended-Upgrade::Package-Blacklist | grep pacemaker");
    let update = "rm -f /usr/sbin/policy-rc.d; apt-get -qq update && apt-get -y install --reinstall pacemaker";
    assert!(lab.sh("node02", &format!("{update} 2>&1")).contains("not starting it"), "the package starts Pacemaker");
    lab.wait_until("node02", "systemctl is-active pacemaker && crm_mon -1 | grep 'Online:.*node02'");

    lab.sh("node02", &format!("systemctl stop pacemaker; {update}"));
    sleep(STEADY_TIME);
    lab.sh("node02", "! systemctl is-active pacemaker bricklayer-join");
    cluster.assert_nobody_was_fenced();
}
