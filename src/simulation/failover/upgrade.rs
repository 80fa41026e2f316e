//! Checks the upgrade from Debian 12 to 13: the database stays on nodes that fit it, and crosses over in one stop.

use std::time::Duration;

use super::cluster::{Cluster, assert_shows, report_text};
use super::shapes::{BRICK, Fencing, Layout, PAIR, Shape};
use crate::model::{Health, NodeFailure, NodeTurn, Report, Request, ServiceName, Verdict};
use crate::simulation::node;
use crate::transport::simulated::{FenceMode, Node, Schedule};

fn turn(name: &str) -> Request {
    Request::Update(NodeTurn { node: node(name), nodes: vec![], id: "1".into(), command: Some("trixie".into()) })
}

#[track_caller]
fn assert_ends(report: &Report, verdict: Verdict, parts: &[&str]) {
    assert_eq!(report.verdict, verdict, "{}", report_text(report));
    assert_shows(&report_text(report), parts);
}

#[track_caller]
fn upgrade(cluster: &Cluster, name: &str) {
    for request in [turn(name), Request::Resume(node(name))] {
        assert_ends(&cluster.request(request), Verdict::UpToDate, &[]);
    }
    cluster.pass(30);
}

fn relocate(to: &str) -> Request {
    Request::Relocate(ServiceName::new("db").unwrap(), node(to))
}

/// The service runs on node01, node02 has Debian 13, and the spec asks for PostgreSQL 17.
fn mixed(mut cluster: Cluster) -> Cluster {
    assert_ends(&cluster.request(relocate("node01")), Verdict::UpToDate, &[]);
    upgrade(&cluster, "node02");
    cluster.edit("/data/pgsql}", "/data/pgsql, version: 17}");
    cluster
}

/// Changes the database on all bricks.
macro_rules! set {
    ($cluster:expr, $field:ident = $value:expr) => {
        $cluster.change_nodes(|node| {
            node.directory_mut(BRICK).unwrap().databases.get_mut("pgsql").unwrap().$field = $value;
        })
    };
}

#[track_caller]
fn assert_runs(cluster: &Cluster, name: &str, version: &str, libc: &str) {
    assert_eq!(cluster.active_node(), Some(node(name)), "{}", cluster.status_text());
    let stored = cluster.change_node(name, |node| node.directory(BRICK).unwrap().databases["pgsql"].clone());
    assert_eq!((stored.version.as_str(), stored.libc.as_deref()), (version, Some(libc)));
}

#[track_caller]
fn assert_complete(cluster: &Cluster) {
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    assert!(!cluster.run("node01", "cibadmin -Q").contains("unfit"));
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    for name in cluster.spec.nodes.keys() {
        cluster.sim.world().cut_power(&node(name.as_str()), Some(5000));
    }
    cluster.pass(240);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.node_after(NodeFailure::Crash).is_some());
}

/// The run may only save the spec.
#[track_caller]
fn assert_refused(cluster: &Cluster, parts: &[&str]) {
    let started_ms = || cluster.change_node("node01", |node| node.resources["db-postgresql"].since_ms);
    let (before, report) = (started_ms(), cluster.apply());
    assert_ends(&report, Verdict::Blocked, parts);
    assert_eq!((report.done.len(), started_ms()), (1, before));
}

fn run_for(cluster: &Cluster, seconds: u64) -> Verdict {
    cluster.reconcile(None, Duration::from_secs(seconds), Schedule::none()).verdict
}

