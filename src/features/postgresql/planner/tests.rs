//! Tests the plans for databases with made-up answers.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::*;
use crate::features::postgresql::state::identifier;
use crate::model::{Answer, Cause, Command, Condition, Difference, Facts, Hazard, Intent, Output, Risk, Step, Work};
use crate::tools::recorded_output;

const FILE: &str = "\
apiVersion: bricklayer/v1
cluster: cluster01
transport: simulated
nodes: {node01: {id: 1}, node02: {id: 2}}
volumes: {vol: {replica: 2, bricks: [node01:/glvol00/brick, node02:/glvol00/brick]}}
mounts: {gldata00: {volume: vol, path: /gldata00}}
fencing: {none: a test}
services:
  service01:
    resources:
      - mount: gldata00
      - postgresql: {dataDir: /gldata00/pgsql, access: [host all all 192.168.7.0/24 scram-sha-256],
          roles: {same: {password: {env: A}}, changed: {password: {env: B}}, new: {password: {env: C}}},
          databases: {shop: {owner: same}, moved: {owner: changed}, first: {owner: new}}}
      - systemd: app
";
const ABSENT: &str = "absent\t-\t-\tno";
const THERE: &str = "present\t15\t7711868116490944626\tno";

/// Two fake nodes that answer the database planner's queries.
struct FakeServers {
    /// What the bricks have at the path of the data directory, by node. None if that cannot be read.
    bricks: BTreeMap<&'static str, Option<&'static str>>,
    /// The version of the package of the server, by node.
    server: BTreeMap<&'static str, &'static str>,
    /// The active systemd units.
    running: Vec<&'static str>,
    /// The failed systemd units.
    failed: Vec<&'static str>,
    /// The contents of the files on the fake nodes, by path.
    files: BTreeMap<String, String>,
    /// The fake output of `query-server`: whether `PostgreSQL` runs and has read its configuration files.
    server_state: &'static str,
    /// The fake output of `query-catalog`: `PostgreSQL`'s settings, roles and databases.
    catalog: &'static str,
    has_volume: bool,
    /// The `PostgreSQL` system identifier saved in the fake CIB. `None` means that Pacemaker is off.
    saved: Option<&'static str>,
}

impl FakeServers {
    /// Fake nodes with `PostgreSQL` installed and a volume, but no database.
    fn new() -> Self {
        Self {
            bricks: [("node01", Some(ABSENT)), ("node02", Some(ABSENT))].into(),
            server: [("node01", "15.18-0+deb12u1"), ("node02", "15.18-0+deb12u1")].into(),
            running: Vec::new(),
            failed: Vec::new(),
            files: BTreeMap::new(),
            server_state: "server\toff\nreload\t-\n",
            catalog: "",
            has_volume: true,
            saved: None,
        }
    }

    fn with(mut self, node: &'static str, brick: Option<&'static str>) -> Self {
        self.bricks.insert(node, brick);
        self
    }

