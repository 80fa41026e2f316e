//! Runs `drill` on real nodes.

use std::time::Duration;

use serde_json::Value;

use super::power::TunedCluster;
use crate::drill::assert_complete;
use crate::lab::harness::{Client, FinishedCommand, Lab, Release, now, report};
use crate::lab::timing::failover::{NODES, SERVICE, VIP};
use crate::lab::timing::lockstep::with_image::WITH_IMAGE;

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
    let cluster = TunedCluster::deploy(Release::Bookworm, &NODES, &[WITH_IMAGE]);
    let lab = &cluster.lab;
    let (client, began) = (Client::start(lab, VIP), now());
    assert_complete(&drill(&cluster, &[], 0));
    let (ended, log) = (now(), client.stop());
    log.assert_no_rows_lost(lab, VIP);
    report(&format!("longest pause of a remote client: {:.1?}", log.longest_outage_between(began, ended).duration));
    cluster.run("status -v").prints("passed: 6 scenarios");
    assert_restored(&cluster);

    let killed = lab.start(&["drill", SERVICE, &cluster.spec, "--yes", "--only=cut-storage"]);
    lab.wait_until_within(Duration::from_secs(180), "node02", IS_CUT);
    killed.signal("KILL");
    killed.end();
    let is_connected = "timeout 2 bash -c 'exec 3<>/dev/tcp/node02m/24007'";
    lab.try_sh("node01", is_connected).exits(124);
    lab.wait_until("node01", is_connected);
    cluster.run("status").prints("has not ended");
    lab.sh("node01", "systemctl is-active bricklayer-drill && date +%s >/var/lib/bricklayer/drill/until");
    lab.wait_until("node01", "! pgrep -f 'dril[l]'");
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

/// Suspends a drill during its move, and runs `script` on node02 once the client writes there.
fn disturbed(cluster: &TunedCluster, script: &str) -> FinishedCommand {
    let TunedCluster { lab, spec, .. } = cluster;
    cluster.run("service relocate service01 --to node01").exits(0);
    let drill = lab.start(&["drill", SERVICE, spec, "--yes", "--only=move,power-off-active", "--timeout=1m"]);
    lab.sh("node01", "while pg_isready -q; do sleep 0.1; done");
    drill.signal("STOP");
    lab.wait_until("node02", "grep -q ^s /var/lib/bricklayer/drill/log");
    lab.sh("node02", script);
    drill.signal("CONT");
    drill.end_within(Duration::from_secs(600))
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_drill_stops_at_a_second_fault_and_at_the_decision_of_a_user() {
    let cluster = TunedCluster::in_lockstep(&[("failback: true", "failback: false")]);
    disturbed(&cluster, "crm_resource --restart -r service01").exits(1).prints("was started twice on node02");
    let lose_all = "runuser -u postgres -- psql -c 'drop table bricklayer_drill.writes'";
    disturbed(&cluster, lose_all).exits(1).prints("of its acknowledged writes");
    let disable = "crm_resource -r service01 --meta -p target-role -v Stopped && crm_resource --wait";
    disturbed(&cluster, disable).exits(1).prints("was disabled during the drill");
    cluster.run("service list").prints("stopped");
    cluster.run("drill --clean service01 --yes").exits(0);
    assert_restored(&cluster);
    cluster.assert_nobody_was_fenced();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_systemd_service_on_three_nodes_is_drilled_with_a_file() {
    let nodes = ["node01", "node02", "node03"];
    let lab = Lab::up_with(Release::Bookworm, &nodes);
    let unit = "[Service]\nWorkingDirectory=/var/www/html/files\nExecStart=/bin/sleep infinity";
    for node in nodes {
        lab.sh(node, &format!("echo '{unit}' >/etc/systemd/system/server.service && systemctl daemon-reload"));
    }
    lab.sync_configuration(&nodes);
    let key =
        (", identity_file: /etc/cluster/fence_virsh_key", "}\n    secrets: {identity_file: {file: ./fence_virsh_key}");
    let spec = lab.spec_from(
        "web-server.yaml",
        &[key, ("{size: 1GiB}", "false"), ("{unit: nginx, packages: [nginx]}", "server")],
    );
    lab.bricklayer(&["apply", "--yes", &spec]).exits(0);
    let drill = lab.start(&["drill", "web", &spec, "--yes", "--timeout=10m"]).end_within(Duration::from_secs(3600));
    drill.exits(0).prints("passed: 6 scenarios").prints("no write lost");
    lab.bricklayer(&["plan", &spec]).exits(0);
    for node in nodes {
        lab.sh(node, "test ! -e /glvol00/files/.bricklayer-drill");
        assert_eq!(lab.sh(node, LEFTOVERS), "");
    }
}
