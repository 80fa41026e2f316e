//! Checks that the shortest spec keeps data safe, and that a cluster without these defaults gets them in place.

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, validate, with_three_nodes};
use crate::model::{Allow, Health, Report, Request, Verdict};
use crate::simulation::lockstep::simulate;
use crate::simulation::{harness, node};

const PAIR: &str = "replica: 2, bricks: [node01:/b/data/b, node02:/b/data/b]";
const THREE: &str = "replica: 3, bricks: [node01:/b/data/b, node02:/b/data/b, node03:/b/data/b]";
const POSTGRESQL: &str = "postgresql: {dataDir: /data/pg}";
const MARIADB: &str = "systemd: {unit: mariadb, packages: [mariadb], files: {/etc/my.cnf: {content: datadir=/data}}}";

/// Three nodes, and a service with `program` on a volume with these keys.
fn spec(volume: &str, program: &str) -> String {
    format!(
        "{}      - mount: data\n      - {program}\nvolumes: {{data: {{{volume}}}}}\n\
         mounts: {{data: {{volume: data, path: /data}}}}\n",
        with_three_nodes()
    )
}

/// A cluster of a release that did not refuse `text`.
fn deployed_earlier(text: &str) -> Cluster {
    let mut cluster = Cluster::blank(text);
    cluster.spec.errors_if_new.clear();
    cluster.converge();
    cluster.pass(30);
    cluster.set_spec(text);
    cluster
}

fn apply_without_allow(cluster: &Cluster) -> Report {
    let sim = simulate(cluster.sim.world().clone());
    let report = harness::run_allowed(&sim, &cluster.spec, None, &Allow::default()).unwrap();
    cluster.sim.world().clone_from(&sim.world());
    report
}

fn option(cluster: &Cluster, name: &str) -> Option<String> {
    cluster.sim.world().volume("data").unwrap().options.iter().find(|it| it.0 == name).map(|it| it.1.clone())
}

#[track_caller]
fn assert_healthy(cluster: &Cluster) {
    cluster.pass(30);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
}

#[test]
fn unsafe_storage_is_refused_if_it_is_new_and_degrades_a_cluster_that_has_it() {
    let shared = spec(PAIR, POSTGRESQL).replace("mounts: {", "mounts: {all: {volume: data, path: /all}, ");
    for (text, problem) in [
        (shared, "write `lockstep: false`"),
        (spec(THREE, "systemd: {unit: nginx, packages: [nginx]}"), "write `image: false`"),
        (format!("{SMALL}      - {MARIADB}\n"), "would fail over without its data"),
    ] {
        assert_shows(&validate(&text), &["error[", problem]);
        Cluster::blank(&text).assert_refused(&[problem]);

        let cluster = deployed_earlier(&text);
        assert_eq!(cluster.status().health, Health::Degraded);
        assert_shows(&cluster.status_text(), &[problem]);
        cluster.converge();
        assert_eq!(cluster.request(Request::Relocate(node("db"), node("node02"))).verdict, Verdict::UpToDate);
    }
}

#[test]
fn an_edit_cannot_make_the_storage_of_a_deployed_service_unsafe() {
    let text = spec(PAIR, POSTGRESQL);
    for (from, to, problem) in [
        ("mounts: {", "mounts: {all: {volume: data, path: /all}, ", "write `lockstep: false`"),
        ("replica: 2", "replica: 2, lockstep: false, options: {cluster.favorite-child-policy: mtime}", "file by file"),
        ("services:\n", "services:\n  cache: {resources: [{systemd: redis}]}\n", "without its data"),
    ] {
        let mut cluster = Cluster::deployed(&text);
        cluster.edit(from, to);
        cluster.assert_refused(&[problem]);
    }
}

#[test]
fn a_database_needs_a_volume_with_replicas_unless_the_spec_has_a_reason() {
    for program in [POSTGRESQL, MARIADB] {
        assert_shows(&validate(&spec("bricks: [node01:/b/data/b]", program)), &["error[database-storage]"]);
    }
    for (program, problem) in [
        ("container: {name: pg, image: docker.io/library/postgres:17}", "loses its data at each start"),
        ("container: {name: kv, image: docker.io/library/redis:8, volumes: ['/etc/a:/a:ro']}", "loses its data"),
        ("container: {name: a, image: docker.io/library/a:1, command: [--password, b]}", "would show this password"),
        ("systemd: redis-server", "keeps its data in /var/lib/redis"),
    ] {
        assert_shows(&validate(&spec(PAIR, program)), &[problem]);
    }
    Cluster::deployed(&format!("{SMALL}      - {MARIADB}\nexceptions: {{database-storage: a shared disk}}\n"));
}

