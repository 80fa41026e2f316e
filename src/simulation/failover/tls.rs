//! TLS on simulated clusters, whose GlusterFS refuses a connection without the right certificates.

use std::time::Duration;

use super::cluster::{Cluster, assert_shows, replaced, report_text, validate};
use super::shapes::{Fencing, Layout, PAIR, Shape};
use crate::features::postgresql::encryption::FILE as DATABASE_FILE;
use crate::features::tls::program::FOLDER;
use crate::model::{Allow, Health, NodeFailure, Request, Rotation, Verdict};
use crate::simulation::{harness, node};
use crate::transport::simulated::Schedule;

const SHAPES: [Shape; 3] = [
    PAIR,
    Shape(Layout::Pair { lockstep: false }, Fencing::Hypervisor),
    Shape(Layout::ThreeReplicas, Fencing::Hypervisor),
];
const OWN: &str = "/etc/bricklayer/tls/glusterfs.pem";
const TRUSTED: &str = "/etc/bricklayer/tls/ca.pem";
const COROSYNC_KEY: &str = "/etc/corosync/authkey";

fn with_tls(shape: Shape, value: &str) -> String {
    format!("{}tls: {value}\n", shape.text())
}

fn encrypted() -> Cluster {
    Cluster::deployed(&with_tls(PAIR, "true"))
}

fn clear(shape: Shape) -> Cluster {
    Cluster::deployed(&with_tls(shape, "false"))
}

#[track_caller]
fn assert_works(cluster: &Cluster, with_tls: bool) {
    cluster.pass(60);
    let (plan, status) = cluster.plan_and_status();
    assert!(plan.is_empty(), "{}", cluster.plan_text());
    assert_eq!(status.health, Health::Healthy, "{}", cluster.status_text());
    for name in cluster.spec.nodes.keys() {
        cluster.change_node(name.as_str(), |node| {
            assert_eq!(node.glusterd.uses_tls, with_tls, "{name}");
            assert!(node.processes().all(|(_, brick)| brick.uses_tls == with_tls), "{name}");
            assert_eq!(node.files.keys().any(|path| path.starts_with(FOLDER)), with_tls, "{name}");
        });
    }
    assert!(cluster.spec.services.is_empty() || cluster.node_after(NodeFailure::Crash).is_some());
}

/// Changes when a daemon or a brick restarts, or when a member leaves.
fn processes(cluster: &Cluster) -> String {
    let world = cluster.sim.world();
    let nodes =
        world.nodes.values().map(|it| (it.next_pid, it.corosync.as_ref().map(|it| &it.joins), it.resources.keys()));
    format!("{:?}", nodes.collect::<Vec<_>>())
}

fn age(cluster: &Cluster, days: i64) {
    cluster.change_nodes(|node| node.clock_offset_ms += days * 86_400_000);
}

/// Copies of the cluster, in which a run was interrupted after more and more steps.
fn interruptions(cluster: &Cluster, request: Option<&Request>) -> Vec<Cluster> {
    let (mut all, mut seen, mut limit) = (Vec::new(), 0, Duration::ZERO);
    while limit < Duration::from_secs(160) {
        limit += Duration::from_millis(400);
        let copy = cluster.clone();
        let report = copy.reconcile(request.cloned(), limit, Schedule::none());
        if report.verdict == Verdict::UpToDate {
            assert!(all.len() > 1);
            return all;
        }
        limit = limit.max(report.took);
        if std::mem::replace(&mut seen, report.done.len()) != report.done.len() {
            all.push(copy);
        }
    }
    panic!("the run does not end");
}

#[test]
fn a_new_cluster_gets_tls_with_the_steps_that_its_plan_shows_and_without_a_risk() {
    for text in [PAIR.text(), crate::spec::three_nodes("test")] {
        let cluster = Cluster::blank(&text);
        let plan = cluster.plan();
        assert_eq!(plan.blocked().count(), 0, "{}", cluster.plan_text());
        let report = cluster.apply();
        let unplanned = report.done.iter().find(|done| plan.steps.iter().all(|step| step.id != done.id));
        assert!(unplanned.is_none(), "{unplanned:?}");
        assert_works(&cluster, true);
    }
}

