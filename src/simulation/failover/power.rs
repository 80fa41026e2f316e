//! Checks that `cluster stop` and `cluster start` fence no node and lose no file, whatever happens in between.

use std::time::Duration;

use super::cluster::{Cluster, assert_shows, report_text};
use super::shapes::{BRICK, Fencing, Layout, PAIR, SHAPES, Shape};
use crate::model::{Health, NodeFailure, Request, Verdict};
use crate::simulation::node;
use crate::transport::simulated::{FenceMode, Machine, Schedule};

pub const STOP: Request = Request::StopCluster { degraded: false };
pub const START: Request = Request::StartCluster { degraded: false };
pub const THREE: Shape = Shape(Layout::ThreeReplicas, Fencing::Hypervisor);

#[track_caller]
pub fn fulfil(cluster: &Cluster, request: Request) {
    let report = cluster.request(request);
    assert_eq!(report.verdict, Verdict::UpToDate, "{}\n{}", report_text(&report), cluster.status_text());
}

#[track_caller]
pub fn assert_refused(cluster: &Cluster, request: Request, parts: &[&str]) {
    let report = cluster.request(request);
    assert!(report.verdict == Verdict::Blocked && report.done.is_empty(), "{}", report_text(&report));
    assert_shows(&report_text(&report), parts);
}

fn machines(cluster: &Cluster) -> Vec<Machine> {
    cluster.sim.world().nodes.keys().cloned().collect()
}

fn boot_times(cluster: &Cluster) -> Vec<Option<u64>> {
    cluster.sim.world().nodes.values().map(|node| node.is_on().then_some(node.booted_ms)).collect()
}

fn switch_off(cluster: &Cluster) {
    for name in machines(cluster) {
        cluster.sim.world().cut_power(&name, None);
    }
}

/// The nodes boot minutes apart.
fn switch_on(cluster: &Cluster) {
    for name in machines(cluster) {
        assert!(!cluster.sim.world().nodes[&name].is_on(), "{name} was fenced");
        cluster.sim.world().boot(&name);
        cluster.pass(120);
    }
}

#[track_caller]
fn assert_nothing_runs(cluster: &Cluster) {
    for (name, node) in &cluster.sim.world().nodes {
        let is_idle = node.resources.is_empty() && node.corosync.is_none() && node.processes().next().is_none();
        assert!(is_idle && !node.mounts.contains_key("/data"), "{name} still runs something");
    }
}

#[track_caller]
pub fn assert_has_files(cluster: &Cluster, count: u64) {
    let world = cluster.sim.world();
    for brick in world.volume("data").unwrap().bricks.iter().take(2) {
        let directory = world.brick(&brick.uuid, &brick.path).unwrap().1;
        assert!(directory.files >= count && directory.blames.is_empty(), "{directory:?}");
    }
}

