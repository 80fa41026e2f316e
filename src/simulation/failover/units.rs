//! Checks which systemd units and how many database servers a service can have.

use super::cluster::{Cluster, assert_shows, replaced, validate};
use super::shapes::PAIR;
use crate::model::Health;

fn with(resource: &str) -> String {
    replaced(&PAIR.text(), "/data/pgsql}", &format!("/data/pgsql}}\n      - {resource}"))
}

fn deployed(written: &str, unit: &str) -> Cluster {
    let cluster = Cluster::blank(&with(&format!("systemd: {{unit: {written}, packages: [app]}}")));
    cluster.sim.world().packages.insert("app".to_owned(), [unit.to_owned()].into());
    cluster.converge();
    cluster
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn each_kind_of_unit_that_pacemaker_manages_runs() {
    // The simulator has mount units only for volumes.
    let same = ["app.socket", "app@1.path", "app.timer.service"].map(|name| (name, name));
    for (written, unit) in same.into_iter().chain([("app@.timer", "app@pacemaker.timer")]) {
        let cluster = deployed(written, unit);
        cluster.pass(30);
        assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    }
}

#[test]
fn a_cluster_is_not_up_to_date_while_a_node_has_the_unit_of_pacemaker_but_not_its_daemons() {
    let cluster = Cluster::deployed(&PAIR.text());
    cluster.change_node("node02", |node| node.pacemaker.daemon = None);
    cluster.pass(1);
    assert_shows(&cluster.plan_text(), &["Pacemaker to accept node02"]);
}

#[test]
fn the_suffix_of_a_service_hides_no_mistake() {
    assert_shows(&validate(&with("systemd: pacemaker.service")), &["belongs to the cluster itself"]);
    assert_shows(&validate(&with("systemd: app@.service")), &["is a template"]);
    assert_shows(&validate(&with("systemd: app\n      - systemd: app.service")), &["also controls `app`"]);
}

#[test]
fn a_unit_that_pacemaker_cannot_manage_is_refused() {
    for kind in ["automount", "device", "scope", "slice", "swap", "target"] {
        Cluster::blank(&with(&format!("systemd: app.{kind}"))).assert_refused(&[&format!("manages no {kind} units")]);
    }
    let mut cluster = deployed("app.target.service", "app.target.service");
    assert_shows(&cluster.run("node01", "cibadmin -Q"), &[r#"type="app.target""#]);
    cluster.edit("app.target.service", "app.target");
    cluster.assert_refused(&["manages no target units"]);
    cluster.edit("app.target", "sbd");
    cluster.assert_refused(&["starts only with Corosync"]);
}

#[test]
fn a_second_database_server_needs_a_second_service() {
    let text = with("postgresql: {dataDir: /data/second, port: 5433}");
    assert_shows(&validate(&text), &["already has a PostgreSQL server"]);
    assert!(crate::spec::from_bytes("t", text.into()).spec.is_none());
}