#[test]
#[ignore = "takes a minute"]
fn a_running_cluster_turns_tls_on_and_off_with_one_pause_each() {
    for shape in SHAPES {
        let mut cluster = clear(shape);
        for (value, word) in [(true, "on"), (false, "off")] {
            cluster.set_spec(&with_tls(shape, &value.to_string()));
            assert_shows(&cluster.plan_text(), &[&format!("turn {word} TLS"), "all services and mounts pause"]);
            let report = cluster.apply();
            let pauses = report.done.iter().filter(|done| done.id.0.starts_with("service/db/pause")).count();
            assert_eq!((report.verdict, pauses), (Verdict::UpToDate, 1), "{shape:?}: {}", report_text(&report));
            assert_works(&cluster, value);
        }
    }
}

#[test]
fn a_cluster_without_tls_gets_the_default_only_when_allowed_and_takes_other_changes_meanwhile() {
    let mut cluster = clear(PAIR);
    let before = processes(&cluster);
    cluster.set_spec(&replaced(&PAIR.text(), "replica: 2", "replica: 2, options: {user.team: sales}"));
    let report = cluster.apply_safe_steps();
    assert_eq!(report.left.steps.len(), 1, "{}", report_text(&report));
    assert_shows(&report_text(&report), &["turn on TLS", "--allow disruptive", "write `tls: false`"]);
    assert_eq!(cluster.sim.world().volume("data").unwrap().option("user.team"), Some("sales"));
    assert_eq!(processes(&cluster), before);
    assert_eq!(cluster.status().health, Health::Healthy);
    assert_shows(&cluster.status_text(), &["GlusterFS does not use TLS yet"]);

    let service = cluster.spec.services.keys().next().unwrap().clone();
    assert_eq!(cluster.request(Request::Restart(service)).verdict, Verdict::UpToDate);
    assert_eq!(cluster.file("node01", OWN), None, "a request takes no new default");

    cluster.converge();
    assert_works(&cluster, true);
}

#[test]
fn a_list_of_networks_keeps_a_cluster_without_tls() {
    let text = replaced(&PAIR.text(), "replica: 2", "replica: 2, clients: [10.1.0.0/16]");
    let mut cluster = Cluster::deployed(&format!("{text}tls: false\n"));
    cluster.set_spec(&text);
    cluster.assert_refused(&["not the network 10.1.0.0/16", "write `tls: false`"]);
}

#[test]
fn a_file_server_mounts_its_volume_again() {
    let mut cluster = Cluster::deployed(&replaced(&crate::spec::three_nodes("test"), "tls: true", "tls: false"));
    cluster.edit("tls: false", "tls: true");
    cluster.converge();
    assert_works(&cluster, true);
}

#[test]
#[ignore = "takes a minute"]
fn an_interrupted_switch_can_go_on_or_back_also_after_a_power_cut() {
    let mut cluster = clear(PAIR);
    cluster.set_spec(&with_tls(PAIR, "true"));
    for interrupted in interruptions(&cluster, None) {
        for (value, loses_power) in [(true, false), (false, false), (true, true)] {
            let mut cluster = interrupted.clone();
            cluster.set_spec(&with_tls(PAIR, &value.to_string()));
            if loses_power {
                cluster.sim.world().cut_power(&node("node02"), None);
                cluster.pass(120);
            }
            cluster.converge();
            assert_works(&cluster, value);
        }
    }
}

#[test]
fn a_switch_does_not_begin_without_all_nodes() {
    let mut cluster = clear(PAIR);
    cluster.set_spec(&with_tls(PAIR, "true"));
    cluster.sim.world().pull_plug(&node("node02"));
    cluster.pass(120);
    assert_shows(&report_text(&cluster.apply()), &["all nodes must change at once"]);
    assert!(cluster.active_node().is_some());
}

#[test]
fn a_spec_without_the_line_keeps_tls_and_renews_its_certificates() {
    let mut cluster = encrypted();
    cluster.set_spec(&PAIR.text());
    assert_works(&cluster, true);
    let before = processes(&cluster);
    age(&cluster, 366);
    assert_shows(&cluster.plan_text(), &["renew the certificate for glusterfs", "reload the settings"]);
    cluster.converge();
    assert_eq!(processes(&cluster), before);
    assert!(cluster.status().certificates.iter().all(|it| it.days_left > 1090));
}