    fn answer(&self, node: &str, command: &Command) -> Output {
        let say = |status: i32, stdout: String, stderr: &str| Output { status, stdout, stderr: stderr.to_owned() };
        let args: Vec<&str> = command.args.iter().map(String::as_str).collect();
        match (command.program.name(), &args[..]) {
            ("query-node", packages) => {
                let line = |package: &&str| {
                    let version = if *package == "postgresql-15" { self.server.get(node).copied() } else { None };
                    format!("package\t{package}\t{}\n", version.unwrap_or("-"))
                };
                let head =
                    "os\tdebian 12\nfamily\tdebian\nhostname\tx\nclock\t1\nuptime\t1\nmemory\t1\nhold\tno\n".to_owned();
                say(0, packages.iter().map(line).fold(head, |text, line| text + &line), "")
            }
            ("query-database", paths) => match self.bricks[node] {
                Some(says) => {
                    say(0, paths.iter().fold(String::new(), |text, path| text + path + "\t" + says + "\n"), "")
                }
                None => say(1, String::new(), "find: Input/output error"),
            },
            ("query-server", _) if node == "node01" => say(0, format!("user\t104:113\n{}", self.server_state), ""),
            ("query-server", _) => say(0, "user\t104:113\nserver\toff\nreload\t-\n".to_owned(), ""),
            ("query-catalog", _) => say(0, self.catalog.to_owned(), ""),
            ("check-password", [.., "same"]) => say(0, "same\n".to_owned(), ""),
            ("check-password", _) => say(0, "differs\n".to_owned(), ""),
            ("query-cib-folder", _) => say(0, "empty\n".to_owned(), ""),
            ("cat", [path]) => match self.files.get(*path) {
                Some(text) => say(0, text.clone(), ""),
                None => say(1, String::new(), "cat: x: No such file or directory"),
            },
            ("systemctl", _) => {
                let unit = |(id, state): (&&str, &str)| {
                    format!(
                        "Id={id}\nLoadState=loaded\nActiveState={state}\nUnitFileState=enabled\n\
                         NeedDaemonReload=no\nActiveEnterTimestampMonotonic=1\n\n"
                    )
                };
                let running = self.running.iter().map(|id| (id, "active"));
                say(0, self.failed.iter().map(|id| (id, "failed")).chain(running).map(unit).collect(), "")
            }
            ("gluster", args) if self.has_volume && args.contains(&"info") => {
                recorded_output::read("22-started/volume-info.txt")
            }
            ("gluster", args) if self.has_volume && args.contains(&"list") => {
                recorded_output::read("22-started/pool-list.txt")
            }
            ("cibadmin", _) if self.saved.is_some() => {
                let saved = self.saved.unwrap_or_default();
                let text = format!(
                    "<cib epoch=\"1\" admin_epoch=\"0\" have-quorum=\"1\"><configuration><resources>\
                     <group id=\"service01\"><meta_attributes id=\"m\"><nvpair id=\"n\" name=\"bricklayer-database\" \
                     value=\"{saved}\"/></meta_attributes></group></resources></configuration></cib>"
                );
                say(0, text, "")
            }
            ("crm_mon", _) if self.saved.is_some() => recorded_output::read("76-service-started/crm_mon.txt"),
            ("cibadmin" | "crm_mon", _) => recorded_output::read("71-configured-off/cibadmin-Q.txt"),
            (_, _) => say(1, String::new(), "nobody knows"),
        }
    }

    /// Runs the database planner against the fake nodes until all its queries are answered.
    fn assess(&self) -> Assessed {
        let spec = crate::spec::from_bytes("c.yaml", FILE.into()).spec.unwrap();
        let (mut facts, intent) = (Facts::default(), Intent::default());
        loop {
            let cx = PlanContext::new(&spec, &facts, &intent);
            let mut found = Assessment::default();
            assess(&cx, &mut found);
            let identifier = identifier(&cx, &ServiceName::new("service01").unwrap());
            let queries = cx.into_queries();
            if queries.is_empty() {
                return Assessed { found, identifier };
            }
            for (node, commands) in queries {
                for command in commands {
                    let outcome = Ok(self.answer(node.as_str(), &command));
                    facts.record(&node, command, Answer::new(outcome, Timestamp::UNIX_EPOCH));
                }
            }
        }
    }
}

/// The condition that the database exists.
fn database_made() -> Condition {
    conditions::database_made(&ServiceName::new("service01").unwrap())
}

struct Assessed {
    found: Assessment,
    identifier: Option<String>,
}

impl Assessed {
    fn exists(&self) -> bool {
        self.found.met.contains(&database_made())
    }

    fn step(&self, id: &str) -> Option<&Step> {
        self.found.steps.iter().find(|step| step.id.0 == id)
    }

    /// Why the planner has blocked changes to the test database, if it has.
    fn blocked(&self) -> Option<String> {
        match &self.step("database/service01/look")?.work {
            Work::Blocked(blocked) => Some(blocked.because.clone()),
            Work::Run(_) | Work::Wait(_) => None,
        }
    }

    fn command(&self, id: &str) -> String {
        match &self.step(id).unwrap().work {
            Work::Run(run) => run.command.to_string(),
            other => panic!("{other:?}"),
        }
    }

    fn makes_database(&self) -> bool {
        self.step("database/service01/make").is_some_and(|step| matches!(step.work, Work::Run(_)))
    }
}

#[test]
fn a_database_is_made_by_a_node_with_a_brick_once_all_bricks_are_served() {
    let state = FakeServers::new().assess();
    assert_eq!((state.exists(), state.blocked()), (false, None));
    let step = state.step("database/service01/make").unwrap();
    let Work::Run(run) = &step.work else { panic!("{step:?}") };
    assert_eq!(run.command.to_string(), "make-database vol pgsql /usr/lib/postgresql/15/bin postgres");
    assert_eq!(run.place.first().unwrap().as_str(), "node01");
    assert_eq!(step.hazards, [Hazard::Once("vol".to_owned().try_into().unwrap())]);
    let requires: Vec<String> = step.requires.iter().map(ToString::to_string).collect();
    for need in [
        "package postgresql-15 on node01 is installed",
        "brick /glvol00/brick on node01 is served",
        "brick /glvol00/brick on node02 is served",
    ] {
        assert!(requires.contains(&need.to_owned()), "{need} is none of {requires:?}");
    }
    assert!(!step.provisional);
    let before = FakeServers { has_volume: false, ..FakeServers::new() }.assess();
    assert!(before.step("database/service01/make").unwrap().provisional);
}

