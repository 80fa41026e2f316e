//! Follows `docs/mariadb.md` with the client `mariadb`.

use std::fs;

use super::guide::{Guide, NODES, assert_none_lost};
use crate::lab::harness::{FinishedCommand, Release};

const DUMP: &str = "CREATE TABLE numbers (number bigint primary key, twice bigint
) ENGINE=MyISAM ROW_FORMAT=FIXED;
/*!50003 CREATE*/ /*!50017 DEFINER=`root`@`localhost`*/ /*!50003 TRIGGER doubles BEFORE INSERT ON numbers
FOR EACH ROW SET new.twice = 2 * new.number */;
INSERT INTO numbers VALUES (0, 0);
";

const ENCRYPTION: &str = "plugin_load_add: file_key_management, file_key_management_filename: /etc/db.keys, \
                          innodb_encrypt_tables: ON, innodb_encrypt_log: ON";

fn sql(guide: &Guide, statement: &str) -> FinishedCommand {
    guide.lab.shell(&format!("timeout 15 mariadb --defaults-file=app.cnf --connect-timeout=3 -N app -e '{statement}'"))
}

fn numbers(guide: &Guide) -> String {
    sql(guide, "select number from numbers where twice = 2 * number order by 1").exits(0).stdout.clone()
}

/// A bare node has no user mysql yet, so all can read the file.
fn add_keys(guide: &Guide) {
    for node in NODES {
        guide.lab.sh(node, &format!("echo '1;{:064x}' >/etc/db.keys; chmod 644 /etc/db.keys", 7));
    }
}

