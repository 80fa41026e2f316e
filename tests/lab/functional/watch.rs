//! Tests `watch` with real daemons: it repairs drift, applies changes of the spec, and otherwise only reads.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::lab::harness::{Lab, PAIR, Running, report};

const NODES: [&str; 2] = ["node01", "node02"];

/// Deploys [`PAIR`] and returns its lab and spec.
pub fn deploy() -> (Lab, String) {
    let lab = Lab::up(&NODES);
    let spec = lab.spec(&NODES, PAIR);
    lab.apply(&spec).exits(0);
    (lab, spec)
}

pub fn watch(lab: &Lab, spec: &str) -> Running {
    lab.start(&["watch", "--interval", "3s", spec])
}

/// A node, a command that causes drift there, and a command that succeeds once it is repaired. glusterd refuses a
/// command while `watch` runs one, so these commands are repeated.
pub const DRIFTS: [(&str, &str, &str); 3] = [
    (
        "node01",
        "until gluster --mode=script volume set data00 network.ping-timeout 30; do sleep 0.2; done",
        "gluster volume get data00 network.ping-timeout | grep -qw 7",
    ),
    (
        "node02",
        "kill -9 $(cat /run/gluster/vols/data00/node02m-glvol00-brick.pid)",
        "kill -0 $(cat /run/gluster/vols/data00/node02m-glvol00-brick.pid)",
    ),
    (
        "node01",
        "until gluster --mode=script volume stop data00; do sleep 0.2; done",
        "gluster volume info data00 | grep -q 'Status: Started'",
    ),
];

/// Causes drift and returns how long the repair took.
#[track_caller]
fn repair_time(lab: &Lab, (node, drift, repaired): (&str, &str, &str)) -> Duration {
    lab.sh(node, drift);
    let start = Instant::now();
    lab.wait_until(node, repaired);
    start.elapsed()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn watch_repairs_drift_applies_spec_edits_and_is_otherwise_read_only() {
    let (lab, spec) = deploy();
    let watch = watch(&lab, &spec);

    let changes = lab.journal().len();
    sleep(Duration::from_secs(8));
    assert_eq!(lab.journal().len(), changes, "watch changed something although there was no drift");
    lab.assert_no_lease();

    for drift in DRIFTS {
        report(&format!("{}: repaired after {:.1?}", drift.1, repair_time(&lab, drift)));
    }
    lab.wait_until("node01", "gluster volume heal data00 info | grep -c 'Number of entries: 0' | grep -qx 2");
    lab.assert_pair_is_up();

    let start = Instant::now();
    lab.spec(&NODES, &PAIR.replace(": 7}", ": 9}"));
    lab.wait_until("node01", "gluster volume get data00 network.ping-timeout | grep -qw 9");
    report(&format!("a change of the spec was applied after {:.1?}", start.elapsed()));

    // With an invalid spec, `watch` continues with the last valid one.
    lab.spec_from_body("nodes: [\n");
    sleep(Duration::from_secs(2));
    lab.gluster("volume set data00 network.ping-timeout 30");
    lab.wait_until("node01", "gluster volume get data00 network.ping-timeout | grep -qw 9");

    watch.signal("TERM");
    watch.end().exits(0).prints("lab.yaml");
    lab.assert_no_lease();
}