#[test]
fn a_database_exists_if_any_brick_has_it() {
    for node in ["node01", "node02"] {
        let state = FakeServers::new().with(node, Some(THERE)).assess();
        assert!(state.exists() && !state.makes_database(), "{node}");
        assert_eq!(state.identifier.as_deref(), Some("7711868116490944626"));
    }
    let one_unknown = FakeServers::new().with("node01", None).with("node02", Some(THERE)).assess();
    assert!(one_unknown.exists());
}

#[test]
fn no_database_is_made_while_a_brick_is_unknown_or_has_other_data() {
    let unknown = FakeServers::new().with("node02", None).assess();
    assert!(!unknown.exists() && !unknown.makes_database());
    assert!(unknown.found.unknown.contains_key(&database_made()));
    let other = FakeServers::new().with("node02", Some("foreign\t-\t-\tno")).assess();
    assert!(!other.makes_database());
    assert!(other.blocked().unwrap().contains("files that are not a database"));
    let busy = FakeServers::new().with("node01", Some("absent\t-\t-\tbusy")).assess();
    assert!(!busy.makes_database());
    assert!(matches!(busy.step("database/service01/make").unwrap().work, Work::Wait(_)));
    let left = FakeServers::new().with("node01", Some("absent\t-\t-\tyes")).assess();
    assert!(left.makes_database());
}

#[test]
fn a_lost_database_is_never_replaced_by_an_empty_one() {
    let lost = FakeServers { saved: Some("7711868116490944626"), ..FakeServers::new() }.assess();
    assert!(!lost.makes_database() && !lost.exists());
    assert!(lost.blocked().unwrap().starts_with("the database of service service01 is lost"));
    // The saved identifier is not replaced by that of another database.
    let other = FakeServers { saved: Some("42"), ..FakeServers::new() }.with("node01", Some(THERE)).assess();
    assert!(!other.exists());
    assert_eq!(
        other.blocked().unwrap(),
        "/gldata00/pgsql has database 7711868116490944626, but service service01 had database 42"
    );
    assert_eq!(other.identifier.as_deref(), Some("42"));
    let same =
        FakeServers { saved: Some("7711868116490944626"), ..FakeServers::new() }.with("node01", Some(THERE)).assess();
    assert!(same.exists());
}

#[test]
fn different_databases_or_versions_block_the_service() {
    let two = FakeServers::new().with("node01", Some(THERE)).with("node02", Some("present\t15\t7\tno")).assess();
    assert!(two.blocked().unwrap().contains("different databases") && !two.exists());
    let old = FakeServers::new().with("node01", Some("present\t13\t7\tno")).assess();
    assert!(old.blocked().unwrap().contains("PostgreSQL 13, but its nodes have 15"));
    let mut unlike = FakeServers::new().with("node01", Some(THERE));
    unlike.server.insert("node02", "15.6-0+deb12u1");
    let unlike = unlike.assess();
    assert!(!unlike.exists());
    assert_eq!(unlike.blocked().unwrap(), "postgresql-15 differs: 15.18-0+deb12u1 on node01; 15.6-0+deb12u1 on node02");
}

#[test]
fn a_running_server_is_reloaded_after_its_files_have_changed() {
    let fresh = FakeServers::new().assess();
    let texts: BTreeMap<String, String> = fresh
        .found
        .steps
        .iter()
        .filter_map(|step| match &step.work {
            Work::Run(run) if run.command.program.name() == "write-config" => match &run.command.stdin {
                crate::model::Stdin::Text(text) => Some((run.command.args[0].clone(), text.clone())),
                _ => None,
            },
            _ => None,
        })
        .collect();
    let paths: Vec<&str> = texts.keys().map(String::as_str).collect();
    let folder = "/etc/bricklayer/postgresql/service01";
    assert_eq!(paths, [format!("{folder}/pg_hba.conf"), format!("{folder}/postgresql.conf")]);
    assert!(fresh.step("database/service01/node01/reload").is_none());

    let ours = "server\tours\nreload\tneeded\n";
    let stale = FakeServers { files: texts.clone(), server_state: ours, ..FakeServers::new() }
        .with("node01", Some(THERE))
        .assess();
    let reload = "runuser -u postgres -- /usr/lib/postgresql/15/bin/pg_ctl reload -D /gldata00/pgsql";
    assert_eq!(stale.command("database/service01/node01/reload"), reload);
    let ours = "server\tours\nreload\tno\n";
    let read =
        FakeServers { files: texts, server_state: ours, ..FakeServers::new() }.with("node01", Some(THERE)).assess();
    assert!(read.step("database/service01/node01/reload").is_none());
    assert!(read.step("database/service01/node01/restart").is_none());
}

