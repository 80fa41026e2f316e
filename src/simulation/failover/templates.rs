//! Checks the templates of `init`, and with them shares, exports and containers.

use super::cluster::{Cluster, assert_shows, replaced, report_text, validate};
use crate::model::{Health, NodeFailure, Request};
use crate::simulation::node;
use crate::spec::{released_template as template, templates};

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn each_template_deploys_and_fails_over() {
    for name in templates::services().filter(|it| *it != templates::COMPOSE) {
        let cluster = Cluster::deployed(&templates::text(name, "test").unwrap());
        assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
        assert!(cluster.node_after(NodeFailure::Crash).is_some(), "{name}");
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_service_whose_lines_are_deleted_keeps_its_users_and_secrets() {
    for name in ["samba", "container", "mariadb"] {
        let text = template(name);
        let mut cluster = Cluster::deployed(&text);
        cluster.set_spec(text.split_once("\nmounts:").unwrap().0);
        assert!(cluster.plan().steps.is_empty(), "{}", cluster.plan_text());
    }
}

#[test]
fn a_change_to_the_short_keys_changes_nothing_on_the_nodes() {
    let mut cluster = Cluster::deployed(&replaced(&template("container"), ", host: 192.168.7.83", ""));
    cluster.set_spec(&replaced(&templates::text("container", "test").unwrap(), "\ncontrols:", "\n#"));
    assert!(cluster.plan().steps.is_empty(), "{}", cluster.plan_text());
}

#[test]
fn a_node_without_the_image_takes_no_service_and_gets_the_same_image_again() {
    let cluster = Cluster::deployed(&template("container"));
    let images = |name| {
        cluster.change_node(name, |node| {
            node.files
                .iter()
                .find(|(path, _)| path.contains("/localhost/"))
                .map(|(path, file)| (path.clone(), file.text.clone()))
        })
    };
    let (path, _) = images("node01").unwrap();
    cluster.change_node("node02", |node| node.files.remove(&path));
    assert_shows(
        &cluster.status_text(),
        &["cannot fail over", "node02 lacks the image docker.io/library/busybox:1.37"],
    );
    assert_shows(&report_text(&cluster.request(Request::Relocate(node("app"), node("node02")))), &["lacks the image"]);
    cluster.converge();
    assert_eq!(images("node01"), images("node02"));
}

#[test]
fn a_container_cannot_fail_over_to_a_node_without_a_path_that_it_reads() {
    let mut cluster = Cluster::deployed(&template("container"));
    cluster.edit(":/data\"", ":/data\", /opt/fonts:/fonts:ro");
    cluster.change_node("node01", |node| node.make_directories("/opt/fonts"));
    cluster.assert_refused(&["node02 lacks /opt/fonts"]);
    cluster.change_node("node02", |node| node.make_directories("/opt/fonts"));
    cluster.converge();
    cluster.change_node("node02", |node| node.root.directories.remove("/opt/fonts"));
    assert_shows(
        &cluster.status_text(),
        &["cannot fail over", "node02 lacks /opt/fonts, so container site cannot start"],
    );
    cluster.change_node("node02", |node| node.make_directories("/opt/fonts"));
    assert_eq!(cluster.status().health, Health::Healthy);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_new_machine_gets_all_that_the_service_needs() {
    for name in ["samba", "container"] {
        let cluster = Cluster::deployed(&template(name));
        cluster.sim.world().reinstall(&node("node02"));
        cluster.sim.world().give_storage(&node("node02"), "/dev/vdb", "/data1");
        cluster.pass(60);
        let report = report_text(&cluster.request(Request::Replace(node("node02"))));
        assert!(cluster.plan().steps.is_empty(), "{report}{}", cluster.plan_text());
        assert!(cluster.node_after(NodeFailure::Crash).is_some(), "{name}");
    }
}

#[test]
fn an_export_is_refused_until_the_files_are_in_the_image() {
    let text = template("nfs");
    let mut cluster = Cluster::deployed(&replaced(text.split_once("      - nfs:").unwrap().0, "image:", "# image:"));
    cluster.set_spec(&text);
    cluster.assert_refused(&["leave `nfs` out"]);
}

#[test]
fn a_database_gets_further_extensions_but_no_other_locale() {
    let mut cluster = Cluster::deployed(&template("postgresql"));
    cluster.edit("[pg_trgm]", "[pg_trgm, citext]");
    assert_shows(&cluster.plan_text(), &["1 change", "create extension citext"]);
    cluster.converge();
    cluster.edit("en-US", "de-DE");
    cluster.assert_refused(&["it was created with en-US"]);
}

#[test]
fn mistakes_get_a_message_with_what_to_write() {
    for (name, from, to, message) in [
        ("postgresql", "en-US", "en_US.UTF-8", "write `de-DE`"),
        ("samba", "    image:", "    # image:", "add `image: {size: 50GiB}` to mount files"),
        ("samba", "/srv/files/office", "/srv/office", "is in no image"),
        ("samba", ", write: [team]", "", "nobody can use this share"),
        ("samba", "write: [team]", "write: [teem]", "did you mean `team`"),
        ("samba", "bob: {uid: 3002", "rob: {uid: 3002", "add `bob: {uid: NUMBER}`"),
        ("samba", "invoices:", "Office:", "already uses the name"),
        ("samba", "invoices:", "'a] b':", "not a valid name of a share"),
        ("samba", "read: [bob]", "settings: {comment: \"a\\nguest ok = yes\"}", "several lines"),
        ("samba", "read: [bob]", "settings: {Valid Users: ''}", "needs its own value"),
        ("nfs", "      - nfs:", "      - ip: {address: 192.168.7.9/24}\n      - nfs:", "list `ip` after `nfs`"),
        ("nfs", "192.168.7.13]", "192.168.7.13/24]", "write `192.168.7.13` for one client"),
        (
            "container",
            "      - container:",
            "      - directory: {path: /srv/app/data, owner: '10 00'}\n      - container:",
            "is not a valid",
        ),
        ("container", "docker.io/library/", "", "write `docker.io/library/busybox:1.37`"),
        ("container", "\"80:80\"", "80", "not a pair of ports"),
        ("container", "\"80:80\"", "\"80:80\", \"80:81\"", "published twice"),
        ("container", "/srv/app/data:", "/var/data:", "a failover would lose"),
        ("container", "/srv/app/data:", "data:", "not a pair of paths"),
        ("container", "command: [httpd,", "options: [--restart=always,", "sets this option itself"),
        ("samba", "/srv/files/office", "/srv/files", "bob has more rights to these files through share office"),
        ("container", "command: [httpd,", "options: [--stop-timeout=300,", "at most `--stop-timeout=80`"),
    ] {
        assert_shows(&validate(&replaced(&template(name), from, to)), &[message]);
    }
}
