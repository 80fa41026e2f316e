//! `after`, `with` and `apartFrom`.

use super::{app, deployed, peer};
use crate::model::{Allow, Request, Verdict};
use crate::simulation::failover::cluster::{Cluster, SMALL, assert_shows, report_text, validate};
use crate::simulation::failover::shapes::PAIR;
use crate::simulation::{harness, node};

#[test]
fn dependencies_that_cannot_be_met_are_invalid() {
    for (of_db, of_app, message) in [
        ("after: [app]", "with: db", "circle: app with db after app"),
        ("apartFrom: [app]", "apartFrom: [db]", "circle: app apartFrom db apartFrom app"),
        ("", "after: [app]", "circle: app after app"),
        ("", "after: [bd]", "there is no service `bd`"),
        ("state: absent", "after: [db]", "service db has `state: absent`"),
        ("", "with: db, apartFrom: [db]", "`apartFrom` cannot move a service"),
        ("", "with: db, gateway: 192.168.7.1", "`gateway` cannot move a service"),
        ("", "gateway: 192.168.7.99", "a ping of 192.168.7.99 does not show"),
        ("", "needsMounts: [data]", "there is no mount `data`"),
    ] {
        assert_shows(&validate(&format!("{SMALL}    {of_db}\n{}", app(of_app))), &[message]);
    }
    assert_shows(&validate(&(PAIR.text() + &app("needsMounts: [data]"))), &["belongs to service db"]);
}

