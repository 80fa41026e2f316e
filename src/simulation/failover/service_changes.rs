//! Checks what `plan`, `apply` and requests report when a service is renamed, gets another address, or has no quorum.

use super::cluster::{Cluster, SMALL, assert_shows, report_text};
use super::shapes::PAIR;
use crate::model::{Cause, Health, Request, Verdict, Work};
use crate::simulation::node;
use crate::tools::corosync;

#[test]
fn a_renamed_service_starts_after_the_old_one_has_stopped() {
    let mut cluster = PAIR.deployed();
    cluster.edit("services:\n  db:\n", "services:\n  db: {state: absent}\n  pg:\n");
    let is_refused = |work: &Work| matches!(work, Work::Blocked(it) if it.cause != Cause::NotAllowed);
    assert!(!cluster.plan().steps.iter().any(|step| is_refused(&step.work)), "{}", cluster.plan_text());
    let report = cluster.apply();
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    let transactions: Vec<&str> =
        report.done.iter().map(|done| &*done.id.0).filter(|id| id.starts_with("cib/")).collect();
    assert_eq!(transactions, ["cib/test/first/configure", "cib/test/configure", "cib/test/cleanup"]);
    cluster.pass(60);
    let status = cluster.status_text();
    assert!(cluster.status().health == Health::Healthy && !status.contains("failed"), "{status}");
}

#[test]
fn apply_ends_only_when_the_service_runs_at_its_new_address() {
    let mut cluster = PAIR.deployed();
    cluster.edit("192.168.7.99", "192.168.7.98");
    cluster.converge();
    let active = cluster.active_node().expect("all resources run");
    assert_eq!(cluster.sim.world().nodes[&active].resources["db-ip"].parameters["ip"], "192.168.7.98");
}

#[test]
fn a_request_without_quorum_names_the_missing_node() {
    let cluster = Cluster::deployed(SMALL);
    cluster.sim.world().pull_plug(&node("node02"));
    cluster.sim.world().cut_power(&node("node01"), Some(5000));
    cluster.pass(120);
    let report = report_text(&cluster.request(Request::Enable(node("db"))));
    assert_shows(&report, &["the cluster has no quorum without node02", "node confirm-off node02"]);
    assert!(!report.contains("it is not known whether member"), "{report}");
}

#[test]
fn status_names_the_one_node_with_another_corosync_key() {
    let cluster = Cluster::deployed(&super::cluster::with_three_nodes());
    cluster.change_node("node01", |node| node.put(corosync::KEY, "another key", "400"));
    assert_shows(
        &cluster.status_text(),
        &["degraded", "the Corosync key on node01 differs from that on node02, node03"],
    );
}
