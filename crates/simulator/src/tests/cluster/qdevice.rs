//! Tests the quorum device against output recorded from a real one, and in the failures that it is meant for.

use super::*;

const CONF: &str = "/etc/corosync/corosync.conf";

/// The recorded `corosync.conf` with a quorum device.
fn conf_with_device() -> String {
    let device = "expected_votes: 3\n\tdevice {\n\t\tmodel: net\n\t\tvotes: 1\n\t\tnet {\n\t\t\thost: admin\n\t\t\t\
                  algorithm: ffsplit\n\t\t\ttls: off\n\t\t}\n\t}\n";
    sample("71-configured-off/corosync.conf").replace("two_node: 1", &format!("wait_for_all: 1\n\t{device}"))
}

fn write_conf(sim: &TestWorld, text: &str) {
    for name in NODES {
        sim.world().node_mut(&node(name)).put(CONF, text, "644");
    }
}

/// Two members with a quorum device.
fn with_device() -> TestWorld {
    let sim = prepared();
    write_conf(&sim, &conf_with_device());
    for name in NODES {
        run_ok(&sim, name, "install-packages", &["debian", "corosync-qdevice"]);
        run_ok(&sim, name, "systemctl", &["enable", "--now", "corosync", "corosync-qdevice", "pacemaker"]);
    }
    sim.advance(Duration::from_secs(5));
    sim
}

fn quorum(sim: &TestWorld, at: &str) -> (i32, String) {
    let output = sim.by_hand(&node(at), "corosync-quorumtool", &["-s", "-p"]);
    (output.status, comparable_lines(&output.stdout))
}

fn recorded_output(name: &str) -> String {
    comparable_lines(&sample(name))
}

/// The quorum status output without the lines that vary between runs: date, ring ID and node ID.
fn comparable_lines(printed: &str) -> String {
    let changing = ["Date:", "Ring ID:", "Node ID:"];
    let lines = printed.lines().filter(|line| !changing.iter().any(|key| line.starts_with(key)));
    lines.fold(String::new(), |text, line| text + line.trim_end() + "\n")
}

fn has_device_votes(sim: &TestWorld, at: &str) -> bool {
    run_ok(sim, at, "corosync-qdevice-tool", &["-sv"]).stdout.contains("Yes (cast vote)")
}

#[test]
fn quorum_is_as_recorded_while_the_device_runs_is_lost_and_is_stopped() {
    let sim = with_device();
    assert_eq!(quorum(&sim, "node01"), (0, recorded_output("92-quorum-device/corosync-quorumtool")));
    sim.world().qnetd_off = true;
    assert_eq!(quorum(&sim, "node01"), (0, recorded_output("93-quorum-device-lost/corosync-quorumtool")));
    run_ok(&sim, "node01", "systemctl", &["stop", "corosync-qdevice"]);
    let off = sim.by_hand(&node("node01"), "corosync-qdevice-tool", &["-sv"]);
    assert_eq!(off.status, 3);
    sim.world().qnetd_off = false;
    assert_eq!(quorum(&sim, "node01").1, recorded_output("94-quorum-device-taken-out/corosync-quorumtool-one-stopped"));
}

#[test]
fn a_surviving_node_keeps_quorum_and_a_node_that_boots_alone_waits() {
    let sim = with_device();
    sim.world().cut_power(&node("node02"), None);
    sim.advance(Duration::from_secs(12));
    assert_eq!(quorum(&sim, "node01"), (0, recorded_output("93-quorum-device-lost/corosync-quorumtool-alone")));
    sim.world().cut_power(&node("node01"), None);
    sim.world().boot(&node("node02"));
    sim.advance(Duration::from_secs(12));
    assert!(has_device_votes(&sim, "node02"));
    assert_eq!(quorum(&sim, "node02").0, 2, "node02 could serve stale data");
    sim.world().boot(&node("node01"));
    sim.advance(Duration::from_secs(5));
    assert_eq!(quorum(&sim, "node02").0, 0);
}

#[test]
fn one_of_two_partitions_gets_the_device_votes() {
    let sim = with_device();
    sim.world().cut_link(&node("node01"), &node("node02"), None);
    sim.advance(Duration::from_secs(12));
    assert_eq!(NODES.map(|name| quorum(&sim, name).0), [0, 2]);
}

#[test]
fn the_daemon_restarts_with_corosync_and_fails_without_a_configured_device() {
    let sim = with_device();
    run_ok(&sim, "node01", "systemctl", &["restart", "corosync.service", "pacemaker.service"]);
    assert_eq!(run_ok(&sim, "node01", "systemctl", &["is-active", "corosync-qdevice"]).stdout, "active\n");
    write_conf(&sim, &sample("71-configured-off/corosync.conf"));
    run_ok(&sim, "node01", "corosync-cfgtool", &["-R"]);
    let state = sim.by_hand(&node("node01"), "systemctl", &["is-active", "corosync-qdevice"]);
    assert_eq!(state.stdout, "failed\n");
    assert_eq!(sim.by_hand(&node("node01"), "systemctl", &["start", "corosync-qdevice"]).status, 1);
}
