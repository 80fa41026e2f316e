//! Checks that the links of Corosync get other addresses while the cluster runs.

use std::time::Duration;

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text};
use super::shapes::PAIR;
use crate::model::{Health, NodeFailure, Verdict};
use crate::simulation::node;
use crate::tools::corosync;
use crate::transport::simulated::{Alias, Schedule};

fn without_cluster_network() -> String {
    replaced(&replaced(&PAIR.text(), ", cluster: node01h", ""), ", cluster: node02h", "")
}

/// The nodes have the cluster network, and the spec has just got it.
fn with_new_network() -> Cluster {
    let mut cluster = Cluster::blank(&PAIR.text());
    cluster.set_spec(&without_cluster_network());
    cluster.converge();
    cluster.pass(30);
    cluster.set_spec(&PAIR.text());
    cluster
}

/// When Corosync and the resources of each node have started, and how often it has seen a member join.
fn starts(cluster: &Cluster) -> Vec<String> {
    let of_node = |node: &crate::transport::simulated::Node| {
        let corosync = node.corosync.as_ref().map(|it| (it.started_ms, &it.joins));
        format!("{corosync:?} {:?}", node.resources.values().map(|it| it.since_ms).collect::<Vec<_>>())
    };
    cluster.sim.world().nodes.values().map(of_node).collect()
}

#[track_caller]
fn assert_like_new(cluster: &Cluster) {
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    for name in ["node01", "node02"] {
        assert_eq!(cluster.file(name, corosync::CONF), PAIR.deployed().file(name, corosync::CONF));
        cluster.sim.world().cut_power(&node(name), Some(5000));
    }
    cluster.pass(180);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.node_after(NodeFailure::Crash).is_some());
}

#[test]
fn a_cluster_network_is_added_and_removed_without_a_restart() {
    let mut cluster = with_new_network();
    let before = starts(&cluster);
    assert_shows(&cluster.plan_text(), &["add a temporary link", "remove the temporary link", "Plan: 12 changes"]);
    cluster.converge();
    assert_eq!(starts(&cluster), before);
    assert_like_new(&cluster.clone());
    cluster.set_spec(&without_cluster_network());
    cluster.converge();
    assert_eq!(starts(&cluster), before);
    assert!(!cluster.run("node01", "corosync-cmapctl").contains("node01h"));
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_change_survives_a_power_cut_and_continues() {
    let start = with_new_network();
    let took = start.clone().apply().took;
    for part in 0..8 {
        let cluster = start.clone();
        let _ = cluster.reconcile(None, took * part / 8 + Duration::from_millis(1), Schedule::none());
        for name in ["node01", "node02"].into_iter().take(part as usize % 3) {
            cluster.sim.world().cut_power(&node(name), Some(5000));
        }
        cluster.pass(180);
        assert!(cluster.active_node().is_some(), "{}", cluster.status_text());
        cluster.converge();
        assert_eq!(cluster.file("node02", corosync::CONF), PAIR.deployed().file("node02", corosync::CONF));
    }
}

#[test]
fn the_old_link_stays_while_the_new_one_does_not_connect() {
    let mut cluster = with_new_network();
    let before = starts(&cluster);
    cluster.change_node("node02", |node| node.closed_ports.insert("5407/udp".to_owned()));
    let report = cluster.apply();
    assert_eq!(report.verdict, Verdict::Blocked);
    assert_shows(&report_text(&report), &["open UDP port 5407"]);
    assert_shows(&cluster.run("node01", "corosync-cmapctl"), &["ring0_addr (str) = node01m"]);
    cluster.set_spec(&without_cluster_network());
    cluster.converge();
    assert!(!cluster.run("node01", "corosync-cmapctl").contains("ring2"));
    assert_eq!(starts(&cluster), before);
}

#[test]
fn a_node_without_bricks_gets_a_new_address_once_it_has_that() {
    let text = replaced(SMALL, "{id: 1}", "{id: 1, addresses: {management: 192.168.8.11}}");
    let mut cluster = Cluster::deployed(&replaced(&text, "{id: 2}", "{id: 2, addresses: {management: 192.168.8.12}}"));
    cluster.edit("192.168.8.12", "192.168.8.22");
    cluster.assert_refused(&["node02 does not have the address 192.168.8.22"]);
    cluster.change_node("node02", |node| node.aliases.push(Alias { name: None, ip: "192.168.8.22".to_owned() }));
    let (before, stopped) = (starts(&cluster), cluster.clone());
    cluster.converge();
    assert_eq!(starts(&cluster), before);
    assert!(!cluster.file("node01", corosync::CONF).unwrap().contains("192.168.8.12"));

    stopped.run("node02", "systemctl stop corosync");
    stopped.pass(30);
    stopped.assert_refused(&["node02 is not a member", "`systemctl stop corosync` on all nodes"]);
    // The way that the hint describes works.
    stopped.run("node01", "systemctl stop corosync");
    stopped.converge();
    assert!(stopped.file("node01", corosync::CONF).unwrap().contains("192.168.8.22"));
}

#[test]
fn a_new_storage_address_and_a_change_of_the_votes_are_refused() {
    let mut cluster = with_new_network();
    cluster.edit("volumes:", "quorumDevice: {host: qd1, tls: off}\nvolumes:");
    cluster.assert_refused(&["the spec also changes the nodes or the quorum device"]);
    cluster.set_spec(&replaced(&without_cluster_network(), "storage: node02m", "storage: node02h"));
    cluster.assert_refused(&["GlusterFS knows node02 as node02m", "bricklayer cluster readdress"]);
}