#[test]
fn the_database_stays_on_the_old_release_until_it_is_converted_and_then_on_the_new_one() {
    let cluster = mixed(PAIR.deployed());
    assert_shows(&cluster.status_text(), &["cannot fail over to node02", "node02 sorts text with glibc 2.41"]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), None);
    assert_ends(&cluster.request(relocate("node02")), Verdict::Blocked, &["glibc 2.41"]);
    assert_ends(&cluster.request(turn("node01")), Verdict::Blocked, &["to convert it", "--allow disruptive"]);
    assert_runs(&cluster, "node01", "15", "2.36");
    cluster.converge();
    assert_runs(&cluster, "node02", "17", "2.41");
    assert_shows(&cluster.status_text(), &["cannot fail over to node01", "rm -r /data/pgsql.upgrade/15"]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), None);
    upgrade(&cluster, "node01");
    assert_complete(&cluster);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_node_that_joined_without_the_new_server_is_probed_again() {
    let cluster = mixed(PAIR.deployed());
    cluster.converge();
    assert_ends(&cluster.request(Request::Drain(node("node01"))), Verdict::UpToDate, &[]);
    cluster.change_node("node01", Node::upgrade_to_trixie);
    cluster.sim.world().cut_power(&node("node01"), Some(20_000));
    cluster.pass(180);
    assert_shows(&cluster.run("node02", "cibadmin -Q"), &["find command: /usr/lib/postgresql/17/bin/psql"]);
    assert_ends(&cluster.request(Request::Resume(node("node01"))), Verdict::UpToDate, &[]);
    cluster.pass(30);
    assert_complete(&cluster);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn with_three_nodes_the_database_can_fail_over_within_its_release() {
    let cluster = mixed(Shape(Layout::ThreeReplicas, Fencing::Hypervisor).deployed());
    assert_eq!(cluster.node_after(NodeFailure::Crash), Some(node("node03")));
    upgrade(&cluster, "node03");
    cluster.converge();
    assert_eq!(cluster.node_after(NodeFailure::Crash), Some(node("node03")));
    upgrade(&cluster, "node01");
    assert_complete(&cluster);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn without_a_version_in_the_spec_only_the_collations_change() {
    let mut cluster = mixed(PAIR.deployed());
    cluster.edit(", version: 17", "");
    assert_shows(&cluster.status_text(), &["write `version: 17`"]);
    cluster.converge();
    assert_runs(&cluster, "node02", "15", "2.41");
    upgrade(&cluster, "node01");
    cluster.edit("/data/pgsql}", "/data/pgsql, version: 17}");
    cluster.converge();
    assert_runs(&cluster, "node02", "17", "2.41");
    assert_complete(&cluster);
}

#[test]
fn a_node_that_was_upgraded_by_hand_refuses_a_database_of_an_earlier_release_of_bricklayer() {
    let cluster = PAIR.deployed();
    assert_ends(&cluster.request(relocate("node01")), Verdict::UpToDate, &[]);
    set!(cluster, libc = None);
    cluster.converge();
    cluster.change_node("node02", Node::upgrade_to_trixie);
    assert_shows(&cluster.status_text(), &["Pacemaker would try to start service db on node02"]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), None);
}

#[test]
fn a_stopped_database_without_a_record_is_kept_away_from_the_upgraded_node() {
    let cluster = PAIR.deployed();
    assert_ends(&cluster.request(Request::Disable(ServiceName::new("db").unwrap())), Verdict::UpToDate, &[]);
    set!(cluster, libc = None);
    upgrade(&cluster, "node02");
    assert!(cluster.run("node01", "cibadmin -Q").contains("db-unfit.node02"));
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_conversion_continues_also_after_a_power_cut_of_either_node() {
    let start = mixed(PAIR.deployed());
    for seconds in [1, 5, 20, 50] {
        for cut in [None, Some("node01"), Some("node02")] {
            let cluster = start.clone();
            run_for(&cluster, seconds);
            if let Some(name) = cut {
                cluster.sim.world().cut_power(&node(name), Some(20_000));
                cluster.pass(120);
            }
            cluster.converge();
            assert_runs(&cluster, "node02", "17", "2.41");
        }
    }
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn the_old_database_starts_again_if_the_converting_node_stays_off() {
    let cluster = mixed(PAIR.deployed());
    run_for(&cluster, 25);
    assert_shows(&cluster.status_text(), &["service db is stopped for the conversion"]);
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
    cluster.sim.world().cut_power(&node("node02"), None);
    assert_ends(&cluster.apply(), Verdict::Blocked, &["node02"]);
    cluster.pass(30);
    assert_runs(&cluster, "node01", "15", "2.36");
}

#[test]
fn the_conversion_brings_the_database_back_after_the_loss_of_the_last_old_node() {
    let cluster = mixed(PAIR.deployed());
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
    cluster.sim.world().cut_power(&node("node01"), None);
    cluster.pass(90);
    assert_shows(&cluster.status_text(), &["service db cannot start on node02", "to convert it"]);
    assert_ends(&cluster.apply(), Verdict::Blocked, &["node01"]);
    cluster.pass(30);
    assert_runs(&cluster, "node02", "17", "2.41");
}

#[test]
fn a_failed_conversion_starts_the_old_database_and_is_not_repeated_by_itself() {
    let cluster = mixed(PAIR.deployed());
    set!(cluster, has_duplicate_keys = true);
    assert_shows(&report_text(&cluster.apply()), &["could not create unique index"]);
    assert_runs(&cluster, "node01", "15", "2.36");
    assert!(cluster.apply().done.is_empty());
    set!(cluster, has_duplicate_keys = false);
    assert_shows(&cluster.plan_text(), &["rm /var/lib/bricklayer/upgrade/db/failed"]);
    cluster.change_node("node02", |node| node.files.remove("/var/lib/bricklayer/upgrade/db/failed"));
    cluster.converge();
    assert_runs(&cluster, "node02", "17", "2.41");
}

#[test]
fn what_would_fail_is_refused_while_the_database_still_runs() {
    let start = mixed(PAIR.deployed());
    let cluster = start.clone();
    set!(cluster, libraries = vec!["$libdir/postgis-3".to_owned()]);
    assert_refused(&cluster, &["/usr/lib/postgresql/17/lib/postgis-3.so, which node02 lacks"]);
    let cluster = start.clone();
    cluster.change_node("node01", |node| node.filesystem_mut(BRICK).unwrap().free_kb = 150 * 1024);
    assert_refused(&cluster, &["needs 176 MiB on node01, but 150 MiB are free"]);
    let mut cluster = start;
    cluster.change_node("node02", |node| node.packages.remove("postgresql-15"));
    assert_refused(&cluster, &["node02 lacks PostgreSQL 15"]);
    cluster.edit("version: 17", "version: 14");
    assert_shows(&cluster.plan_text(), &["has no copy from 14"]);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn the_previous_version_brings_back_the_old_database_and_backups_follow_both_ways() {
    let mut cluster = PAIR.deployed();
    let backup = "backups: {nightly: {service: db, password: {file: ./password}, repository: {directory: /backups}}}";
    cluster.edit("\nservices:", &format!("\n{backup}\nservices:"));
    cluster.converge();
    let mut cluster = mixed(cluster);
    let backed_up = |cluster: &Cluster| {
        cluster.pass(70);
        cluster.sim.world().backups.repositories.values().next().unwrap().source.clone()
    };
    let old = backed_up(&cluster);
    cluster.converge();
    assert_ne!(backed_up(&cluster), old);
    cluster.edit("version: 17", "version: 15");
    assert_shows(&cluster.plan_text(), &["loses all changes since its upgrade", "--allow destructive"]);
    cluster.converge();
    assert_runs(&cluster, "node02", "15", "2.41");
    assert_eq!(backed_up(&cluster), old);
}

#[test]
fn a_service_with_a_ban_can_be_removed() {
    let mut cluster = mixed(PAIR.deployed());
    cluster.edit(" lockstep: true,", " lockstep: false,");
    cluster.edit("  db:\n", "  db:\n    state: absent\n");
    cluster.converge();
    assert!(!cluster.run("node01", "cibadmin -Q").contains("unfit"));
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn peers_that_reject_each_other_are_repaired_and_the_op_version_is_raised_at_the_end() {
    let reboot_twice = |cluster: &Cluster| {
        for _ in 0..2 {
            cluster.sim.world().cut_power(&node("node02"), Some(20_000));
            cluster.pass(180);
        }
        cluster.run("node01", "gluster --mode=script --xml pool list").contains("Rejected")
    };
    let by_hand = PAIR.deployed();
    by_hand.change_node("node02", Node::upgrade_to_trixie);
    assert!(reboot_twice(&by_hand));
    assert_shows(&by_hand.status_text(), &["drops the option nfs.disable"]);
    by_hand.converge();
    assert!(!reboot_twice(&by_hand));

    let mut cluster = mixed(PAIR.deployed());
    assert!(!reboot_twice(&cluster) && !cluster.status_text().contains("op-version"));
    cluster.converge();
    upgrade(&cluster, "node01");
    assert_shows(&cluster.status_text(), &["`poolOptions: {cluster.op-version: 110000}`"]);
    cluster.edit("\nservices:", "\npoolOptions: {cluster.op-version: 110000}\nservices:");
    assert_shows(&cluster.plan_text(), &["service db must stop for it"]);
    cluster.converge();
    assert!(!reboot_twice(&cluster) && !cluster.status_text().contains("op-version"));
}

#[test]
fn a_version_that_pgbackrest_does_not_support_is_refused_unless_it_is_deployed() {
    let backup = "\nbackups: {nightly: {service: db, password: {file: ./password}, repository: {directory: /backups}}}";
    let newer = PAIR.text().replace("/data/pgsql}", "/data/pgsql, version: 17}");
    let reason = ["needs pgBackRest 2.53.1 for PostgreSQL 17", "is 2.45-1"];
    Cluster::blank(&(newer.clone() + backup)).assert_refused(&reason);

    let mut cluster = Cluster::deployed(&(PAIR.text() + backup));
    for line in ["", backup] {
        cluster.set_spec(&(newer.clone() + line));
        cluster.assert_refused(&reason);
    }

    let cluster = Cluster::blank(&(newer + backup));
    cluster.change_nodes(Node::upgrade_to_trixie);
    cluster.converge();
    cluster.change_nodes(|node| _ = node.packages.insert("pgbackrest".to_owned(), "2.45-1".to_owned()));
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    assert_shows(&cluster.status_text(), &reason);
}
