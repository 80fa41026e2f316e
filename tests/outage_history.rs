//! Tests `status --history` on the embedded simulated cluster after a node was lost and came back.
//! `tests/lab/timing/active_cut.rs` tests it against the logs of real daemons.

use crate::binary::run_quickstart;
use serde_json::Value;

#[test]
fn history_covers_a_power_cut_from_the_failure_to_the_recovery() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    let history = |code: i32| -> Value {
        serde_json::from_str(&bricklayer(code, &["status", "--history", "-o", "json"])).expect("the history is JSON")
    };
    bricklayer(0, &["apply", "--yes"]);
    assert!(bricklayer(0, &["status", "--history"]).contains("no outages"));

    // Writes during the outage are missing on node01's brick.
    bricklayer(0, &["simulate", "cut", "node01"]);
    bricklayer(0, &["simulate", "pass", "20s"]);
    let away = history(2);
    assert_eq!((&away["unheard"][0], &away["absences"][0]["node"]), (&"node01".into(), &"node01".into()));
    bricklayer(0, &["simulate", "pass", "60s"]);
    bricklayer(0, &["apply", "--yes"]);

    let absence = &history(0)["absences"][0];
    let time = |name: &str| -> jiff::Timestamp {
        absence[name].as_str().unwrap_or_else(|| panic!("no {name} in {absence:#}")).parse().expect("a time")
    };
    assert!(
        time("failedAt") < time("lostAt") && time("lostAt") < time("onAt") && time("onAt") < time("memberAt"),
        "{absence:#}"
    );
    assert_eq!(absence["fencing"][0]["outcome"], "OK (complete)");
    let service = &absence["services"][0];
    assert_eq!(
        (&service["service"], &service["from"], &service["to"]),
        (&"db".into(), &"node01".into(), &"node02".into())
    );
    let down_ms = service["downMs"].as_u64().expect("the service is up again");
    assert!((3_000..30_000).contains(&down_ms), "{down_ms} ms");
    let output = bricklayer(0, &["status", "--history"]);
    assert!(output.contains("node01 was offline for") && output.contains("fenced by node02 (reboot)"), "{output}");
    assert!(output.contains("db started on node02 after"), "{output}");
}

#[test]
#[ignore = "a sweep; `tests/gate` runs it"]
fn history_covers_outages_that_no_node_was_left_to_report() {
    for seconds_between in [0, 20] {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let bricklayer = |args: &[&str]| run_quickstart(folder.path(), 0, args);
        bricklayer(&["apply", "--yes"]);
        bricklayer(&["simulate", "cut", "node01"]);
        if seconds_between > 0 {
            bricklayer(&["simulate", "pass", &format!("{seconds_between}s")]);
        }
        bricklayer(&["simulate", "cut", "node02"]);
        bricklayer(&["simulate", "pass", "10m"]);
        bricklayer(&["simulate", "boot", "node01"]);
        bricklayer(&["simulate", "boot", "node02"]);
        bricklayer(&["simulate", "pass", "2m"]);
        let output = bricklayer(&["status", "--history"]);
        // After a failover, node02 has the only current replica.
        let started =
            format!("db started on node0{} after 10 min of downtime", if seconds_between > 0 { 2 } else { 1 });
        for expected in ["db was down for 10 min in total", &started] {
            assert!(output.contains(expected), "{seconds_between} s: {output}");
        }
    }
}
