//! Checks that `cluster readdress` moves a cluster to other storage addresses, and that `apply` does not try to.

use super::cluster::{Cluster, assert_shows, replaced, report_text};
use super::power::{START, STOP, THREE, assert_has_files, assert_healthy, assert_refused, fulfil};
use super::shapes::{Fencing, Layout, PAIR, Shape};
use crate::model::{NodeFailure, Request, Verdict};
use crate::simulation::{comparison, node};
use crate::transport::simulated::{Alias, FenceMode, Schedule};

const NEW: &str = "10.1.0.22";
const HINT: &str = "bricklayer cluster readdress";

fn readdress(cluster: &Cluster) {
    fulfil(cluster, Request::Readdress);
    fulfil(cluster, START);
}

fn add_address(cluster: &Cluster) {
    cluster.change_node("node02", |node| node.aliases.push(Alias { name: None, ip: NEW.to_owned() }));
}

/// node02 has a second storage address, and the spec has just got it.
fn with_new_address(mut cluster: Cluster) -> Cluster {
    cluster.sim.world().write_files("data", 20).unwrap();
    add_address(&cluster);
    cluster.edit("node02m", NEW);
    cluster
}

#[track_caller]
fn assert_moved_from(cluster: &Cluster, old: &str) {
    assert_healthy(cluster);
    assert_has_files(cluster, 20);
    let mut state = comparison::normalize(&cluster.sim.world(), &cluster.spec);
    state.extend(cluster.sim.world().nodes.values().map(|node| format!("{:?}", node.glusterd)));
    assert_eq!(state.iter().find(|line| line.contains(old)), None);
    assert!(!cluster.spec.has_manager() || cluster.node_after(NodeFailure::Crash).is_some());
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn nothing_keeps_the_old_storage_address() {
    for shape in [PAIR, Shape(Layout::Pair { lockstep: false }, Fencing::Hypervisor), THREE] {
        let cluster = with_new_address(shape.deployed());
        cluster.assert_refused(&["GlusterFS knows node02 as node02m", HINT]);
        readdress(&cluster);
        assert_moved_from(&cluster, "node02m");
        assert!(cluster.request(Request::Readdress).done.is_empty());
    }
}

#[test]
fn a_storage_network_is_added_and_other_changes_wait_for_apply() {
    let mut cluster = Cluster::blank(&PAIR.text());
    cluster.edit("storage: node01m, ", "");
    cluster.edit("storage: node02m, ", "");
    cluster.converge();
    cluster.set_spec(&replaced(&PAIR.text(), "volumes:", "corosync: {token: 7s}\nvolumes:"));
    cluster.assert_refused(&[HINT]);
    readdress(&cluster);
    cluster.set_spec(&PAIR.text());
    assert_healthy(&cluster);
    assert_shows(&cluster.run("node01", "gluster --mode=script --xml volume info"), &["node01m:", "node02m:"]);
}

#[test]
fn a_managed_name_gets_another_ip_only_while_the_cluster_is_stopped() {
    let text = replaced(&PAIR.text(), "node01m, cluster: node01h", "{name: node01m, ip: 10.1.0.1}");
    let text = replaced(&text, "node02m, cluster: node02h", "{name: node02m, ip: 10.1.0.77}");
    let mut cluster = Cluster::deployed(&format!("{text}hosts: managed\n"));
    add_address(&cluster);
    cluster.edit("10.1.0.77", NEW);
    cluster.assert_refused(&["GlusterFS knows node02 as 10.1.0.77", HINT]);
    readdress(&cluster);
    assert_moved_from(&cluster, "10.1.0.77");
}

#[test]
fn apply_is_refused_while_all_daemons_are_off() {
    let cluster = with_new_address(PAIR.deployed());
    for unit in ["pacemaker", "corosync", "glusterd"] {
        for name in ["node01", "node02"] {
            cluster.run(name, &format!("systemctl stop {unit}"));
        }
    }
    cluster.assert_refused(&[HINT]);
    assert_refused(&cluster, Request::Readdress, &["cluster stop --degraded"]);
    fulfil(&cluster, Request::StopCluster { degraded: true });
    readdress(&cluster);
    assert_moved_from(&cluster, "node02m");
}

#[test]
fn a_file_server_is_warned_about_its_old_address_and_refused_without_it() {
    let cluster = with_new_address(Cluster::deployed(THREE.text().split_once("fenceDevices:").unwrap().0));
    assert!(cluster.plan().findings.iter().any(|it| it.message.contains("bricks of node02 use node02m")));
    cluster.converge();
    cluster.change_node("node02", |node| node.aliases.retain(|alias| alias.name.as_deref() != Some("node02m")));
    cluster.assert_refused(&[HINT]);
    fulfil(&cluster, Request::StopCluster { degraded: true });
    readdress(&cluster);
    assert_moved_from(&cluster, "node02m");
}

#[test]
fn addresses_that_cannot_work_are_refused_before_the_stop() {
    let refused = |cluster: &Cluster, reason| assert_refused(cluster, Request::Readdress, &[reason]);
    for (address, reason) in [(NEW, "node02 does not have the address"), ("typo", "node01 does not resolve typo")] {
        let mut cluster = PAIR.deployed();
        cluster.edit("node02m", address);
        refused(&cluster, reason);
    }
    let mut cluster = with_new_address(PAIR.deployed());
    cluster.change_node("node02", |node| node.closed_ports.insert("5406/udp".to_owned()));
    refused(&cluster, "node01 cannot reach 5406/udp on node02");
    cluster.set_spec(&PAIR.text().replace("node01m", "'fd00::1'").replace("node02m", "'fd00::2'"));
    refused(&cluster, "the pool uses IPv4");
    cluster.sim.world().pull_plug(&node("node02"));
    refused(&cluster, "node02 does not answer");

    let mut cluster = Cluster::blank(&THREE.text());
    cluster.set_spec(&PAIR.text());
    cluster.converge();
    cluster.set_spec(&THREE.text());
    refused(&with_new_address(cluster), "add or remove nodes first");
}

/// A stopped cluster in which only node01 has the new address in its files.
fn half_changed(shape: Shape) -> Cluster {
    let cluster = with_new_address(shape.deployed());
    fulfil(&cluster, STOP);
    let old = cluster.change_node("node02", |node| node.glusterd.clone());
    fulfil(&cluster, Request::Readdress);
    cluster.change_node("node02", |node| node.glusterd = old);
    cluster
}

#[test]
fn a_half_changed_cluster_does_not_start_and_can_go_back() {
    let mut cluster = half_changed(PAIR);
    assert_refused(&cluster, START, &["/var/lib/glusterd on node02 does not have the addresses", HINT]);
    assert_shows(&cluster.status_text(), &["stopped for a change of addresses", HINT]);
    cluster.set_spec(&PAIR.text());
    readdress(&cluster);
    assert_moved_from(&cluster, NEW);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn the_others_start_if_a_node_is_lost_during_the_change() {
    let cluster = half_changed(THREE);
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
    cluster.sim.world().cut_power(&node("node03"), None);
    fulfil(&cluster, Request::Readdress);
    let degraded = Request::StartCluster { degraded: true };
    assert_shows(&report_text(&cluster.request(degraded.clone())), &["confirm-off node03"]);
    fulfil(&cluster, Request::ConfirmOff(node("node03")));
    fulfil(&cluster, degraded);
    assert!(cluster.active_node().is_some());
    cluster.sim.world().fence_modes.clear();
    cluster.sim.world().boot(&node("node03"));
    cluster.pass(30);
    readdress(&cluster);
    assert_moved_from(&cluster, "node02m");
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_change_continues_after_a_power_cut() {
    let before = with_new_address(PAIR.deployed());
    for request in [Request::Readdress, START] {
        let took = before.clone().request(request.clone()).took;
        for percent in [20, 60, 90] {
            let cluster = before.clone();
            let _ = cluster.reconcile(Some(request.clone()), took * percent / 100, Schedule::none());
            for name in ["node01", "node02"] {
                cluster.sim.world().cut_power(&node(name), Some(5000));
            }
            cluster.pass(120);
            readdress(&cluster);
            assert_moved_from(&cluster, "node02m");
        }
        assert_eq!(before.request(request).verdict, Verdict::UpToDate);
    }
}
