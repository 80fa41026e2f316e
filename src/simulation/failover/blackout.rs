//! Checks that `cluster recover` starts all services after a power failure, and discards no more than it must.

use super::cluster::{Cluster, assert_shows, replaced, report_text};
use super::power::{STOP, THREE, assert_has_files, assert_healthy, assert_refused, fulfil};
use super::shapes::{Fencing, Layout, PAIR, SHAPES, Shape};
use crate::model::{Request, ServicePhase, Verdict};
use crate::simulation::node;
use crate::transport::simulated::{FenceMode, Schedule};

const WITHOUT_LOCKSTEP: Shape = Shape(Layout::Pair { lockstep: false }, Fencing::Hypervisor);

fn recover(off: &[&str]) -> Request {
    Request::RecoverCluster(off.iter().map(|name| node(name)).collect())
}

/// The service `app` needs `db`, and has a volume without lockstep. `old` has a volume in lockstep, and `web` has none.
fn office() -> Cluster {
    let bricks = |name| format!("bricks: [node01:/bricks/{name}/brick, node02:/bricks/{name}/brick]");
    let volumes = format!(
        "volumes:\n  app: {{replica: 2, lockstep: false, {}}}\n  old: {{replica: 2, lockstep: true, {}}}\n",
        bricks("app"),
        bricks("old")
    );
    let text = replaced(&PAIR.text(), "volumes:\n", &volumes);
    let mounts = "mounts:\n  app: {volume: app, path: /app}\n  old: {volume: old, path: /old}\n";
    let services = "  app: {after: [db], resources: [mount: app]}\n  old: {resources: [mount: old]}\n  \
                    web: {resources: [ip: {address: 192.168.7.98/24, interface: eth0}]}\n";
    Cluster::deployed(&(replaced(&text, "mounts:\n", mounts) + services))
}

/// All nodes lose power, and all but `dead` boot again.
fn black_out(cluster: &Cluster, dead: &[&str]) {
    let names: Vec<_> = cluster.sim.world().nodes.keys().cloned().collect();
    for name in &names {
        cluster.sim.world().cut_power(name, None);
    }
    for name in &names {
        if dead.contains(&name.as_str()) {
            cluster.sim.world().pull_plug(name);
        } else {
            cluster.sim.world().boot(name);
        }
    }
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::Fails);
    cluster.pass(90);
}

fn states(cluster: &Cluster) -> Vec<Option<ServicePhase>> {
    cluster.status().manager.unwrap().services.iter().map(|service| service.state).collect()
}

#[test]
fn all_enabled_services_start_with_the_one_command_that_status_suggests() {
    let cluster = office();
    fulfil(&cluster, Request::Disable(node("old")));
    black_out(&cluster, &["node02"]);
    let status = cluster.status_text();
    assert_shows(&status, &["node01 waits for node02", "`bricklayer cluster recover`"]);
    assert!(!status.contains("confirm-off") && !status.contains("service recover"), "{status}");

    let report = cluster.request(recover(&["node02"]));
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    assert!(report.done.iter().all(|done| !done.summary.to_string().contains("volume old")), "{:#?}", report.done);
    let (started, stopped) = (Some(ServicePhase::Started), Some(ServicePhase::Stopped));
    assert_eq!(states(&cluster), [started, started, stopped, started]);
    let again = cluster.request(recover(&["node02"]));
    assert!(again.verdict == Verdict::UpToDate && again.done.is_empty(), "{}", report_text(&again));
}

#[test]
fn a_survivor_starts_after_its_own_reboot_until_the_node_that_was_declared_off_returns() {
    let (cluster, started) = (PAIR.deployed(), [Some(ServicePhase::Started)]);
    black_out(&cluster, &["node01"]);
    fulfil(&cluster, recover(&["node01"]));
    black_out(&cluster, &["node01"]);
    assert_eq!(states(&cluster), started);

    cluster.sim.world().fence_modes.clear();
    cluster.sim.world().boot(&node("node01"));
    cluster.pass(120);
    cluster.converge();
    cluster.sim.world().pull_plug(&node("node01"));
    cluster.pass(120);
    assert_eq!(states(&cluster), started, "it is fenced, and the other replica is the only current one again");
    black_out(&cluster, &["node01"]);
    assert_ne!(states(&cluster), started);
}

#[test]
fn nothing_changes_unless_the_nodes_are_off_and_the_others_can_go_on() {
    let pair = PAIR.deployed();
    assert_refused(&pair, recover(&["node02"]), &["node02 answers, so it is not off"]);
    assert_refused(&pair, recover(&["node01", "node02"]), &["no quorum without node01, node02"]);
    fulfil(&pair, STOP);
    black_out(&pair, &["node02"]);
    assert_refused(&pair, recover(&["node02"]), &["stopped on purpose", "cluster start"]);

    let three = THREE.deployed();
    black_out(&three, &["node02", "node03"]);
    assert_refused(&three, recover(&["node02", "node03"]), &["no quorum without node02, node03"]);
}

#[test]
fn a_standby_that_can_take_over_by_itself_keeps_the_other_replica() {
    let cluster = PAIR.deployed();
    let active = cluster.active_node().unwrap();
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::Fails);
    cluster.sim.world().cut_power(&active, None);
    cluster.pass(60);
    assert_eq!(cluster.active_node(), None);
    let report = cluster.request(recover(&[active.as_str()]));
    assert!(report.verdict == Verdict::UpToDate && cluster.active_node().is_some(), "{}", report_text(&report));
    assert!(report.done.iter().all(|done| !done.summary.to_string().contains("replica")), "{:#?}", report.done);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn each_shape_is_recovered_without_any_one_node() {
    for (shape, _) in SHAPES {
        for dead in ["node01", "node02"] {
            let cluster = shape.deployed();
            cluster.sim.world().write_files("data", 20).unwrap();
            black_out(&cluster, &[dead]);
            fulfil(&cluster, recover(&[dead]));
            assert!(cluster.active_node().is_some(), "{shape:?}\n{}", cluster.status_text());
            assert!(cluster.sim.world().write_files("data", 1).is_ok(), "{shape:?}");
        }
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_survivor_that_had_gone_on_alone_is_recovered_and_a_node_that_returns_is_resynced() {
    for shape in [WITHOUT_LOCKSTEP, PAIR] {
        let cluster = shape.deployed();
        cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
        cluster.sim.world().cut_power(&node("node02"), None);
        cluster.pass(90);
        cluster.sim.world().write_files("data", 20).unwrap();
        cluster.sim.world().cut_power(&node("node01"), Some(5000));
        cluster.pass(120);
        fulfil(&cluster, recover(&["node02"]));
        assert_eq!(cluster.active_node(), Some(node("node01")), "{shape:?}");
        if shape == PAIR {
            cluster.sim.world().fence_modes.clear();
            cluster.sim.world().boot(&node("node02"));
            cluster.converge();
            assert_healthy(&cluster);
            assert_has_files(&cluster, 20);
        }
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_recovery_continues() {
    let before = office();
    black_out(&before, &["node01"]);
    let took = before.clone().request(recover(&["node01"])).took;
    for eighth in 1..8 {
        let cluster = before.clone();
        let first = cluster.reconcile(Some(recover(&["node01"])), took * eighth / 8, Schedule::none());
        assert_ne!(first.verdict, Verdict::Failed, "{}", report_text(&first));
        fulfil(&cluster, recover(&["node01"]));
        assert_eq!(states(&cluster), [Some(ServicePhase::Started); 4]);
    }
}