/// Plans against a fake running server that answers the catalog query with `catalog`.
fn reporting(catalog: &'static str) -> Assessed {
    let server_state = "server\tours\nreload\tno\n";
    FakeServers { server_state, catalog, ..FakeServers::new() }
        .with("node01", Some(THERE))
        .with("node02", Some(THERE))
        .assess()
}

#[test]
fn a_restart_shows_each_setting_that_needs_it_with_both_values() {
    let waits = reporting("setting\tport\t5432\t-\nsetting\tshared_buffers\t128MB\t1GB\n");
    let restart = waits.step("database/service01/node01/restart").unwrap();
    assert_eq!(restart.why, [Difference::changed("shared_buffers", "128MB", "1GB")]);
    let Work::Run(run) = &restart.work else { panic!("{restart:?}") };
    assert_eq!(run.risk, Risk::Disruptive);
    assert!(run.command.to_string().starts_with("crm_resource --restart --resource service01-postgresql "));
    assert_eq!(run.impact, ["the database of service service01 is down for some seconds, together with service01-app"]);
}

#[test]
fn only_roles_and_databases_of_the_spec_are_changed() {
    let catalog = "managed\tsame\nmanaged\tchanged\nrole\tsame\t4096:c2FsdA==\nrole\tchanged\t-\nrole\tforeign\t-\ndatabase\tshop\tsame\n\
                   database\tmoved\tforeign\ndatabase\tforeign\tforeign\n";
    let found = reporting(catalog).found;
    let summary = |step: &Step| (step.summary.to_string(), step.why.clone());
    let of_sql = |step: &&Step| step.subject.name.starts_with("service01.");
    let all: Vec<_> = found.steps.iter().filter(of_sql).map(summary).collect();
    let expected = [
        (
            "change the password of role changed",
            Difference::changed("password", "outdated", "from environment variable B"),
        ),
        ("create role new", Difference::new("password", "from environment variable C")),
        ("create database first", Difference::new("owner", "new")),
        ("change the owner of database moved", Difference::changed("owner", "foreign", "changed")),
    ];
    assert_eq!(all, expected.map(|(what, why)| (format!("{what} of service service01"), vec![why])));
}

#[test]
fn a_server_with_rejected_settings_is_neither_reloaded_nor_restarted() {
    let rejects = reporting("setting\tshared_buffers\t128MB\tabc\nrejected\tinvalid value for `shared_buffers`\n");
    let Work::Blocked(blocked) = &rejects.step("database/service01/node01/reload").unwrap().work else { panic!() };
    assert_eq!(blocked.because, "PostgreSQL rejects its settings: invalid value for `shared_buffers`");
    assert!(rejects.step("database/service01/node01/restart").is_none());
}

#[test]
fn only_pacemaker_starts_a_server() {
    let enabled = FakeServers { running: vec!["postgresql.service"], ..FakeServers::new() }.assess();
    let Work::Run(run) = &enabled.step("unit/postgresql.service/node01/disable").unwrap().work else { panic!() };
    assert_eq!(run.command.to_string(), "systemctl disable --now postgresql.service");
    // A failed server must not hide a running one.
    let running = vec!["postgresql.service", "postgresql@15-main.service"];
    let foreign = FakeServers { running, failed: vec!["postgresql@13-main.service"], ..FakeServers::new() }.assess();
    let Work::Blocked(blocked) = &foreign.step("unit/postgresql.service/node01/disable").unwrap().work else {
        panic!()
    };
    assert_eq!(blocked.cause, Cause::Refused);
    assert!(blocked.because.starts_with("postgresql@15-main.service on node01 is active"));
    let nothing = FakeServers::new().assess();
    assert!(nothing.found.met.contains(&default_server::unit_disabled(&NodeName::new("node01").unwrap())));
}
