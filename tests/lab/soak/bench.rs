//! Tests `bench` and the derived settings of a new database. No test depends on a speed.

use serde_json::Value;

use crate::lab::harness::Lab;
use crate::lab::timing::failover::{NODES, SERVICE, VIP, deploy_on};
use crate::lab::timing::lockstep::with_image::WITH_IMAGE;

/// Runs the shortest possible benchmark, and returns its result and the names of its workloads.
#[track_caller]
fn bench(lab: &Lab, spec: &str, options: &[&str]) -> (Value, String) {
    let args = ["bench", SERVICE, spec, "--yes", "--size=15MB", "--runs=1", "--time=1s", "-o", "json"];
    let result: Value = serde_json::from_str(&lab.bricklayer(&[&args, options].concat()).exits(0).stdout).unwrap();
    let results = result["results"].as_array().unwrap();
    assert!(results.iter().all(|result| result["ratio"].as_f64() > Some(0.0)), "{result:#}");
    let workloads = results.iter().filter_map(|result| result["workload"].as_str()).collect::<Vec<_>>().join(" ");
    assert_nothing_is_left(lab);
    (result, workloads)
}

#[track_caller]
fn assert_nothing_is_left(lab: &Lab) {
    assert_eq!(lab.sh("node01", "ls -A /glvol00 /gldata00 | grep bench; pgrep -af '[-g]bench'; true"), "");
    lab.assert_no_lease();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_benchmark_of_a_database_leaves_nothing_behind_even_if_it_is_interrupted() {
    let archive = "settings: {archive_mode: on, archive_command: 'true'}\n          access:";
    let (lab, spec) = deploy_on(Lab::up(&NODES), &[("access:", archive), WITH_IMAGE]);
    assert_eq!(lab.psql(VIP, "show shared_preload_libraries").trim(), "pg_prewarm");
    assert!(!lab.bricklayer(&["status", "-v", &spec]).stdout.contains("not tuned"));
    let databases = lab.databases(VIP);
    lab.bricklayer(&["bench", SERVICE, &spec]).exits(1).prints("cannot ask for confirmation");
    lab.bricklayer(&["bench", SERVICE, &spec, "--yes", "--size=100GB"]).exits(1).prints("space on the volume");
    lab.bricklayer(&["bench", SERVICE, &spec, "--yes", "--clients=90"]).exits(1).prints("free connections");
    lab.bricklayer(&["bench", SERVICE, &spec, "--size=15MB", "--dry-run"]).exits(2).prints("would measure");
    assert_nothing_is_left(&lab);
    lab.bricklayer(&["bench", SERVICE, &spec, "--yes", "--size=15MB", "--timeout=5s"]).exits(2);
    assert_nothing_is_left(&lab);

    let started = || lab.psql(VIP, "select pg_postmaster_start_time()");
    let first_start = started();
    let running = lab.start(&["bench", SERVICE, &spec, "--yes", "--size=15MB", "--time=30s", "--clients=1"]);
    lab.wait_until_within(std::time::Duration::from_secs(240), "node01", "pgrep -x pgbench");
    let local =
        |setting| lab.sh("node01", &format!("cd /; runuser -u postgres -- psql -Atp 25432 -c 'show {setting}'"));
    assert_eq!(local("shared_buffers").trim(), lab.psql(VIP, "show shared_buffers").trim());
    assert_eq!(local("archive_mode").trim(), "off", "the temporary server would write into the backups");
    running.signal("INT");
    running.end().exits(2);
    assert_nothing_is_left(&lab);
    assert_eq!((lab.databases(VIP), started()), (databases.clone(), first_start.clone()));

    let (result, workloads) = bench(&lab, &spec, &["--allow=disruptive"]);
    assert_eq!(workloads, "load read-only read-write read-after-writes read-after-restart");
    assert!(!result["notes"].to_string().contains("socket"), "{result:#}");
    assert_ne!(started(), first_start);
    assert_eq!(lab.databases(VIP), databases);
    assert_eq!(lab.psql(VIP, "select rolname from pg_roles where rolname ~ 'bench'").trim(), "");

    // The same service without the lines of its database.
    let text = std::fs::read_to_string(&spec).unwrap();
    std::fs::write(&spec, text.split("      - postgresql:").next().unwrap()).unwrap();
    let (result, workloads) = bench(&lab, &spec, &[]);
    assert_eq!(workloads, "small-files list-directory write-large-file read-large-file");
    assert!(!result["advice"].to_string().contains("turns off caches"), "{result:#}");

    let running = lab.start(&["bench", SERVICE, &spec, "--yes", "--size=15MB"]);
    lab.wait_until("node01", "test -d /glvol00/bricklayer-bench");
    lab.sh("node01", "fallocate -l $(($(df -m --output=avail /glvol00 | tail -n 1) - 150))M /glvol00/ballast");
    running.end().exits(1).prints("less than a tenth");
    assert_nothing_is_left(&lab);

    lab.sh("node02", "mkdir /glvol00/bricklayer-bench");
    lab.bricklayer(&["bench", "--clean", "--dry-run", "-ojson", SERVICE, &spec]).exits(2).prints("dryRun");
    assert!(lab.sh("node02", "ls /glvol00").contains("bricklayer-bench"));
    lab.bricklayer(&["bench", "--clean", SERVICE, &spec]).exits(0);
    assert_eq!(lab.sh("node02", "ls /glvol00").trim(), "brick");
}