#[test]
fn status_warns_before_a_certificate_expires_and_is_degraded_afterwards() {
    let cluster = encrypted();
    age(&cluster, 1050);
    assert_shows(&cluster.status_text(), &["healthy", "the certificate for glusterfs on node01 expires on"]);
    age(&cluster, 50);
    assert_shows(&cluster.status_text(), &["degraded", "has expired"]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), None);
    // The authority expires too.
    age(&cluster, 3000);
    cluster.converge();
    assert_works(&cluster, true);
}

#[test]
#[ignore = "takes a minute"]
fn each_lost_file_is_reported_and_restored() {
    let authority = "/etc/bricklayer/tls/authority-1.pem";
    for path in
        [OWN, TRUSTED, DATABASE_FILE, authority, "/usr/lib/ssl/glusterfs.key", "/var/lib/glusterd/secure-access"]
    {
        let cluster = encrypted();
        cluster.change_node("node02", |node| node.files.remove(path).unwrap());
        assert_eq!(cluster.status().health, Health::Degraded, "{path}");
        cluster.converge();
        assert_works(&cluster, true);
    }
}

#[test]
#[ignore = "takes a minute"]
fn a_rotation_restarts_nothing_and_apply_finishes_an_interrupted_one() {
    for (rotation, path) in
        [(Rotation::Certificates, OWN), (Rotation::Authority, TRUSTED), (Rotation::Corosync, COROSYNC_KEY)]
    {
        let (cluster, request) = (encrypted(), Request::Rotate(rotation));
        let (old, before) = (cluster.file("node02", path).unwrap(), processes(&cluster));
        let mut all =
            if rotation == Rotation::Certificates { Vec::new() } else { interruptions(&cluster, Some(&request)) };
        for interrupted in &all {
            assert!(interrupted.node_after(NodeFailure::Crash).is_some(), "{rotation:?}");
            interrupted.converge();
        }
        let report = cluster.request(request);
        assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
        all.push(cluster);
        for cluster in all {
            assert!(!cluster.file("node02", path).unwrap().contains(&old), "{rotation:?}");
            assert_works(&cluster, true);
            assert_eq!(processes(&cluster), before);
            cluster.change_nodes(|node| assert_eq!(node.corosync.as_ref().unwrap().key, node.files[COROSYNC_KEY].text));
        }
    }
}

#[test]
fn a_prepared_authority_signs_nothing_until_that_is_allowed() {
    let cluster = encrypted();
    let own = cluster.file("node01", OWN);
    for _ in 0..2 {
        assert_eq!(cluster.request(Request::Rotate(Rotation::PrepareAuthority)).verdict, Verdict::UpToDate);
    }
    assert_eq!((cluster.file("node01", OWN), cluster.file("node02", TRUSTED).unwrap().lines().count()), (own, 2));
    assert_shows(&cluster.plan_text(), &["change to certificate authority 2", "--allow disruptive"]);
    assert_shows(&cluster.status_text(), &["authority 2 is prepared"]);
}

#[test]
fn the_certificate_of_a_database_keeps_its_address_until_that_may_change() {
    let mut cluster = encrypted();
    cluster.edit("192.168.7.99", "192.168.7.98");
    let report = harness::run_allowed(&cluster.sim, &cluster.spec, None, &Allow::default()).unwrap();
    assert_eq!(report.verdict, Verdict::Blocked);
    assert_shows(&cluster.file("node01", DATABASE_FILE).unwrap(), &["192.168.7.98,192.168.7.99"]);
    cluster.converge();
    assert_works(&cluster, true);
}

#[test]
fn a_switch_and_a_restart_of_the_service_work_in_one_run() {
    let mut cluster = clear(PAIR);
    cluster.set_spec(&replaced(&with_tls(PAIR, "true"), "192.168.7.99", "192.168.7.98"));
    cluster.converge();
    assert_works(&cluster, true);
}

#[test]
fn status_names_a_client_whose_line_was_deleted() {
    let mut cluster = encrypted();
    cluster.edit("replica: 2", "clients: [app01], replica: 2");
    cluster.converge();
    cluster.edit("clients: [app01], ", "");
    assert_shows(&cluster.status_text(), &["volume data still admits app01"]);
}

