//! Runs `drill` on real nodes.

use std::time::Duration;

use serde_json::Value;

use super::power::TunedCluster;
use crate::drill::assert_complete;
use crate::lab::harness::{Client, now, report};
use crate::lab::timing::failover::{SERVICE, VIP};

const IS_CUT: &str = "nft list table inet bricklayer-drill | grep -q expires";
const LEFTOVERS: &str = "\
{ ls -R /etc/systemd/system /var/lib/bricklayer; nft list tables; systemctl --all; ps -eo args; } | grep 'dril[l]'; true";

#[track_caller]
fn drill(TunedCluster { lab, spec, .. }: &TunedCluster, options: &[&str], code: i32) -> Value {
    let args = ["admin", env!("CARGO_BIN_EXE_bricklayer"), "drill", SERVICE, spec, "--yes", "--timeout=15m", "-ojson"];
    serde_json::from_str(&lab.run_within("3600", &[&args, options].concat()).exits(code).stdout).unwrap()
}

#[track_caller]
fn assert_restored(cluster: &TunedCluster) {
    cluster.run("status").exits(0);
    cluster.run("plan").exits(0);
    for node in cluster.nodes {
        assert_eq!(cluster.lab.sh(node, LEFTOVERS), "");
    }
    assert_eq!(cluster.lab.psql(VIP, "select count(*) from pg_namespace where nspname ~ 'drill'").trim(), "0");
    cluster.lab.assert_no_lease();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_drill_runs_all_scenarios_survives_a_kill_and_finds_lost_rows() {
    let cluster = TunedCluster::in_lockstep();
    let lab = &cluster.lab;
    let (client, began) = (Client::start(lab, VIP), now());
    assert_complete(&drill(&cluster, &[], 0));
    let (ended, log) = (now(), client.stop());
    log.assert_no_rows_lost(lab, VIP);
    report(&format!("longest pause of a remote client: {:.1?}", log.longest_outage_between(began, ended).duration));
    cluster.run("status").prints("passed: 6 scenarios");
    assert_restored(&cluster);

    let killed = lab.start(&["drill", SERVICE, &cluster.spec, "--yes", "--only=cut-storage"]);
    lab.wait_until_within(Duration::from_secs(180), "node02", IS_CUT);
    killed.signal("KILL");
    killed.end();
    let is_connected = "timeout 2 bash -c 'exec 3<>/dev/tcp/node02m/24007'";
    lab.try_sh("node01", is_connected).exits(124);
    lab.wait_until("node01", is_connected);
    cluster.run("drill --clean service01 --yes").exits(0);
    assert_restored(&cluster);

    for statement in [
        "alter system set synchronous_commit = off",
        "alter system set wal_writer_delay = '10s'",
        "select pg_reload_conf()",
    ] {
        lab.psql(VIP, statement);
    }
    let result = drill(&cluster, &["--only=kill-process,power-off-active"], 1);
    assert!(result["scenarios"].as_array().unwrap().last().unwrap()["lostWrites"].as_u64() > Some(0));
    assert_restored(&cluster);
}
