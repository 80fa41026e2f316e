//! Checks the storage, the networks and the secrets of containers, and the takeover of those of earlier releases.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use super::cluster::{Cluster, SMALL, assert_shows, replaced, validate};
use crate::model::{Health, NodeFailure, Request, Verdict, Work};
use crate::simulation::node;
use crate::spec::templates;

const TWO: &str = "      - container: {name: cache, image: docker.io/library/redis:7, database: false}
      - container:
          name: web_app
          image: docker.io/example/web:1
          environment: [CACHE_HOST=cache]
          restart: unless-stopped
          volumes: ['/mnt:/site:ro,z']
          ports: ['80:80', '5000-5002:6000-6002/udp']
";
const UNIT: &str = "/etc/systemd/system/bricklayer-compose-db@web_app.service";
const VARIABLES: &str = "/etc/bricklayer/compose/db@web_app";
const SETTINGS: &str = "/etc/bricklayer/compose/db";

#[test]
fn each_container_is_an_application_that_updates_and_restarts_alone() {
    let text = format!("{SMALL}{TWO}");
    assert_shows(&Cluster::blank(&text).plan_text(), &["web_app.image", "docker.io/example/web:1"]);
    let mut cluster = Cluster::deployed(&text);
    let settings = cluster.file("node01", VARIABLES).unwrap();
    assert_shows(
        &settings,
        &["networks bricklayer-db", "--publish=192.168.7.99:5000-5002:6000-6002/udp", "\"label\":\"z\""],
    );
    cluster.edit("web:1", "web:2");
    let plan = cluster.plan_text();
    assert!(plan.contains("web_app: image") && !plan.contains("cache"), "{plan}");
    cluster.converge();
    assert_eq!(cluster.request(Request::RestartContainer(node("db"), "cache".into())).verdict, Verdict::UpToDate);
    cluster.edit("web:2", "web:3\n          files: {/etc/web.conf: {content: a}}");
    let plan = cluster.plan_text();
    assert!(plan.contains("restart db-web_app") && !plan.contains("update the containers"), "{plan}");
    cluster.converge();
}

#[test]
fn a_container_with_the_unit_of_an_earlier_release_runs_on_until_its_restart_is_allowed() {
    let old = [
        "/etc/systemd/system/bricklayer-container-site.service",
        "/etc/bricklayer/containers/site/PASSWORD",
        "/usr/local/lib/bricklayer/prepare-container-site",
    ];
    let cluster = Cluster::deployed(&format!(
        "{SMALL}      - container: {{name: site, image: docker.io/a/b:1, secrets: {{PASSWORD: {{file: ./pw}}}}}}\n"
    ));
    for name in ["node01", "node02"] {
        cluster.change_node(name, |node| {
            let unit = node.files.remove(&UNIT.replace("web_app", "site")).unwrap().text;
            node.files.remove(&format!("{SETTINGS}@site"));
            for path in &old {
                node.put(path, &unit, "644");
            }
        });
        cluster.run(name, "systemctl daemon-reload");
    }
    cluster.replace_in_cib("bricklayer-compose-db@site", "bricklayer-container-site");
    cluster.pass(60);
    let started = |cluster: &Cluster| cluster.change_node("node01", |it| it.resources["db-site"].since_ms);
    let before = started(&cluster);
    assert_eq!(cluster.apply_safe_steps().verdict, Verdict::Blocked);
    let plan = cluster.plan();
    assert!(plan.steps.len() == 1 && plan.steps[0].is_new_default, "{}", cluster.plan_text());
    assert_eq!((started(&cluster), cluster.status().health), (before, Health::Healthy), "{}", cluster.status_text());
    assert!(cluster.clone().node_after(NodeFailure::Crash).is_some());

    let damaged = cluster.clone();
    damaged.change_node("node02", |node| node.files.remove(old[0]));
    assert_shows(&damaged.status_text(), &["node02 lacks bricklayer-container-site.service"]);

    cluster.converge();
    assert!(started(&cluster) > before && cluster.plan().steps.is_empty(), "{}", cluster.plan_text());
    assert!(old.iter().all(|path| ["node01", "node02"].iter().all(|it| cluster.file(it, path).is_none())));
    assert_shows(&cluster.file("node02", &format!("{SETTINGS}@site")).unwrap(), &["site environment PASSWORD"]);
}

#[test]
fn a_firewall_that_drops_forwarded_packets_on_either_node_is_a_problem() {
    for node in ["node01", "node02"] {
        let cluster = Cluster::deployed(&format!("{SMALL}{TWO}"));
        cluster.change_node(node, |it| it.put("/run/closed-chains", "forward\tinet fw f\n", "644"));
        assert_eq!(cluster.status().health, Health::Degraded);
        assert_shows(
            &cluster.status_text(),
            &[&format!("the firewall of {node} drops"), "inet fw f ct status dnat accept"],
        );
    }
}