#[test]
fn the_authority_of_the_user_replaces_that_of_the_cluster_unless_it_is_invalid() {
    let mut cluster = encrypted();
    cluster.edit("tls: true", "tls: {authority: {file: ./notes.txt}}");
    cluster.assert_refused(&["file ./notes.txt cannot be the authority: it has no certificate"]);
    cluster.edit("./notes.txt}", "./ca.pem}, names: [DB.example.com]");
    cluster.converge();
    assert_works(&cluster, true);
    assert_shows(&cluster.file("node02", DATABASE_FILE).unwrap(), &["192.168.7.99,db.example.com,node02"]);
    assert_eq!(cluster.status().certificates[0].name, "authority 2");
}

#[test]
fn certificates_that_somebody_else_has_installed_are_never_replaced() {
    let cluster = Cluster::blank(&with_tls(PAIR, "true"));
    cluster.change_node("node02", |node| node.put("/usr/lib/ssl/glusterfs.key", "theirs", "600"));
    cluster.assert_refused(&["node02 has /usr/lib/ssl/glusterfs.key"]);
    let twice = replaced(&with_tls(PAIR, "true"), "replica: 2", "replica: 2, options: {client.ssl: on}");
    assert_shows(&validate(&twice), &["`tls` already decides about `client.ssl`"]);
}

#[test]
fn a_new_node_gets_a_certificate_and_a_retired_one_loses_it() {
    let three = replaced(&crate::spec::three_nodes("test"), "# clients: [app01]", "clients: [app01]");
    let four = replaced(&three, "  node03: {}\n", "  node03: {}\n  node04: {}\n");
    let mut cluster = Cluster::blank(&four);
    let retired = four.replace("node04: {}", "node04: {state: absent}");
    for (text, last) in [(&three, ""), (&four, ",node04"), (&three, ",node04"), (&retired, "")] {
        cluster.set_spec(text);
        cluster.converge();
        assert_works(&cluster, true);
        let names = cluster.sim.world().volume("data").unwrap().option("auth.ssl-allow").map(str::to_owned);
        assert_eq!(names, Some(format!("app01,node01,node02,node03{last}")));
        assert_eq!(cluster.file("node04", OWN).is_none(), last.is_empty());
    }
}

#[test]
fn a_removed_cluster_keeps_no_key_and_can_be_deployed_again() {
    let mut cluster = encrypted();
    cluster.edit("tls: true", "tls: true\nstate: absent");
    cluster.converge();
    cluster
        .change_nodes(|node| assert_eq!(node.files.keys().find(|it| it.contains("tls") || it.contains("ssl")), None));
    cluster.edit("state: absent", "");
    cluster.converge();
    assert_works(&cluster, true);
}

#[test]
fn a_mount_can_leave_its_service_in_the_edit_that_turns_tls_on() {
    let mut cluster = SHAPES[2].deployed();
    cluster.set_spec(&replaced(&with_tls(SHAPES[2], "true"), "  db:\n", "  db:\n    state: absent\n"));
    cluster.converge();
    cluster.change_nodes(|node| assert!(node.glusterd.uses_tls && node.mounts.contains_key("/data")));
}

#[test]
fn a_list_of_the_user_that_lacks_a_node_is_refused() {
    let mut cluster = encrypted();
    cluster.edit("replica: 2", "replica: 2, options: {auth.ssl-allow: node01}");
    cluster.assert_refused(&["auth.ssl-allow of volume data can lock nodes out"]);
}

#[test]
#[ignore = "takes a minute"]
fn the_other_nodes_load_a_new_corosync_key_without_a_lost_one() {
    let cluster = SHAPES[2].deployed();
    for cluster in interruptions(&cluster, Some(&Request::Rotate(Rotation::Corosync))) {
        cluster.sim.world().pull_plug(&node("node03"));
        cluster.pass(120);
        assert_eq!(cluster.apply().verdict, Verdict::Blocked);
        cluster.change_node("node02", |it| assert_eq!(it.corosync.as_ref().unwrap().key, it.files[COROSYNC_KEY].text));
    }
}