#[track_caller]
pub fn assert_healthy(cluster: &Cluster) {
    cluster.pass(30);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn each_shape_stops_and_starts_without_fencing_with_or_without_a_power_cut() {
    for (shape, _) in SHAPES {
        for loses_power in [false, true] {
            let cluster = shape.deployed();
            cluster.sim.world().write_files("data", 20).unwrap();
            let mut booted = boot_times(&cluster);
            fulfil(&cluster, STOP);
            cluster.pass(60);
            assert_eq!(boot_times(&cluster), booted, "{shape:?}");
            if loses_power {
                switch_off(&cluster);
                switch_on(&cluster);
                booted = boot_times(&cluster);
            }
            assert_nothing_runs(&cluster);
            fulfil(&cluster, START);
            assert!(cluster.active_node().is_some(), "{shape:?}");
            assert_healthy(&cluster);
            assert_has_files(&cluster, 20);
            assert_eq!(boot_times(&cluster), booted, "{shape:?}");
            assert!(cluster.node_after(NodeFailure::Crash).is_some(), "{shape:?}");
        }
    }
}

#[test]
fn a_stopped_cluster_is_left_alone_and_keeps_its_disabled_services() {
    let cluster = PAIR.deployed();
    fulfil(&cluster, Request::Disable(node("db")));
    fulfil(&cluster, STOP);
    let parts = ["the cluster was stopped on purpose", "bricklayer cluster start"];
    cluster.assert_refused(&parts);
    assert_refused(&cluster, Request::Enable(node("db")), &parts);
    assert_refused(&cluster, Request::Resume(node("node01")), &parts);
    let status = cluster.status();
    assert_eq!((status.health, status.because.len(), status.nodes[0].stopped), (Health::Degraded, 1, Some(true)));
    assert_shows(&cluster.status_text(), &parts);
    assert!(cluster.request(STOP).done.is_empty());
    fulfil(&cluster, START);
    cluster.pass(60);
    assert_eq!(cluster.active_node(), None);
    assert!(cluster.request(START).done.is_empty());
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_stop_or_start_can_be_continued_or_cancelled_also_after_a_power_cut() {
    let (running, stopped) = (PAIR.deployed(), PAIR.deployed());
    fulfil(&stopped, STOP);
    for (before, request) in [(&running, STOP), (&stopped, START)] {
        let took = before.clone().request(request.clone()).took;
        for eighth in 1..8 {
            let cluster = before.clone();
            let _ = cluster.reconcile(Some(request.clone()), took * eighth / 8, Schedule::none());
            let [continued, cut] = [cluster.clone(), cluster.clone()];
            for name in machines(&cut) {
                cut.sim.world().cut_power(&name, Some(5000));
            }
            cut.pass(60);
            if request == STOP {
                fulfil(&continued, STOP);
                assert_nothing_runs(&continued);
            }
            for cluster in [cluster, cut] {
                fulfil(&cluster, START);
                assert_healthy(&cluster);
            }
        }
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn the_bricks_stop_only_after_the_heal() {
    for shape in [PAIR, THREE] {
        let cluster = shape.deployed();
        cluster.sim.world().kill_brick(&node("node02"), BRICK);
        cluster.pass(30);
        cluster.sim.world().write_files("data", 1000).unwrap();
        assert_refused(&cluster, STOP, &["node02:/bricks/data/brick is offline", "cluster stop --degraded"]);
        cluster.run("node01", "gluster --mode=script volume start data force");
        cluster.pass(2);
        assert!(cluster.status().volumes[0].heal_pending > Some(0));
        fulfil(&cluster, STOP);
        assert_has_files(&cluster, 1000);
    }
}

#[test]
fn a_frozen_service_refuses_the_stop() {
    let cluster = PAIR.deployed();
    fulfil(&cluster, Request::Freeze(node("db")));
    assert_refused(&cluster, Request::StopCluster { degraded: true }, &["bricklayer service unfreeze db"]);
}

#[test]
fn a_degraded_pair_stops_and_starts_on_its_only_current_replica() {
    let cluster = PAIR.deployed();
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
    cluster.sim.world().cut_power(&node("node02"), None);
    cluster.pass(60);
    cluster.sim.world().write_files("data", 20).unwrap();
    assert_refused(&cluster, STOP, &["node02 does not answer", "cluster stop --degraded"]);
    fulfil(&cluster, Request::StopCluster { degraded: true });
    assert_nothing_runs(&cluster);
    cluster.sim.world().fence_modes.clear();
    let alone = cluster.clone();
    let report = alone.request(Request::StartCluster { degraded: true });
    assert_shows(&report_text(&report), &["no quorum without node02", "node confirm-off node02"]);
    fulfil(&alone, Request::ConfirmOff(node("node02")));
    alone.pass(60);
    assert_eq!(alone.active_node(), Some(node("node01")));

    cluster.sim.world().boot(&node("node02"));
    cluster.pass(60);
    fulfil(&cluster, START);
    assert_healthy(&cluster);
    assert_has_files(&cluster, 20);
}

#[test]
fn a_node_that_misses_the_start_joins_later() {
    let cluster = THREE.deployed();
    fulfil(&cluster, STOP);
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
    cluster.sim.world().cut_power(&node("node03"), None);
    assert_refused(&cluster, START, &["node03 does not answer", "cluster start --degraded"]);
    assert_shows(&report_text(&cluster.request(Request::StartCluster { degraded: true })), &["confirm-off node03"]);
    fulfil(&cluster, Request::ConfirmOff(node("node03")));
    fulfil(&cluster, Request::StartCluster { degraded: true });
    let active = cluster.active_node().unwrap();
    cluster.sim.world().write_files("data", 20).unwrap();
    cluster.sim.world().fence_modes.clear();
    cluster.sim.world().boot(&node("node03"));
    cluster.pass(30);
    assert_shows(&cluster.status_text(), &["node03 was stopped on purpose"]);
    fulfil(&cluster, START);
    assert_healthy(&cluster);
    assert_eq!(cluster.active_node(), Some(active));
}

#[test]
fn a_drained_node_is_still_drained_after_the_start() {
    let cluster = PAIR.deployed();
    fulfil(&cluster, Request::Drain(node("node02")));
    fulfil(&cluster, Request::StopCluster { degraded: true });
    fulfil(&cluster, START);
    assert_eq!(cluster.active_node(), Some(node("node01")));
    assert_shows(&cluster.status_text(), &["node02 is drained"]);
    fulfil(&cluster, Request::Resume(node("node02")));
    assert_healthy(&cluster);
}

#[test]
fn a_file_server_is_unmounted_and_mounted_again_and_changes_of_its_spec_wait_for_apply() {
    let mut cluster = Cluster::deployed(&format!(
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nnodes: {{node01: {{}}, node02: {{}}}}\n\
         volumes: {{data: {{replica: 2, lockstep: false, bricks: [node01:{BRICK}, node02:{BRICK}]}}}}\n\
         mounts: {{data: {{volume: data, path: /data}}}}\n"
    ));
    fulfil(&cluster, STOP);
    assert_nothing_runs(&cluster);
    switch_off(&cluster);
    switch_on(&cluster);
    assert_nothing_runs(&cluster);
    cluster.edit("mounts: {", "mounts: {more: {volume: data, path: /more}, ");
    let report = cluster.reconcile(Some(START), Duration::from_secs(60), Schedule::none());
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    assert!(
        cluster.change_node("node02", |node| node.mounts.contains_key("/data") && !node.mounts.contains_key("/more"))
    );
}