#[test]
fn habits_from_compose_files_get_a_warning() {
    let text = format!(
        "{SMALL}{}",
        TWO.replace("=cache]", "=cache, 'A=${A}']").replace("false}", "false, options: [--network=host]}")
    );
    assert_shows(&validate(&text), &["value of A as it is written", "all ports of cache are open"]);
}

#[test]
fn only_root_can_read_the_environment_and_a_change_of_it_restarts_the_container() {
    let mut cluster = Cluster::deployed(&format!("{SMALL}{TWO}"));
    cluster.edit("=cache]", "=cache, DB_PASSWORD=hunter2, \"KEY=hunter\\n$\\\"\"]");
    assert!(!format!("{:?}", cluster.plan()).contains("hunter"));
    cluster.converge();
    cluster.change_nodes(|node| {
        let with_values = node.files.iter().filter(|(_, it)| it.text.contains("hunter"));
        assert!(with_values.map(|(_, it)| &it.mode).all(|it| it == "600"));
    });
    assert_shows(&cluster.file("node02", VARIABLES).unwrap(), &["environment KEY \"hunter\\n$\\\"\""]);
    cluster.edit("hunter2", "hunter3");
    assert_shows(&cluster.plan_text(), &["web_app: environment DB_PASSWORD"]);
}

#[test]
fn the_settings_of_a_container_leave_the_nodes_with_it_but_not_when_its_service_is_omitted() {
    let deployed = Cluster::deployed(&format!("{SMALL}{TWO}"));
    let head = SMALL.split_once("services:").unwrap().0;
    for (text, is_left) in [
        (head.to_owned(), true),
        (format!("{head}services: {{db: {{state: absent}}}}"), false),
        (SMALL.to_owned(), false),
    ] {
        let mut cluster = deployed.clone();
        cluster.set_spec(&text);
        assert_eq!(cluster.plan_text().contains(VARIABLES), !is_left, "{text}");
        cluster.converge();
        assert_eq!(["node01", "node02"].map(|it| cluster.file(it, VARIABLES).is_some()), [is_left; 2], "{text}");
        assert_eq!(cluster.file("node01", UNIT).is_some(), is_left, "{text}");
    }
}

#[test]
fn a_container_uses_the_storage_of_another_service_only_if_it_follows_that_service() {
    let errors = |volume: &str, keys: &str| {
        let container = format!("{{name: c, image: docker.io/a/b, volumes: ['{volume}']}}");
        let services = format!(
            "\nservices:\n  files: {{storage: 1GiB}}\n  wiki: {{{keys} storage: 1GiB, resources: [container: {container}]}}\n"
        );
        let text = validate(&(templates::simulated_nodes("test") + &services));
        if text.contains("error[") { text } else { String::new() }
    };
    let hint = "add `with: files` and `after: [files]` to service wiki";
    for volume in ["/srv/files/a:/a:ro", "/srv/files:/a", "/srv//files/:/a:ro"] {
        assert_shows(&errors(volume, ""), &[hint]);
        assert_shows(&errors(volume, "with: files,"), &["add files to `after` of service wiki"]);
        assert_eq!(errors(volume, "with: files, after: [files],"), "");
    }
    assert_shows(&errors("/srv:/a:ro", ""), &["/srv contains /srv/files"]);
    assert_shows(&errors("/data1/files/a:/a:ro", ""), &["whose files can be stale"]);
    assert_eq!(errors("/srv/files2:/a:ro", ""), "");
}

#[test]
fn a_path_that_a_node_lacks_is_refused_and_later_a_problem() {
    let text = format!("{SMALL}{}", replaced(TWO, "/mnt:", "/mnt/site:"));
    let cluster = Cluster::blank(&text);
    cluster.assert_refused(&["node01 lacks /mnt/site"]);
    cluster.change_nodes(|node| node.put("/mnt/site", "", "644"));
    cluster.converge();
    cluster.change_nodes(|node| _ = node.files.remove("/mnt/site"));
    assert_shows(&cluster.status_text(), &["degraded", "node01 lacks /mnt/site", "node02 lacks /mnt/site"]);
    cluster.converge();
}

/// A Compose file with its `.env`, as service `db`.
struct ComposeFolder(tempfile::TempDir);

impl ComposeFolder {
    fn write(&self, name: &str, text: &str, mode: u32) {
        fs::write(self.0.path().join(name), text).unwrap();
        fs::set_permissions(self.0.path().join(name), fs::Permissions::from_mode(mode)).unwrap();
    }

