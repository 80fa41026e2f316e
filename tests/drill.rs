//! Tests `drill` on simulated clusters. `tests/lab/soak/drill.rs` does the same with real daemons.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use bricklayer::transport::simulated::{FenceMode, Simulated, World};
use serde_json::Value;
use tempfile::TempDir;

use crate::binary::{command, run, stdout_on_one_line};
use crate::docs::page;

struct Drilled {
    folder: TempDir,
    spec: PathBuf,
}

impl Drilled {
    fn deploy(text: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let cluster = Self { spec: folder.path().join("spec.yaml"), folder };
        fs::write(&cluster.spec, text).unwrap();
        cluster.run("apply --yes", 0);
        cluster.run("simulate pass 30s", 0);
        cluster
    }

    /// Returns standard output and standard error, each on one line.
    #[track_caller]
    fn run(&self, args: &str, code: i32) -> (String, String) {
        let output = run(&self.spec, self.folder.path(), &args.split(' ').collect::<Vec<_>>());
        let messages = String::from_utf8_lossy(&output.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
        (stdout_on_one_line(&output, code), messages)
    }

    #[track_caller]
    fn prints(&self, args: &str, code: i32, expected: &str) {
        let (out, err) = self.run(args, code);
        assert!(out.contains(expected) || err.contains(expected), "{out}\n{err}");
    }

    #[track_caller]
    fn drill(&self, args: &str, code: i32) -> Value {
        serde_json::from_str(&self.run(&format!("drill --yes -o json {args}"), code).0).unwrap()
    }

    fn world<T>(&self, change: impl FnOnce(&mut World) -> T) -> T {
        Simulated::in_file(self.folder.path().join("quickstart/world.json")).change(change).unwrap()
    }

    /// Sends a signal to a drill once it has caused its first failure, and returns its exit code.
    fn signal_drill(&self, signal: &str) -> Option<i32> {
        let mut drill = command(&self.spec, self.folder.path(), &["drill", "db", "--yes"]);
        let mut drill = drill.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(drill.stderr.take().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap().contains("restore full redundancy")));
        // The drill waits while the simulated cluster is locked.
        self.world(|_| Command::new("sh").args(["-c", &format!("kill -s {signal} {}", drill.id())]).status().unwrap());
        lines.for_each(drop);
        drill.wait().unwrap().code()
    }

    #[track_caller]
    fn assert_restored(&self) {
        self.prints("status -v", 0, "started -");
        self.run("plan", 0);
        self.world(|world| {
            assert!(world.drill.is_none() && world.cuts.is_empty());
            assert_eq!(world.nodes.values().flat_map(|node| node.files.keys()).find(|it| it.contains("drill")), None);
        });
    }
}

fn quickstart() -> String {
    page("tests/specs/quickstart.yaml")
}

fn with_failback() -> String {
    let domain = "failoverDomains: {home: {ordered: true, failback: true, nodes: {node01: 1, node02: 2}}}\n";
    quickstart().replace("  db:\n", "  db:\n    failoverDomain: home\n") + domain
}

/// Asserts that all scenarios have passed with a pause, and have the phases of their failure.
#[track_caller]
pub fn assert_complete(report: &Value) {
    let failover = "detection fencing mount recovery first-write";
    let expected = [
        "stop mount recovery first-write",
        "detection stop recovery first-write",
        "detection",
        "detection fencing first-write",
        failover,
        failover,
    ];
    for (index, expected) in expected.into_iter().enumerate() {
        let result = &report["scenarios"][index];
        let phases = result["phases"].as_array().unwrap_or_else(|| panic!("{report:#}"));
        let names: Vec<&str> = phases.iter().filter_map(|time| time["phase"].as_str()).collect();
        assert_eq!(names.join(" "), expected, "{result:#}");
        assert_eq!(result["pauseMs"].as_u64(), phases.iter().map(|time| time["ms"].as_u64()).sum());
        assert!(result["lostWrites"] == 0 && result["acknowledgedWrites"].as_u64() > Some(0), "{result:#}");
        assert!(result["redundancyMs"].is_u64() && result["advice"].is_string(), "{result:#}");
    }
}

#[test]
fn a_drill_measures_all_scenarios_and_the_cluster_keeps_the_result() {
    let cluster = Drilled::deploy(&quickstart());
    let first = cluster.drill("db", 0);
    assert_complete(&first);
    assert_eq!(cluster.world(|world| world.fenced.values().sum::<u64>()), 3);
    cluster.assert_restored();
    cluster.prints("status -v", 0, "passed: 6 scenarios");
    cluster.prints("drill db --yes --only move", 0, "in the last drill");
    let third = cluster.drill("db --only cut-storage", 0);
    assert_eq!(third["scenarios"][0]["previous"]["pauseMs"], first["scenarios"][2]["pauseMs"]);
}