#[test]
fn a_new_service_waits_for_a_database_that_does_not_exist_yet() {
    let cluster = Cluster::blank(&(PAIR.text() + &app("after: [db], apartFrom: [db]")));
    let report = harness::run_allowed(&cluster.sim, &cluster.spec, None, &Allow::default()).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    let (db, app) = (cluster.started("db-nginx").unwrap(), cluster.started("app-ip").unwrap());
    assert!(db.0 != app.0 && db.1 < app.1, "{db:?} {app:?}");
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_dependent_restarts_after_each_interruption_of_its_database() {
    let mut cluster = Cluster::deployed(&(PAIR.text() + &app("after: [db]")));
    let is_later = |cluster: &Cluster| cluster.started("app-ip-2").unwrap().1 > cluster.started("db-nginx").unwrap().1;
    let (first, second) = (cluster.host("db-ip"), peer(&cluster.host("db-ip")));
    for requests in [
        vec![Request::Restart(node("db"))],
        vec![Request::Drain(node(&first)), Request::Resume(node(&first))],
        vec![Request::Relocate(node("db"), node(&first)), Request::Relocate(node("app"), node(second))],
        vec![Request::StopCluster { degraded: false }, Request::StartCluster { degraded: false }],
    ] {
        for request in requests {
            cluster.completes(request);
        }
        assert!(is_later(&cluster));
    }
    cluster.edit("services:", "tls: false\nservices:");
    cluster.converge();
    assert!(is_later(&cluster));
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn nothing_waits_for_a_service_whose_dependency_is_disabled() {
    for keys in ["after: [db]", "with: db"] {
        let cluster = deployed(keys);
        cluster.completes(Request::Disable(node("db")));
        assert_eq!(cluster.started("app-ip"), None);
        cluster.is_well();
        for request in [
            Request::Enable(node("app")),
            Request::Restart(node("app")),
            Request::Relocate(node("app"), node("node02")),
        ] {
            cluster.refuses(request, &["it needs service db, but db is disabled", "service enable db"]);
        }
        cluster.completes(Request::Drain(node("node01")));
        cluster.completes(Request::Enable(node("db")));
        assert_eq!(cluster.host("app-ip-2"), "node02");
    }
}

#[test]
fn a_failed_dependency_is_the_reason_in_status_and_in_requests() {
    let cluster = deployed("after: [db], with: db");
    cluster.break_resource("db-ip");
    assert_shows(&cluster.status_text(), &["it needs service db, which cannot fail over"]);
    cluster.break_resource("db-ip");
    assert_shows(&cluster.status_text(), &["service app is waiting: it needs service db, but"]);
    cluster.assert_refused(&["service enable db"]);
    cluster.refuses(Request::Enable(node("app")), &["service enable db"]);
}

#[test]
fn a_service_moves_with_its_database_and_never_moves_it() {
    let cluster = deployed("with: db");
    let to = peer(&cluster.host("db-ip"));
    cluster.refuses(Request::Relocate(node("app"), node(to)), &[&format!("service relocate db --to {to}")]);
    cluster.completes(Request::Relocate(node("db"), node(to)));
    assert_eq!(cluster.host("app-ip-2"), to);

    let before = cluster.started("db-ip");
    cluster.break_resource("app-ip-2");
    assert_eq!((cluster.started("db-ip"), cluster.started("app-ip-2")), (before, None));
    cluster.assert_refused(&["simulated failure", "service enable app"]);
    cluster.completes(Request::Relocate(node("db"), node(peer(to))));
    cluster.refuses(Request::Relocate(node("db"), node(to)), &["service app cannot follow it", "service enable app"]);
}

#[test]
fn services_that_are_apart_share_the_last_node_until_a_user_separates_them() {
    let cluster = deployed("apartFrom: [db]");
    let (first, second) = (cluster.host("db-ip"), cluster.host("app-ip"));
    cluster.is_well();
    cluster.completes(Request::Drain(node(&first)));
    assert_eq!([cluster.host("db-ip"), cluster.host("app-ip-2")], [&*second, &second]);
    let before = ["db-ip", "app-ip-2"].map(|id| cluster.started(id));
    cluster.completes(Request::Resume(node(&first)));
    cluster.pass(30);
    assert_eq!(["db-ip", "app-ip-2"].map(|id| cluster.started(id)), before);
    assert_shows(&cluster.status_text(), &["healthy", &format!("service relocate app --to {first}")]);
    cluster.completes(Request::Relocate(node("app"), node(&first)));
    cluster.break_resource("app-ip-2");
    assert_eq!((cluster.host("app-ip-2"), &cluster.started("db-ip")), (second, &before[0]));
}

#[test]
fn apart_from_outweighs_priorities_and_moves_a_running_service_only_with_failback() {
    for failback in [false, true] {
        let domain = format!("{{ordered: true, failback: {failback}, nodes: {{node01: 1, node02: 2}}}}");
        let app = app("apartFrom: [db], failoverDomain: all");
        let cluster =
            Cluster::deployed(&format!("{SMALL}    failoverDomain: all\n{app}failoverDomains: {{all: {domain}}}"));
        assert_eq!(["db-ip", "app-ip"].map(|id| cluster.host(id)), ["node01", "node02"]);
        let request = Request::Relocate(node("app"), node("node01"));
        if failback {
            cluster.refuses(request, &["service relocate db --to node02"]);
        } else {
            cluster.completes(request);
            cluster.pass(30);
            assert_eq!(cluster.host("app-ip"), "node01");
        }
    }
}

#[test]
fn the_scores_of_an_earlier_release_are_replaced_without_a_restart() {
    let cluster = deployed("apartFrom: [db]");
    for (from, to) in [("score=\"1000\"", "score=\"50000\""), ("score=\"-1000\"", "score=\"-50000\"")] {
        cluster.replace_in_cib(from, to);
    }
    let before = ["db-ip", "app-ip-2"].map(|id| cluster.started(id));
    let report = harness::run_allowed(&cluster.sim, &cluster.spec, None, &Allow::default()).unwrap();
    assert_eq!((report.verdict, report.done.len()), (Verdict::UpToDate, 1), "{}", report_text(&report));
    assert_eq!(["db-ip", "app-ip-2"].map(|id| cluster.started(id)), before);
}

#[test]
fn omitted_services_keep_their_dependencies_and_are_forgotten_in_order() {
    let mut cluster = deployed("after: [db]");
    cluster.set_spec(&format!("{SMALL}    state: absent\n"));
    cluster.assert_refused(&["service db has `state: absent`", "app: {state: absent}"]);
    cluster.set_spec(SMALL.split_once("services:").unwrap().0);
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    cluster.refuses(Request::Forget(node("db")), &["service forget app"]);
    cluster.completes(Request::Forget(node("app")));
    cluster.completes(Request::Forget(node("db")));
    assert!(cluster.run("node01", "cibadmin -Q").contains("app-after-db"));
}