    fn spec(&self, keys: &str) -> String {
        let resource = format!("compose: {{{keys} file: {}/compose.yaml}}", self.0.path().display());
        format!("{}\nservices:\n  db: {{storage: 1GiB, resources: [{resource}]}}\n", templates::simulated_nodes("test"))
    }
}

#[test]
fn two_applications_do_not_keep_their_volumes_in_one_mount() {
    let folder = ComposeFolder(tempfile::tempdir().unwrap());
    folder.write("compose.yaml", "services: {web: {image: web, volumes: ['/srv/x/../all/a:/a:ro']}}", 0o644);
    let alone = folder.spec("")
        + "volumes: {all: {replica: 2, bricks: ['node01:/data1/all', 'node02:/data1/all']}}\n"
        + "mounts: {all: {volume: all, path: /srv/all}}\n";
    assert_shows(&validate(&alone), &["add `needsMounts: [all]` to service db"]);
    let line = alone.lines().find(|it| it.starts_with("  db:")).unwrap();
    let sharing = line.replace("storage: 1GiB", "needsMounts: [all]");
    let both = alone.replace(line, &format!("{sharing}\n{}", sharing.replace("  db:", "  wiki:")));
    assert_shows(&validate(&both), &["service db keeps its volumes in the same folder of volume all"]);
}

#[test]
fn a_deployed_application_with_a_fault_runs_on_but_gets_no_new_settings() {
    let folder = ComposeFolder(tempfile::tempdir().unwrap());
    folder.write("compose.yaml", "services: {db: {image: mariadb:11.8, environment: [DB_PASSWORD]}}", 0o644);
    folder.write(".env", "DB_PASSWORD=ab$Xy9", 0o600);
    Cluster::blank(&folder.spec("")).assert_refused(&["line 1 of .env"]);
    folder.write(".env", "DB_PASSWORD=ab", 0o600);
    let mut cluster = Cluster::blank(&folder.spec("mariadbDefaults: false,"));
    cluster.converge();

    // An earlier release has deployed these settings from this file, and without the setting for MariaDB.
    folder.write(".env", "DB_PASSWORD=ab$Xy9", 0o600);
    cluster.set_spec(&folder.spec(""));
    assert_shows(&cluster.status_text(), &["degraded", "line 1 of .env"]);
    let plan = cluster.plan();
    assert_shows(&cluster.plan_text(), &["protect the MariaDB of service db", "`mariadbDefaults: false`"]);
    let changes_settings = plan.steps.iter().any(|it| it.subject.name == SETTINGS && matches!(it.work, Work::Run(_)));
    assert!(!changes_settings, "{}", cluster.plan_text());
    cluster.change_node("node02", |node| node.files.remove(SETTINGS));
    cluster.converge();
    assert!(cluster.file("node02", SETTINGS).unwrap().contains("MARIADB_HOME"));

    folder.write(".env", "DB_PASSWORD=cd$Xy9", 0o600);
    cluster.set_spec(&folder.spec(""));
    cluster.assert_refused(&["line 1 of .env"]);
    cluster.set_spec(&format!("{}\nservices: {{db: {{state: absent}}}}", templates::simulated_nodes("test")));
    cluster.converge();
    assert_eq!(["node01", "node02"].map(|it| cluster.file(it, SETTINGS)), [None, None]);
}

#[test]
fn mariadb_in_a_container_gets_its_setting_or_is_refused() {
    let with = |keys: &str| format!("{SMALL}      - container: {{name: maria, database: false, {keys}}}\n");
    let official = "image: docker.io/library/mariadb:11.8";
    let mut cluster = Cluster::deployed(&with(&format!("{official}, mariadbDefaults: false")));
    cluster.set_spec(&with(official));
    let plan = cluster.plan_text();
    assert!(plan.contains("it is a new default") && !plan.contains("update the containers"), "{plan}");
    cluster.converge();
    let settings = cluster.file("node02", &format!("{SETTINGS}@maria")).unwrap();
    assert_shows(&settings, &["secrets /etc/bricklayer-mariadb/my.cnf"]);
    assert_eq!(cluster.plan().steps, []);
    for keys in ["image: example.org/my/mariadb:11", &format!("{official}, command: [--defaults-file=/a]")] {
        assert_shows(&validate(&with(keys)), &["error[container-mariadb]", "--loose-innodb-log-file-buffering=ON"]);
    }
    let followed = with("image: example.org/my/mariadb:11, command: [--loose-innodb-log-file-buffering=ON]");
    assert!(!validate(&followed).contains("container-mariadb"));
}