#[test]
fn a_drill_reports_lost_writes_and_stops_there() {
    let cluster = Drilled::deploy(&quickstart().replace("/pgsql}", "/pgsql, settings: {synchronous_commit: off}}"));
    let report = cluster.drill("db", 1);
    let lost: Vec<&Value> = report["scenarios"].as_array().unwrap().iter().map(|it| &it["lostWrites"]).collect();
    assert_eq!(lost, [0, 4], "a move saves all rows, and a crash loses those of the last 200 ms");
    cluster.assert_restored();
    cluster.prints("status -v", 0, "failed: 2 scenarios");
    cluster.prints("status -o prometheus", 0, r#"bricklayer_drill_lost_writes{cluster="quickstart",service="db"} 4"#);
}

#[test]
fn a_service_without_a_database_is_drilled_with_a_file() {
    let cluster = Drilled::deploy(&page("specs/web-server.yaml").replace("{ssh: {user: root}}", "simulated"));
    assert_complete(&cluster.drill("web", 0));
    cluster.run("plan", 0);
}

#[test]
fn nothing_is_changed_without_consent_or_if_the_cluster_is_not_ready() {
    let cluster = Drilled::deploy(&quickstart().replace("  db:\n", "  db:\n    recovery: disable\n"));
    let journal = || fs::read(cluster.folder.path().join("quickstart/journal")).unwrap();
    let before = journal();
    cluster.prints("drill db", 1, "add `--yes`");
    cluster.prints("drill db --yes --only kill-process", 3, "the service would stay down");
    fs::write(&cluster.spec, with_failback()).unwrap();
    cluster.prints("drill db --yes", 3, "the cluster differs from its spec");
    cluster.world(|world| world.fence_modes.insert("hypervisor".to_owned(), FenceMode::Fails));
    cluster.prints("drill db --yes", 3, "node02 cannot fence node01");
    assert_eq!(journal(), before);
}

#[test]
fn a_node_that_stays_off_ends_the_drill_and_its_writes_count_as_unknown() {
    let cluster = Drilled::deploy(&quickstart());
    cluster.world(|world| world.fence_modes.insert("hypervisor".to_owned(), FenceMode::OnlyOff));
    let report = cluster.drill("db --only kill-corosync,power-off-active --timeout 1m", 1);
    assert_eq!(report["scenarios"].as_array().unwrap().len(), 1);
    assert!(report["restored"] == false && report["scenarios"][0]["lostWrites"].is_null(), "{report:#}");
    cluster.run("simulate boot node01", 0);
    cluster.run("drill --clean db --yes", 0);
    cluster.assert_restored();
    cluster.prints("status -v", 0, "failed: 1 scenario");
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn the_node_that_a_drill_has_drained_returns_after_an_interruption_and_after_a_kill() {
    let cluster = Drilled::deploy(&with_failback());
    for signal in ["INT", "HUP"] {
        assert_eq!(cluster.signal_drill(signal), Some(2));
        cluster.assert_restored();
    }
    cluster.prints("status -v", 0, "interrupted:");
    assert_eq!(cluster.signal_drill("KILL"), None);
    cluster.prints("drill db --yes", 3, "bricklayer drill --clean db");
    cluster.prints("drill --clean db", 1, "resumes node01");
    cluster.run("drill --clean db --yes", 0);
    cluster.assert_restored();
}

#[test]
fn status_shows_a_killed_drill_until_its_data_is_removed() {
    let cluster = Drilled::deploy(&quickstart());
    cluster.signal_drill("KILL");
    cluster.run("service disable db", 0);
    // The command runs on another machine, which does not know the repair.
    let _ = fs::remove_file(cluster.folder.path().join("quickstart/procedure-drill.json"));
    cluster.prints("drill --clean db", 1, "If the drill is still running");
    cluster.prints("drill --clean db --yes --timeout 10s", 1, "db is not running");
    cluster.run("service enable db", 0);
    cluster.prints("status", 0, "bricklayer drill --clean db");
    cluster.run("drill --clean db --yes", 0);
    assert!(!cluster.run("status -v", 0).0.contains("drill"));
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_killed_drill_can_be_ended_after_its_service_was_removed() {
    let cluster = Drilled::deploy(&quickstart());
    cluster.signal_drill("KILL");
    // The mount stays, and two replicas without a service cannot run in lockstep.
    let spec = quickstart().replace("    replica: 2\n", "    replica: 2\n    lockstep: false\n");
    fs::write(&cluster.spec, spec.replace("  db:\n", "  db:\n    state: absent\n")).unwrap();
    cluster.run("apply --yes --allow disruptive,destructive", 0);
    cluster.prints("drill --clean db --yes", 0, "the test data stays");
    assert!(!cluster.run("status -v", 0).0.contains("drill"));
}

#[test]
fn removing_a_cluster_deletes_the_client_of_a_killed_drill() {
    let cluster = Drilled::deploy(&quickstart());
    cluster.signal_drill("KILL");
    let has_client =
        || cluster.world(|world| world.nodes.values().any(|it| it.files.keys().any(|it| it.contains("drill"))));
    assert!(has_client());
    fs::write(&cluster.spec, quickstart() + "state: absent\n").unwrap();
    cluster.run("apply --yes --allow disruptive,destructive", 0);
    assert!(!has_client());
}

#[test]
fn the_hint_after_a_killed_drill_names_the_service_of_that_drill() {
    let web = "\nservices:\n  web: {resources: [{ip: {address: 192.168.7.98/24}}]}\n";
    let cluster = Drilled::deploy(&quickstart().replace("\nservices:\n", web));
    cluster.signal_drill("KILL");
    cluster.prints("drill web --yes", 3, "bricklayer drill --clean db");
    cluster.prints("drill --clean web --yes", 3, "bricklayer drill --clean db");
}

mod soak {
    use super::{Drilled, quickstart};

    #[test]
    #[ignore = "a slow variation; `tests/soak/simulation` runs it"]
    fn a_drill_and_its_clients_outlast_a_resync_that_exceeds_the_default_timeout() {
        let cluster = Drilled::deploy(&quickstart());
        // The resync after the reboot finds these files, and copies them in 90 minutes.
        cluster.world(|world| {
            world.nodes.values_mut().next().unwrap().directory_mut("/bricks/data/brick").unwrap().files += 270_000;
        });
        cluster.prints("drill db --yes --only power-off-active", 0, "% of this phase, about 1h");
        cluster.assert_restored();
    }
}
