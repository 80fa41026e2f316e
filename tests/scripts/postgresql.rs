//! Tests the scripts that query and change a `PostgreSQL` server, against a real server that each test starts.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use crate::scripts::catalog;
use bricklayer::model::Script;

use super::sandbox::Sandbox;

/// The port appears only in the name of the socket: the server does not listen on TCP.
const PORT: &str = "5999";
const USER: &str = "postgres";
const SOCKETS: &str = "var/run/postgresql";

/// A running `PostgreSQL` server.
struct Server {
    sandbox: Sandbox,
    bin: String,
}

impl Server {
    fn start() -> Self {
        let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
        let programs = versions.map(|version| version.path().join("bin")).find(|bin| bin.join("initdb").exists());
        let bin = programs.expect("PostgreSQL is installed");
        let sandbox = Sandbox::with_folders(&[SOCKETS]);
        let server = Self { sandbox, bin: bin.to_str().unwrap().to_owned() };
        let folder = server.sandbox.path("");
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o755)).unwrap();
        assert!(Command::new("chown").args([USER, &server.sandbox.path(SOCKETS), &folder]).status().unwrap().success());
        server.run(
            "initdb",
            &[
                "-D",
                &server.data_dir(),
                "--no-sync",
                "--locale=C.UTF-8",
                "--auth-local=peer",
                "--auth-host=scram-sha-256",
            ],
        );
        server.configure("");
        server.control("start");
        server
    }

    fn data_dir(&self) -> String {
        self.sandbox.path("data")
    }

    fn config_file(&self) -> String {
        self.sandbox.path("postgresql.conf")
    }

    /// Writes `postgresql.conf` with the given additional lines.
    fn configure(&self, lines: &str) {
        let sockets = self.sandbox.path(SOCKETS);
        let text = format!("listen_addresses = ''\nport = {PORT}\nunix_socket_directories = '{sockets}'\n{lines}");
        self.sandbox.write("postgresql.conf", &text);
    }

    /// Runs `pg_ctl start`, `reload`, `restart` or `stop`.
    fn control(&self, action: &str) {
        let (data, log, options) =
            (self.data_dir(), self.sandbox.path("log"), format!("-c config_file={} -c fsync=off", self.config_file()));
        let fast = if action == "stop" { ["-m", "immediate"] } else { ["-o", &options] };
        let rest: &[&str] = if action == "reload" { &[] } else { &["-w", "-l", &log, fast[0], fast[1]] };
        self.run("pg_ctl", &[&[action, "-D", &data], rest].concat());
    }

    fn run(&self, program: &str, args: &[&str]) {
        let mut command = Command::new("runuser");
        command.args(["-u", USER, "--", &format!("{}/{program}", self.bin)]).args(args).current_dir("/");
        let output = command.output().unwrap();
        assert!(output.status.success(), "{program} {args:?}: {}", super::stderr(&output));
    }

    /// The output lines of the script `query-catalog` about rejected, overridden and pending `PostgreSQL` settings.
    fn catalog(&self) -> Vec<String> {
        let output = self
            .sandbox
            .stdout(catalog::script("query-catalog"), &[USER, &self.bin, PORT, &self.data_dir(), &self.config_file()]);
        let reported = |line: &&str| {
            ["rejected", "overridden"].iter().any(|kind| line.starts_with(kind))
                || line.starts_with("setting") && !line.ends_with("\t-")
        };
        output.lines().filter(reported).map(str::to_owned).collect()
    }

    /// Runs a script for a role or database and returns its exit status and output.
    fn run_script(&self, script: Script, names: &[&str], stdin: &str) -> (i32, String) {
        let output = self.sandbox.run(script, &[&[USER, &self.bin, PORT], names].concat(), stdin);
        let text = [output.stdout, output.stderr].concat();
        (output.status.code().unwrap(), String::from_utf8(text).unwrap())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if Path::new(&self.data_dir()).join("postmaster.pid").exists() {
            self.control("stop");
        }
    }
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn query_catalog_reports_settings_that_need_a_restart_or_are_rejected() {
    let server = Server::start();
    let none: [&str; 0] = [];
    assert_eq!(server.catalog(), none);

    server.configure("Shared_Buffers = '256MB'\nwork_mem = '8MB'\n");
    server.control("reload");
    assert_eq!(server.catalog(), ["setting\tshared_buffers\t128MB\t256MB"]);
    server.control("restart");
    assert_eq!(server.catalog(), none);
    server.configure("");
    assert_eq!(server.catalog(), ["setting\tshared_buffers\t256MB\tdefault"]);
    // The server still reports `pending_restart` after a change was reverted.
    server.configure("shared_buffers = '262144kB'\nwal_level = 'logical'\n");
    server.control("reload");
    server.configure("shared_buffers = '262144kB'\n");
    server.control("reload");
    assert_eq!(server.catalog(), none);

    server.configure("shared_buffers = '256MB'\nwork_mem = 'much'\n");
    let rejected = "rejected\tinvalid value for parameter \"work_mem\": \"much\"";
    assert_eq!(server.catalog(), [rejected]);
    server.control("stop");
    let args = [USER, &server.bin, PORT, &server.data_dir(), &server.config_file()];
    assert_eq!(server.sandbox.status(catalog::script("query-catalog"), &args, ""), 2);
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn query_catalog_reports_settings_overridden_by_alter_system() {
    let server = Server::start();
    server.configure("work_mem = '8MB'\nmaintenance_work_mem = '32MB'\n");
    server.control("reload");
    let sql = ["-h", &server.sandbox.path(SOCKETS), "-p", PORT, "-d", "template1", "-c"];
    for set in ["ALTER SYSTEM SET work_mem = '16MB'", "ALTER SYSTEM SET maintenance_work_mem = '32MB'"] {
        server.run("psql", &[&sql[..], &[set]].concat());
    }
    assert_eq!(server.catalog(), ["overridden\twork_mem\t16MB"]);
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn check_settings_reports_invalid_settings() {
    let server = Server::start();
    let reason = |lines: &str| {
        let text = format!("include_if_exists '{}/postgresql.conf'\nhba_file = '/none'\n{lines}", server.data_dir());
        let output =
            server.sandbox.run(catalog::script("check-settings"), &[USER, &server.bin, &server.data_dir()], &text);
        assert!(output.status.success(), "{}", super::stderr(&output));
        String::from_utf8(output.stdout).unwrap()
    };
    assert_eq!(reason("shared_buffers = '256MB'\nshared_preload_libraries = 'auto_explain'\n"), "");
    assert_eq!(reason("shared_buffers = 'much'\n"), "invalid value for parameter \"shared_buffers\": \"much\"\n");
    assert!(reason("shared_bufers = '256MB'\n").starts_with("unrecognized configuration parameter \"shared_bufers\""));
    assert_eq!(reason("ssl = on\n"), format!("ssl is on, but {USER} cannot read the ssl_cert_file \"server.crt\"\n"));
    let missing = "could not access file \"nowhere\" of shared_preload_libraries\n";
    assert_eq!(reason("shared_preload_libraries = 'auto_explain, nowhere'\n"), missing);
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn a_database_gets_its_locale_and_its_extensions() {
    let server = Server::start();
    let run = |name, args: &[&str]| server.run_script(catalog::script(name), args, "");
    assert!(run("set-database-owner", &["My-shop", USER, "de-XY"]).1.contains("has no locale de-XY"));
    for _ in 0..2 {
        assert_eq!(run("set-database-owner", &["My-shop", USER, "de-DE"]).0, 0);
        assert_eq!(run("make-extension", &["My-shop", "uuid-ossp"]).0, 0);
    }
    assert!(run("make-extension", &["My-shop", "nothing"]).1.contains("is not available"));
    assert_eq!(run("query-extensions", &["My-shop"]), (0, "de-DE\nplpgsql\nuuid-ossp\n".to_owned()));
    let order = "do $$ begin assert 'adam' < U&'\\00C4rger' and U&'\\00C4rger' < 'Zorn'; end $$";
    server.run("psql", &["-h", &server.sandbox.path(SOCKETS), "-p", PORT, "-d", "My-shop", "-c", order]);
}

/// The verifier that `PostgreSQL` 15 stores for the password `hunter2`.
const VERIFIER: &str = "SCRAM-SHA-256$4096:aGRUFMn+is0op0bhAz/ZIw==$GSMdL/JyRYjIK1M0xqcZidb7bCV0H7gl37zlWvXj8qU=\
                        :l/Ye8N2zt2CKaZgCj5Rhe8rLIO9plKPUufNYvezqoHs=";

#[test]
#[ignore = "needs root and PostgreSQL"]
fn a_locked_role_loses_its_login_and_the_superuser_only_its_password() {
    let server = Server::start();
    let run = |script, roles: &[&str]| assert_eq!(server.run_script(catalog::script(script), roles, VERIFIER).0, 0);
    let args = [USER, &server.bin, PORT, &server.data_dir(), &server.config_file()];
    let has = |line: &str| server.sandbox.stdout(catalog::script("query-catalog"), &args).contains(line);
    for role in ["my-app", USER] {
        run("set-role-password", &[role]);
        assert!(has(&format!("managed\t{role}\n")));
        run("lock-role", &[role]);
        assert!(has(&format!("role\t{role}\t-\n")) && !has(&format!("managed\t{role}\n")));
    }
    run("mark-roles", &["missing", "my-app"]);
    assert!(has("managed\tmy-app\n"));
    run("set-role-password", &["my-app"]);
    assert!(has("role\tmy-app\t4096:"));
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn roles_and_databases_are_created_without_logging_password_verifiers() {
    let server = Server::start();
    server.configure("log_statement = 'all'\nlog_min_duration_statement = 0\nlog_min_error_statement = 'debug5'\n");
    server.control("reload");
    let done = (0, String::new());
    for _ in 0..2 {
        assert_eq!(server.run_script(catalog::script("set-role-password"), &["my-app"], VERIFIER), done);
        assert_eq!(server.run_script(catalog::script("set-database-owner"), &["shop", "my-app"], ""), done);
    }
    let check = |role, verifier: &str| server.run_script(catalog::script("check-password"), &[role], verifier).1;
    assert_eq!(check("my-app", VERIFIER), "same\n");
    assert_eq!(check("my-app", &VERIFIER.replace("4096", "4097")), "differs\n");
    assert_eq!(check("nobody", VERIFIER), "differs\n");
    let args = [USER, &server.bin, PORT, &server.data_dir(), &server.config_file()];
    let catalog = server.sandbox.stdout(catalog::script("query-catalog"), &args);
    assert!(catalog.contains("role\tmy-app\t4096:aGRUFMn+is0op0bhAz/ZIw==\n"), "{catalog}");
    assert!(catalog.contains("role\tpostgres\t-\n") && catalog.contains("database\tshop\tmy-app\n"), "{catalog}");
    assert_eq!(server.run_script(catalog::script("set-database-owner"), &["shop", "postgres"], ""), done);
    assert!(server.sandbox.stdout(catalog::script("query-catalog"), &args).contains("database\tshop\tpostgres\n"));

    // Role names are quoted, and only valid verifiers become part of an SQL statement.
    assert_eq!(server.run_script(catalog::script("set-role-password"), &["x\"; drop role \"my-app"], VERIFIER), done);
    assert_eq!(check("my-app", VERIFIER), "same\n");
    for odd in ["", "hunter2", "SCRAM-SHA-256$'; drop role \"my-app\"; --", "SCRAM-SHA-256$`id`"] {
        assert_eq!(server.run_script(catalog::script("set-role-password"), &["other"], odd).0, 1, "{odd}");
    }
    let (status, error) = server.run_script(catalog::script("set-role-password"), &["none"], VERIFIER);
    assert!(status != 0 && !error.contains("GSMdL"), "{error}");
    let log = server.sandbox.read("log");
    assert!(log.contains("create database shop") && !log.contains("GSMdL"), "{log}");
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn check_contents_finds_the_expressions_that_postgresql_17_cannot_evaluate() {
    let server = Server::start();
    let sql = |text: &str| server.run("psql", &["-X", "-h", &server.sandbox.path(SOCKETS), "-p", PORT, "-c", text]);
    let check = |version| server.run_script(catalog::script("check-contents"), &[version], "");
    sql("create role app; grant all on schema public to app; set role app;
         create table t as select generate_series(1, 5000) n;
         create function base(int) returns int immutable language sql as 'select $1';
         create function late(int) returns int immutable language plpgsql as
           'begin if $1 < 5000 then return 0; end if; return base($1); end';
         create function sound(int) returns int immutable language plpgsql as
           $$begin if current_user <> 'app' then perform missing(); end if; return public.base($1); end$$;
         create index by_value on t (n, late(n), abs(n));
         create index by_predicate on t (n) where late(n) > 0;
         create index harmless on t (sound(n));
         create index harmless_part on t (late(n)) where n < 10;
         create statistics spread on (late(n)) from t");
    sql("alter database postgres set default_transaction_read_only = on");
    let (status, found) = check("17");
    assert_eq!((status, found.lines().count()), (0, 3), "{found}");
    for part in ["obstacle\tindex public.by_value", "by_predicate", "spread", "function base(integer) does not exist"] {
        assert!(found.contains(part), "{found}");
    }
    assert_eq!(check("16"), (0, String::new()));
    sql("set transaction read write; alter function late set search_path = public");
    assert_eq!(check("17"), (0, String::new()));
    sql("set transaction read write; create or replace function sound(int) returns int immutable language plpgsql as
           'begin perform pg_sleep(600); return 0; end'");
    assert_eq!(check("17"), (0, String::new()), "a slow function is no obstacle");
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn a_reader_reads_old_and_new_tables_until_it_is_removed() {
    let server = Server::start();
    let run = |name, args: &[&str]| server.run_script(catalog::script(name), args, "");
    let set = |roles: &[&str]| run("set-readers", &[&["My-shop", "bricklayer_read_My-shop"], roles].concat());
    let missing = || run("query-grants", &["My-shop", "bricklayer_read_My-shop"]).1;
    let can = |role: &str, text: &str| {
        let mut psql = Command::new("runuser");
        psql.args(["-u", USER, "--", &format!("{}/psql", server.bin), "-X", "-p", PORT, "-d", "My-shop", "-h"]);
        let text = format!("set session authorization \"{role}\"; {text}");
        let output = psql.arg(server.sandbox.path(SOCKETS)).args(["-c", &text]).current_dir("/").output().unwrap();
        assert!(output.status.success() || super::stderr(&output).contains("permission denied"), "{output:?}");
        output.status.success()
    };
    for role in ["app", "next", "Re-ports", "other"] {
        assert_eq!(server.run_script(catalog::script("set-role-password"), &[role], VERIFIER).0, 0);
    }
    assert_eq!(run("set-database-owner", &["My-shop", "app"]).0, 0);
    assert_eq!(missing(), "5\n");
    assert!(can(
        "app",
        r#"create table "it's; old" (n serial); create table own (); grant select on own to "Re-ports""#
    ));
    assert!(can("app", "grant select on own to other"));
    for _ in 0..2 {
        assert_eq!(set(&["Re-ports", "other"]), (0, String::new()));
    }
    assert!(can("app", "create schema s; create table s.new (n serial); create view v as table s.new"));
    assert_eq!(missing(), "0\n");
    assert!(can("Re-ports", r#"table "it's; old"; table s.new; table v; table s.new_n_seq"#));
    for write in
        ["insert into s.new values (1)", "truncate s.new", "select nextval('s.new_n_seq')", "create table t ()"]
    {
        assert!(!can("Re-ports", write), "{write}");
    }

    assert_eq!(run("set-database-owner", &["My-shop", "next"]).0, 0);
    assert_eq!(missing(), "3\n");
    assert!(can(USER, "create table loaded ()"));
    assert_eq!(set(&["other"]), (0, String::new()));
    assert!(can("next", "create table newest ()") && can("other", "table loaded; table newest"));
    assert!(can("Re-ports", "table own") && !can("Re-ports", "table s.new"));
    let args = [USER, &server.bin, PORT, &server.data_dir(), &server.config_file()];
    let catalog = server.sandbox.stdout(catalog::script("query-catalog"), &args);
    let readers: Vec<_> = catalog.lines().filter(|line| line.contains("reader")).collect();
    assert_eq!(readers, ["reader\tbricklayer_read_My-shop\tother"]);
    assert_eq!(set(&[]), (0, String::new()));
    assert!(can("other", "table own") && !can("other", "table v"));
}