#[test]
fn a_third_node_does_not_end_lockstep() {
    let cluster = Cluster::deployed(&spec(PAIR, POSTGRESQL));
    assert!(cluster.status().volumes[0].lockstep.is_some());
    assert_ne!(cluster.request(Request::Relocate(node("db"), node("node03"))).verdict, Verdict::UpToDate);
}

#[test]
fn a_service_on_a_node_without_a_brick_moves_for_lockstep_only_if_that_is_allowed() {
    let mut cluster = Cluster::deployed(&spec(&format!("lockstep: false, {PAIR}"), POSTGRESQL));
    assert_eq!(cluster.request(Request::Relocate(node("db"), node("node03"))).verdict, Verdict::UpToDate);
    cluster.edit("lockstep: false, ", "");
    let report = apply_without_allow(&cluster);
    assert_shows(&report_text(&report), &["service db stops once", "write `lockstep: false` in volume data"]);
    assert_eq!((report.left.steps.len(), cluster.active_node()), (1, Some(node("node03"))));
    cluster.converge();
    assert_healthy(&cluster);
    assert!(cluster.status().volumes[0].lockstep.is_some());
}

#[test]
fn a_database_gets_safe_options_and_stops_for_them_only_if_that_is_allowed() {
    for program in [POSTGRESQL, MARIADB] {
        let new = Cluster::deployed(&spec(PAIR, program));
        assert_eq!(option(&new, "performance.write-behind").as_deref(), Some("off"));

        let mut cluster = Cluster::deployed(&spec(&format!("profile: none, {PAIR}"), program));
        cluster.edit("profile: none", "options: {cluster.shd-max-threads: 2}");
        let report = apply_without_allow(&cluster);
        assert_shows(&report_text(&report), &["service db stops for a moment", "write `profile: none` in volume data"]);
        assert_eq!(option(&cluster, "cluster.shd-max-threads").as_deref(), Some("2"), "nothing else waits");
        assert_eq!(option(&cluster, "performance.write-behind"), None);
        assert_shows(&cluster.status_text(), &["can lose writes of the database of service db"]);

        assert_shows(&cluster.plan_text(), &["safe options for a database"]);
        assert_shows(&report_text(&cluster.apply()), &["up to date"]);
        assert_eq!(option(&cluster, "performance.write-behind").as_deref(), Some("off"));
        assert_healthy(&cluster);
    }
}

#[test]
fn a_volume_keeps_its_safe_options_while_its_database_may_run() {
    let text = spec(PAIR, POSTGRESQL);
    let (head, rest) = text.split_once("services:\n").unwrap();
    let omitted = format!("{head}{}", &rest[rest.find("volumes:").unwrap()..]);
    let removed = replaced(&omitted, "path: /data", "path: /data, state: absent") + "services: {db: {state: absent}}\n";
    for edited in [omitted, removed, replaced(&text, "path: /data", "path: /data, image: {size: 1GiB}")] {
        let mut cluster = Cluster::deployed(&text);
        cluster.set_spec(&edited);
        cluster.converge();
        assert_eq!(option(&cluster, "performance.write-behind").as_deref(), Some("off"), "{edited}");
    }
}

#[test]
fn a_service_leaves_a_node_without_a_link_and_runs_on_if_no_node_has_one() {
    let mut cluster = Cluster::deployed(&replaced(SMALL, "/24}", "/24, monitorLink: false}"));
    let first = cluster.active_node().unwrap();
    cluster.set_spec(SMALL);
    assert_eq!(apply_without_allow(&cluster).verdict, Verdict::UpToDate);
    assert_eq!(cluster.active_node(), Some(first.clone()));

    cluster.change_nodes(|node| _ = node.unplugged.insert("eth0".to_owned()));
    cluster.pass(60);
    assert!(cluster.change_node(first.as_str(), |node| node.resources.contains_key("db-ip")));
    cluster.change_nodes(|node| node.unplugged.clear());
    assert_healthy(&cluster);

    cluster.change_node(first.as_str(), |node| node.unplugged.insert("eth0".to_owned()));
    cluster.pass(60);
    assert!(cluster.active_node().is_some_and(|active| active != first));
    assert_shows(&cluster.status_text(), &[&format!("eth0 has no link on {first}")]);
}