fn check_tls(guide: &Guide) {
    guide.lab.shell("MYSQL_PWD=$(cat app.password) mariadb --skip-ssl -h 192.168.7.98 -u app -e 'do 1'").exits(1);
    let expiry = || sql(guide, r#"show status like "ssl_server_not_after""#).exits(0).stdout.clone();
    let before = expiry();
    guide.run("key rotate certificates --yes").exits(0);
    assert_ne!(expiry(), before);
}

fn convert_an_old_table(guide: &Guide) {
    let [active, _] = guide.active_and_standby("db");
    let create = "set enforce_storage_engine = NULL; create table app.`a ``b` (id int) engine MyISAM row_format fixed";
    guide
        .lab
        .sh(active, &format!("mariadb --socket=/run/bricklayer-mariadb-db/server/socket --skip-ssl -e '{create}'"));
    guide.run("status").exits(2).prints("(MyISAM)").prints("mariadb-db db convert");
    guide.lab.sh(active, "/usr/local/lib/bricklayer/mariadb-db db convert");
    guide.run("status").exits(0);
}

fn change_users(guide: &Guide) {
    let as_bob = |statement: &str| {
        guide.lab.shell(&format!("MYSQL_PWD=$(cat bob.password) mariadb --ssl -h 192.168.7.98 -u bob -e '{statement}'"))
    };
    guide.lab.shell(r#"umask 077; printf '%s\n' "it's"' Grüße $(id) "\n#;' >bob.password"#).exits(0);
    guide.edit("users:", "users:\n            bob: {password: {file: ./bob.password}, from: [192.168.7.1]}");
    guide.edit("databases: {", "databases: {a_p: {owner: bob}, ");
    guide.run("apply").exits(0);
    as_bob("create table a_p.notes (id int)").exits(0);
    as_bob("select * from app.numbers").exits(1).prints("denied");
    guide.edit("{owner: app}", "{owner: app, read: [bob]}");
    guide.run("apply").exits(0);
    sql(guide, "create table later (id int)").exits(0);
    as_bob("select * from app.numbers, app.later").exits(0);
    as_bob("insert into app.later values (1)").exits(1).prints("denied");
    guide.edit(", read: [bob]", "");
    guide.run("apply").exits(0);
    as_bob("select * from app.numbers").exits(1).prints("denied");
    // The former account has defined the trigger.
    guide.edit("192.168.7.0/24]", "192.168.0.0/16]");
    guide.edit("[192.168.7.1]", "[192.168.7.2]");
    guide.edit("users:", "settings: {max_conections: 9}\n          users:");
    guide.run("apply --allow disruptive").exits(3).prints("max_conections");
    as_bob("do 1").exits(1).prints("denied");
    guide.edit("max_conections: 9", &format!("max_connections: 90, {ENCRYPTION}"));
    add_keys(guide);
    guide.run("apply --allow disruptive").exits(0);
    sql(guide, "select @@max_connections, @@innodb_encrypt_log").exits(0).prints("90 1");
    guide.run("backup run nightly").exits(0);
}

fn remove_user(guide: &Guide) {
    let ([active, _], lab) = (guide.active_and_standby("db"), &guide.lab);
    let user = "users:\n            eve: {password: {file: ./app.password}, from: [192.168.7.0/24]}";
    guide.edit("users:", user);
    guide.run("apply").exits(0);
    let password = lab.shell("cat app.password").stdout;
    let login = format!("-E MYSQL_PWD={} mariadb --ssl -h 192.168.7.98 -u eve", password.trim());
    lab.sh(
        active,
        &format!("systemd-run -u session {login} -e 'do sleep(600)' && sleep 3 && systemctl is-active session"),
    );
    guide.edit(user, "users:");
    guide.run("apply --allow disruptive").exits(0);
    lab.wait_until(active, "! systemctl is-active session");
}

fn add_backup(guide: &Guide) {
    let repository = guide.lab.run(&["repository", "ssh"]).exits(0).stdout.trim().to_owned();
    let backup = format!("nightly: {{service: db, password: {{file: ./app.password}}, repository: {repository}}}");
    guide.edit("\nservices:", &format!("\nbackups:\n  {backup}\nservices:"));
    guide.run("apply").exits(0);
    guide.run("backup run nightly").exits(0);
}

fn restore(guide: &Guide, to: &str) {
    guide.run(&format!("backup restore nightly --to {to} --allow destructive --yes")).exits(0);
}

/// The archive has the logs that the pulled plugs have cut off.
fn restore_to_a_time(guide: &Guide) {
    // A restore replays this statement in several pieces.
    let sum = || sql(guide, "select sum(crc32(text)) from large").exits(0).stdout.clone();
    sql(
        guide,
        "create table large (id int primary key, text blob) select seq id, repeat(seq, 999) text from seq_1_to_3000",
    )
    .exits(0);
    sql(guide, "create table named (id int) engine MyISAM").exits(0);
    let (before, sum_before) = (numbers(guide), sum());
    let time = guide.lab.shell("sleep 1; date -u +%FT%TZ").stdout.trim().to_owned();
    sql(guide, "drop table numbers").exits(0);
    guide.run("backup verify nightly").exits(0);
    restore(guide, &time);
    assert_eq!((numbers(guide), sum()), (before, sum_before));
    sql(guide, "show create table named").exits(0).prints("ENGINE=InnoDB");
    guide.run("backup restore nightly --to latest --beside").exits(0).prints("--skip-ssl");
    let [active, _] = guide.active_and_standby("db");
    guide.lab.sh(active, "mariadb --socket=/run/bricklayer-backup/nightly/beside/socket --skip-ssl -e 'do 1'");
    guide.run("backup clean nightly").exits(0);
    guide.run("backup run nightly").exits(0);
}

/// Only the archiver can have saved the last row.
fn restore_on_new_nodes(guide: &Guide) {
    guide.run("backup run nightly").exits(0);
    sql(guide, "insert into numbers (number) values (-1)").exits(0);
    let (before, now) = (numbers(guide), jiff::Timestamp::now().as_second());
    let is_archived = format!("test $(cut -d ' ' -f 3 /run/bricklayer-mariadb-db/archived.nightly) -gt {now}");
    guide.lab.wait_until_within(std::time::Duration::from_secs(120), guide.active_and_standby("db")[0], &is_archived);
    guide.lab.run(&["destroy", NODES[0], NODES[1]]).exits(0);
    guide.lab.run(&["up", "--bare", NODES[0], NODES[1]]).exits(0);
    add_keys(guide);
    guide.run("apply").exits(3).prints("another database");
    restore(guide, "latest");
    guide.lab.shell("rm -r app01").exits(0);
    guide.run("key issue app01").exits(0);
    assert_eq!(numbers(guide), before);
    guide.run("apply").exits(0);
    guide.run("status").exits(0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn commits_survive_failures_and_restores() {
    let guide = Guide::on_bare_nodes(Release::Trixie, "maria.yaml");
    fs::write(guide.lab.path("old.sql"), DUMP).unwrap();
    guide.follow(include_str!("../../../../docs/mariadb.md"));
    check_tls(&guide);
    convert_an_old_table(&guide);
    add_backup(&guide);
    remove_user(&guide);
    change_users(&guide);
    let insert = |number| sql(&guide, &format!("insert into numbers (number) values ({number})")).code == 0;
    assert_none_lost(&guide.write_through_failures("db", insert), &numbers(&guide));
    restore_to_a_time(&guide);
    guide.run("drill db --only move,kill-process --yes").exits(0);
    guide.run("bench db --size 15MiB --time 2s --runs 1 --yes").exits(0).prints("mariadb, 8 clients");
    restore_on_new_nodes(&guide);
}

/// `InnoDB` fills the last block of its log while it writes that block, so a single client would miss its races.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn eight_clients_lose_no_commit_in_ten_power_cuts() {
    let guide = Guide::on_prepared_nodes(Release::Bookworm, "maria.yaml");
    let lab = &guide.lab;
    fs::write(lab.path("old.sql"), DUMP).unwrap();
    guide.follow(include_str!("../../../../docs/mariadb.md"));
    let [active, _] = guide.active_and_standby("db");
    lab.sh(active, "/usr/local/lib/bricklayer/certificates renew 2000 1000");
    lab.wait_until(active, "cmp /etc/bricklayer/tls/mariadb.pem /run/bricklayer-mariadb-db/loaded.pem");
    let client = "timeout 60 mariadb --defaults-file=app.cnf --unbuffered --skip-reconnect -N app";
    for round in 10..20 {
        let [active, standby] = guide.active_and_standby("db");
        let write = format!(
            "for n in $(seq {round}1 {round}8); do seq ${{n}}000000 ${{n}}999999 | \
             sed 's/.*/insert into numbers (number) values (&); select &;/' | {client} >>acknowledged & done; wait"
        );
        std::thread::scope(|threads| {
            threads.spawn(|| lab.shell(&write));
            lab.shell(&format!("timeout 50 sh -c 'until grep -qs ^{round}8000200 acknowledged; do sleep 1; done'"))
                .exits(0);
            lab.run(&["cut", active]).exits(0);
            lab.wait_for_service_on(standby, "db");
        });
        lab.shell(&format!("{client} -e 'select number from numbers where twice = 2 * number' >stored")).exits(0);
        let [acknowledged, stored] = ["acknowledged", "stored"].map(|it| fs::read_to_string(lab.path(it)).unwrap());
        assert_none_lost(&acknowledged.lines().filter_map(|it| it.parse().ok()).collect(), &stored);
        lab.shell("wc -l acknowledged");
        sql(&guide, "check table numbers").exits(0).prints("status OK");
        lab.wait_until(standby, &format!("crm_mon -1 | grep -q 'Online:.*{active}'"));
        guide.run("apply").exits(0);
    }
}
