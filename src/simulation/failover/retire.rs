//! Checks that `state: absent` alone retires a node, alive or dead, and that it is refused before the first change.

use std::time::Duration;

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, validate, with_three_nodes};
use super::shapes::{Fencing, Layout, PAIR, Shape};
use crate::model::{Health, NodeFailure, Request, Verdict};
use crate::simulation::node;
use crate::tools::corosync;
use crate::transport::simulated::{FenceMode, Schedule};

const THIRD: &str = "node03: {id: 3, addresses: {storage: node03m, cluster: node03h}}";
const FENCE_KEY: &str = "/etc/bricklayer/secrets/hv.identity_file";

/// Two nodes with bricks, and a third one that only votes. Its entry already has `state: absent`.
fn with_retired_voter() -> Cluster {
    let text = replaced(&PAIR.text(), "node02h}}", &format!("node02h}}}}, {THIRD}"));
    let mut cluster = Cluster::deployed(&replaced(&text, "node02: '2'", "node02: '2', node03: '3'"));
    cluster.edit("node03: {id: 3,", "node03: {state: absent, id: 3,");
    cluster
}

fn cut(cluster: &Cluster, mode: FenceMode) {
    cluster.sim.world().fence_modes.insert("hv".to_owned(), mode);
    cluster.sim.world().cut_power(&node("node03"), None);
}

#[track_caller]
fn assert_retired(cluster: &Cluster) {
    for name in ["node01", "node02"] {
        for command in ["cibadmin -Q", "gluster --mode=script --xml pool list", "cat /etc/corosync/corosync.conf"] {
            assert!(!cluster.run(name, command).contains("node03"), "{name}: {}", cluster.run(name, command));
        }
    }
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    cluster.sim.world().fence_modes.clear();
    for name in ["node01", "node02"] {
        cluster.sim.world().cut_power(&node(name), Some(5000));
    }
    cluster.pass(180);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.node_after(NodeFailure::Crash).is_some());
}

#[track_caller]
fn assert_cleaned(cluster: &Cluster) {
    for path in [corosync::KEY, corosync::CONF, FENCE_KEY] {
        assert_eq!(cluster.file("node03", path), None, "{path}");
    }
    cluster.sim.world().cut_power(&node("node03"), Some(1000));
    cluster.pass(10);
    assert!(cluster.change_node("node03", |node| node.corosync.is_none()));
    let active = cluster.sim.by_hand(&node("node03"), "systemctl", &["is-active", "glusterd"]);
    assert!(!active.success());
}

#[test]
fn a_running_node_is_retired_without_a_restart_and_loses_its_keys() {
    let cluster = with_retired_voter();
    assert!(cluster.file("node03", FENCE_KEY).is_some());
    let active = cluster.active_node().unwrap();
    let started_ms = || cluster.sim.world().nodes[&active].resources["db-postgresql"].since_ms;
    let before = started_ms();
    assert!(!cluster.plan_text().contains("no longer in the spec"), "{}", cluster.plan_text());
    assert_eq!(cluster.plan().blocked().filter(|step| !step.id.0.starts_with("retirement/")).count(), 0);
    cluster.converge();
    assert_eq!(started_ms(), before);
    assert_cleaned(&cluster);
    assert_retired(&cluster);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_retirement_continues() {
    let start = with_retired_voter();
    for milliseconds in [1, 1000, 2000, 3000, 5000] {
        let cluster = start.clone();
        let _ = cluster.reconcile(None, Duration::from_millis(milliseconds), Schedule::none());
        cluster.converge();
        assert_cleaned(&cluster);
    }
}

#[test]
fn a_dead_node_is_retired_and_loses_its_keys_when_it_returns() {
    let cluster = with_retired_voter();
    cut(&cluster, FenceMode::OnlyOff);
    cluster.pass(12);
    cluster.converge();
    assert_shows(&cluster.plan_text(), &["node03 does not answer, so it may still have the Corosync key"]);
    assert_retired(&cluster);
    cluster.sim.world().boot(&node("node03"));
    cluster.pass(30);
    cluster.converge();
    assert_cleaned(&cluster);
}

#[test]
fn a_dead_node_that_cannot_be_fenced_stays_until_it_is_confirmed_off() {
    let mut cluster = with_retired_voter();
    cluster.edit(&THIRD.replace("{id", "{state: absent, id"), "node03: {state: absent}");
    cut(&cluster, FenceMode::Fails);
    cluster.pass(60);
    cluster.assert_refused(&["node03 could not be fenced", "node confirm-off node03"]);
    let report = cluster.request(Request::ConfirmOff(node("node03")));
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    cluster.sim.world().fence_modes.clear();
    cluster.converge();
    assert_retired(&cluster);
}

#[test]
fn a_retired_node_hands_over_its_service_and_can_be_added_again() {
    let mut cluster = Cluster::deployed(&with_three_nodes());
    assert_eq!(cluster.request(Request::Relocate(node("db"), node("node03"))).verdict, Verdict::UpToDate);
    cluster.edit("{id: 3}", "{id: 3, state: absent}");
    cluster.converge();
    assert!(cluster.active_node().is_some_and(|active| active != node("node03")));
    cluster.set_spec(&with_three_nodes());
    cluster.converge();
    cluster.pass(30);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
}

#[test]
fn a_node_with_a_brick_that_the_spec_does_not_remove_is_refused_at_once() {
    let arbiter = Shape(Layout::Arbiter, Fencing::Controller);
    let text = replaced(&arbiter.text(), "node03: {id: 3,", "node03: {state: absent, id: 3,");
    assert_shows(&validate(&text), &["node03 has `state: absent`, but still has a brick"]);
    let mut cluster = arbiter.deployed();
    let text =
        replaced(&text, ", node02:/bricks/data/brick, node03:/bricks/data/brick", ", node02:/bricks/other/brick");
    cluster.set_spec(&replaced(&text, "replica: 3, arbiter: 1", "replica: 2"));
    cluster.assert_refused(&["volume data has the brick node03m:/bricks/data/brick"]);
}

#[test]
fn a_machine_that_is_not_in_the_cluster_is_left_alone() {
    let mut cluster = Cluster::blank(&with_three_nodes());
    cluster.set_spec(SMALL);
    cluster.converge();
    cluster.change_node("node03", |node| node.put(corosync::KEY, "the key of another cluster", "400"));
    cluster.edit("{id: 2}", "{id: 2}, node03: {state: absent}");
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
}

#[test]
fn a_client_of_a_file_server_is_unmounted_and_detached_and_loses_its_backup_secrets() {
    const SECRET: &str = "/etc/bricklayer/backups/data/secrets/password";
    let mut cluster = Cluster::deployed(
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nnodes: {node01: {}, node02: {}, node03: {}}\n\
         volumes: {data: {replica: 2, lockstep: false, bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]}}\n\
         mounts: {data: {volume: data, path: /data, nodes: [node01, node03]}}\n",
    );
    for path in [SECRET, crate::tools::node::BACKUP_PROGRAM] {
        cluster.change_node("node03", |node| node.put(path, "text", "700"));
    }
    cluster.edit("node03: {}", "node03: {state: absent}");
    cluster.converge();
    assert_eq!(cluster.file("node03", SECRET), None);
    assert!(cluster.change_node("node03", |node| !node.mounts.contains_key("/data") && node.glusterd.peers.is_empty()));
    assert!(!cluster.run("node01", "gluster --mode=script --xml pool list").contains("node03"));
}
