//! Updates and reboots all nodes in turn while a client inserts rows. No node may be fenced. Then the cluster must
//! survive a power cut of all nodes and a failover, without losing a row.

use std::thread::sleep;
use std::time::Duration;

use super::power::TunedCluster;
use crate::lab::harness::{Client, Release, now, report};
use crate::lab::timing::failover::{MAX_OUTAGE, STEADY_TIME, VIP};

/// It fails until a file exists. Like updates of their packages, it then starts the daemons of the drained node.
const UPDATE: &str = "echo run >>/var/tmp/updates; cat /var/tmp/mirror; sleep 5; systemctl restart glusterd pacemaker";
/// The exit status of `timeout`.
const TIMED_OUT: i32 = 124;
const BOOTS: &str = "journalctl -q -o verbose -t systemd | grep _BOOT_ID | sort -u | wc -l";

/// Runs bricklayer, and returns how many seconds it took. On a busy machine, two resyncs exceed the time limit of a lab
/// command, so this continues a run that the limit has interrupted.
#[track_caller]
fn complete(cluster: &TunedCluster, args: &[&str], expected: &str) -> f64 {
    let mut runs = vec![cluster.lab.bricklayer(args)];
    while runs.len() < 3 && runs[runs.len() - 1].code == TIMED_OUT {
        runs.push(cluster.lab.bricklayer(args));
    }
    runs[runs.len() - 1].exits(0).prints(expected);
    runs.iter().map(|run| run.seconds).sum()
}

/// Asserts what a command prints on each node.
#[track_caller]
fn assert_on_nodes(cluster: &TunedCluster, command: &str, expected: &[&str]) {
    let found: Vec<String> = cluster.nodes.iter().map(|node| cluster.lab.sh(node, command).trim().to_owned()).collect();
    assert_eq!(found, expected, "{command}");
}

/// The service moves away from node01 and fails back, after its first start there.
#[track_caller]
fn assert_moved_twice(cluster: &TunedCluster) {
    let starts = "journalctl -q -t pacemaker-controld | grep -c 'Result of start operation for service01-postgresql'";
    assert_eq!(["node01", "node02"].map(|node| cluster.lab.sh(node, starts)), ["2\n", "1\n"]);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_update_of_a_pair_stops_at_a_failure_survives_a_kill_and_loses_no_row() {
    let cluster = TunedCluster::in_lockstep(&[]);
    let TunedCluster { lab, spec, .. } = &cluster;
    let update = ["node", "update", "--yes", "--run", UPDATE, spec];
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    let began = now();
    lab.bricklayer(&update).exits(3).prints("/var/tmp/mirror: No such file").prints("stopped at node02, before node01");
    for node in cluster.nodes {
        lab.sh(node, "touch /var/tmp/mirror");
    }
    let killed = lab.start(&update);
    lab.wait_until_within(Duration::from_secs(180), "node02", "test \"$(wc -l </var/tmp/updates)\" = 2");
    killed.signal("KILL");
    killed.end();
    let took = complete(&cluster, &update, "updated and rebooted node02, node01");
    sleep(STEADY_TIME);
    let ended = now();
    assert_on_nodes(&cluster, "wc -l </var/tmp/updates", &["1", "2"]);
    assert_on_nodes(&cluster, BOOTS, &["2", "2"]);
    assert_moved_twice(&cluster);
    cluster.assert_nobody_was_fenced();
    cluster.run("plan").exits(0);
    cluster.cold_start_and_failover();
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    let pause = log.longest_outage_between(began, ended - STEADY_TIME).duration;
    report(&format!("update of two nodes: took {took:.0} s, longest pause {pause:.1?}"));
    assert!(pause < MAX_OUTAGE, "a pause of {pause:?}");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn three_nodes_with_debian_13_lose_no_row_in_a_reboot_or_a_planned_outage() {
    let cluster = TunedCluster::with_arbiter(Release::Trixie);
    let client = Client::start(&cluster.lab, VIP);
    sleep(STEADY_TIME);
    let began = now();
    let took = complete(&cluster, &["node", "reboot", "--yes", &cluster.spec], "rebooted node02, node03, node01");
    let ended = now();
    sleep(STEADY_TIME);
    assert_on_nodes(&cluster, BOOTS, &["2", "2", "2"]);
    assert_moved_twice(&cluster);
    cluster.lab.sh("node03", "echo kept >/files/unsynced");
    cluster.power_outage();
    assert_eq!(cluster.lab.sh("node02", "cat /files/unsynced"), "kept\n");
    cluster.assert_nobody_was_fenced();
    cluster.cold_start_and_failover();
    let log = client.stop();
    log.assert_no_rows_lost(&cluster.lab, VIP);
    let pause = log.longest_outage_between(began, ended).duration;
    report(&format!("reboot of three nodes: took {took:.0} s, longest pause {pause:.1?}"));
    assert!(pause < MAX_OUTAGE, "a pause of {pause:?}");
}
