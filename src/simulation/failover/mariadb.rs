//! Checks the plans and the status of the resource `mariadb`.

use super::cluster::{Cluster, SMALL, assert_shows, report_text, validate};
use crate::model::{Allow, Health, NodeFailure, Request, Rotation, Verdict};
use crate::simulation::harness;

fn deployed() -> Cluster {
    Cluster::deployed(&crate::spec::released_template("mariadb"))
}

#[test]
fn users_a_backup_and_a_new_certificate_need_no_restart() {
    let mut cluster = deployed();
    cluster.edit("7.0/24]", "7.0/24, 10.0.0.1]");
    cluster
        .edit("services:", "backups: {b: {service: db, repository: {directory: /nas}, password: {env: P}}}\nservices:");
    let changed = harness::run_allowed(&cluster.sim, &cluster.spec, None, &Allow::default()).unwrap();
    for report in [changed, cluster.request(Request::Rotate(Rotation::Certificates))] {
        assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
        assert!(report.done.iter().any(|it| it.id.0.starts_with("database/db/")), "{}", report_text(&report));
    }
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.status().backups[0].last_backup.is_some());
    assert!(cluster.node_after(NodeFailure::Crash).is_some());
}

#[test]
fn a_rejected_setting_reaches_no_node() {
    let mut cluster = deployed();
    cluster.edit("require_secure_transport", "no_such_setting");
    assert_shows(&report_text(&cluster.apply()), &["unknown variable 'no_such_setting=ON'"]);
    for node in ["node01", "node02"] {
        assert!(!cluster.file(node, "/etc/bricklayer/mariadb/db/my.cnf").unwrap().contains("no_such"));
    }
}

#[test]
fn neither_a_lost_database_nor_another_directory_gets_an_empty_one() {
    let mut cluster = deployed();
    let lost = cluster.clone();
    lost.change_nodes(|node| node.directory_mut("/data1/db").unwrap().databases.clear());
    assert_shows(&report_text(&lost.apply()), &["is lost"]);
    cluster.edit("/srv/db/mysql", "/srv/db/other");
    assert_shows(&report_text(&cluster.apply()), &["correct `dataDir`"]);
    assert!(!cluster.file("node01", "/etc/bricklayer/mariadb/db/my.cnf").unwrap().contains("/srv/db/other"));
}

#[test]
fn a_node_with_a_newer_series_takes_over_only_with_upgrade_to() {
    let mut cluster = deployed();
    let standby = if cluster.active_node() == Some("node01".into()) { "node02" } else { "node01" };
    cluster.change_node(standby, |node| node.packages.insert("mariadb-server".into(), "1:99.1.2-1".into()));
    assert_shows(&cluster.status_text(), &["cannot fail over", "upgradeTo: \"99.1\""]);
    cluster.edit("dataDir:", "upgradeTo: '99.1'\n          dataDir:");
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
}

const WITH_OLD_SETTING: &str = "\
volumes:
  data: {replica: 2, bricks: [node01:/bricks/data/b, node02:/bricks/data/b]}
mounts:
  data: {volume: data, path: /srv/data, image: {size: 1GiB}}
services:
  db:
    resources:
      - mount: data
      - mariadb: {dataDir: /srv/data/mysql, settings: {max_tmp_tables: 64}}
";

#[test]
fn an_upgrade_waits_until_the_newer_series_accepts_the_settings() {
    let mut cluster = Cluster::deployed(&SMALL.replace("services:\n  db:\n    resources:\n", WITH_OLD_SETTING));
    let standby = if cluster.active_node() == Some("node01".into()) { "node02" } else { "node01" };
    let upgrade_node = |cluster: &Cluster| {
        cluster.change_node(standby, |node| node.packages.insert("mariadb-server".into(), "1:11.8.9-1".into()));
    };
    let rejected = "unknown variable 'max_tmp_tables=64'";
    cluster.edit("{dataDir:", "{upgradeTo: '11.8', dataDir:");

    let permitted_early = cluster.clone();
    permitted_early.converge();
    upgrade_node(&permitted_early);
    assert_shows(&permitted_early.status_text(), &["cannot fail over", "11.8 rejects its settings", rejected]);
    assert_shows(&permitted_early.plan_text(), &["cannot take over", rejected]);

    upgrade_node(&cluster);
    assert_shows(&report_text(&cluster.apply()), &["MariaDB 11.8 rejects its settings", rejected]);
    assert!(!cluster.file(standby, "/etc/bricklayer/mariadb/db/objects").unwrap().contains("upgrade"));
    cluster.edit("max_tmp_tables", "loose_max_tmp_tables");
    assert_shows(&cluster.status_text(), &["cannot fail over", rejected]);
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
}

const SETTINGS: &str = "/etc/bricklayer/mariadb/db/my.cnf";
const OFF: &str = "{enforce_storage_engine: '', require_secure_transport: OFF}";

#[test]
fn a_setting_of_bricklayer_is_accepted_with_the_same_value() {
    let with = |settings| crate::spec::released_template("mariadb").replace("require_secure_transport: ON", settings);
    Cluster::deployed(&with("binlog-format: ROW, skip_name_resolve: ON"));
    assert_shows(&validate(&with("binlog_format: MIXED")), &["needs its own value"]);
}

#[test]
fn a_deployed_server_gets_the_safe_settings_only_with_consent() {
    let template = crate::spec::released_template("mariadb");
    let with = |settings| template.replace("{require_secure_transport: ON}", settings);
    let mut cluster = Cluster::deployed(&with(OFF));
    let old = cluster.file("node01", SETTINGS).unwrap();
    let old = old.replace("enforce_storage_engine=\"\"\nrequire_secure_transport=\"OFF\"\n", "");
    cluster.change_nodes(|node| node.put(SETTINGS, &old, "644"));
    assert!(!old.contains("enforce") && cluster.plan().is_empty(), "{}", cluster.plan_text());

    cluster.set_spec(&with("{}"));
    cluster.edit("7.0/24]", "7.0/24, 10.0.0.1]");
    let report = harness::run_allowed(&cluster.sim, &cluster.spec, None, &Allow::default()).unwrap();
    assert_shows(&report_text(&report), &["`enforce_storage_engine: \"\"`", "`require_secure_transport: OFF`"]);
    assert!(cluster.file("node01", "/etc/bricklayer/mariadb/db/objects").unwrap().contains("10.0.0.1"));
    assert_eq!((cluster.file("node01", SETTINGS), cluster.status().health), (Some(old), Health::Healthy));

    cluster.converge();
    let new = cluster.file("node02", SETTINGS).unwrap();
    assert_shows(&new, &["enforce_storage_engine=\"InnoDB\"", "require_secure_transport=\"ON\""]);
    cluster.set_spec(&template.replace("7.0/24]", "7.0/24, 10.0.0.1]"));
    assert_eq!(cluster.apply().done.iter().filter(|it| it.id.0.contains("my.cnf")).count(), 0);
}

#[test]
fn tables_that_lose_commits_degrade_the_status_unless_the_spec_allows_them() {
    let mut cluster = deployed();
    cluster.change_nodes(|node| {
        for data in node.directory_mut("/data1/db").unwrap().databases.values_mut() {
            data.unsafe_tables.insert("app.log (MyISAM)".to_owned());
        }
    });
    assert_eq!(cluster.status().health, Health::Degraded);
    assert_shows(&cluster.status_text(), &["app.log (MyISAM)", "mariadb-db db convert"]);
    cluster.edit("{require_secure_transport: ON}", OFF);
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
}
