//! Tests `node update` and `node reboot`. `tests/lab/soak/update.rs` does the same with real daemons.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::binary::{QUICKSTART, quickstart_arguments, run};

const UPDATE_FOR_7_SECONDS: [&str; 7] = ["node", "update", "--yes", "--run", "true", "--timeout", "7s"];

/// Returns the exit code, and the progress and the result on one line.
fn run_any(spec: &Path, state: &Path, args: &[&str]) -> (i32, String) {
    let output = run(spec, state, args);
    let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
    (output.status.code().expect("an exit code"), text.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[track_caller]
fn run_quickstart(state: &Path, code: i32, args: &[&str]) -> String {
    let (exit, output) = run_any(QUICKSTART.as_ref(), state, args);
    assert_eq!(exit, code, "{output}");
    output
}

fn deployed() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    run_quickstart(folder.path(), 0, &["apply", "--yes"]);
    folder
}

/// The completed steps in `output` that have these words, each as its node.
fn nodes_with(output: &str, words: &str) -> Vec<String> {
    let steps = output.split('✓').skip(1).map(|step| step.split_whitespace().collect::<Vec<_>>());
    steps.filter(|step| step[1..].join(" ").starts_with(words)).map(|step| step[0].to_owned()).collect()
}

/// Stops a run during the update of node02, which takes 30 s. The steps before it take a varying time.
fn during_an_update() -> tempfile::TempDir {
    let folder = deployed();
    let run = || run_quickstart(folder.path(), 2, &UPDATE_FOR_7_SECONDS);
    assert!((0..20).any(|_| run().contains("the update to end on node02")));
    folder
}

#[test]
fn the_active_node_is_updated_last_and_only_after_a_confirmation() {
    let folder = deployed();
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    let output = bricklayer(1, &["node", "update", "--run", "true"]);
    assert!(output.contains("1. node02: drain, update, reboot, heal, resume 2. node01: move db, drain"), "{output}");
    assert!(output.contains("add `--yes`") && !output.contains('✓'), "{output}");
    assert!(bricklayer(1, &["node", "reboot", "--only", "node2"]).contains("did you mean `node02`"));

    // Like the update of its package, this starts a daemon on the drained node.
    let output = bricklayer(0, &["node", "update", "--yes", "--run", "systemctl start pacemaker"]);
    assert_eq!(nodes_with(&output, "start the update"), ["node02", "node01"], "{output}");
    assert_eq!(nodes_with(&output, "stop Pacemaker"), ["node02", "node02", "node01", "node01"], "{output}");
    assert_eq!(nodes_with(&output, "reboot"), ["node02", "node01"], "{output}");
    let status = bricklayer(0, &["status", "-v"]);
    assert!(status.contains("db node02 started") && !status.contains("FENCED"), "{status}");
    bricklayer(0, &["plan"]);

    let output = bricklayer(0, &["node", "reboot", "--yes", "--only", "node01"]);
    assert!(nodes_with(&output, "reboot") == ["node01"] && !output.contains("update"), "{output}");
}

#[test]
fn a_risk_of_the_setup_does_not_prevent_a_reboot_and_is_named_afterwards() {
    let folder = tempfile::tempdir().unwrap();
    let (spec, state) = (folder.path().join("spec.yaml"), folder.path().join("state"));
    let volume = "volumes:\n  spare: {replica: 2, lockstep: false, bricks: [node01:/bricks/s/b, node02:/bricks/s/b]}\n";
    let text = fs::read_to_string(QUICKSTART).unwrap().replace("volumes:\n", volume);
    fs::write(&spec, &text).unwrap();
    assert_eq!(run_any(&spec, &state, &["apply", "--yes"]).0, 0);
    fs::write(&spec, text.replace("lockstep: false, ", "")).unwrap();
    assert_eq!(run_any(&spec, &state, &["status"]).0, 2);
    let (code, output) = run_any(&spec, &state, &["node", "reboot", "--yes"]);
    assert!(code == 0 && output.contains("rebooted node02, node01; ") && !output.contains("is healthy"), "{output}");
}

#[test]
fn a_simulated_reboot_takes_only_simulated_time() {
    run_quickstart(deployed().path(), 0, &["node", "reboot", "--yes", "--timeout", "90s"]);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn an_interrupted_run_updates_and_reboots_each_node_once() {
    let folder = deployed();
    let mut output = String::new();
    let runs = (1..100).find(|_| {
        let (code, more) = run_any(QUICKSTART.as_ref(), folder.path(), &UPDATE_FOR_7_SECONDS);
        assert!(code == 0 || (code == 2 && more.contains("the same command continues")), "{code}: {more}");
        output += &more;
        code == 0
    });
    assert!(runs > Some(4), "{runs:?}: {output}");
    assert_eq!(nodes_with(&output, "start the update"), ["node02", "node01"], "{output}");
    assert_eq!(nodes_with(&output, "reboot"), ["node02", "node01"], "{output}");
    run_quickstart(folder.path(), 0, &["plan"]);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_failed_update_leaves_its_node_drained_and_the_others_alone() {
    let folder = deployed();
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    let resume = format!("`bricklayer node resume node02 {}`", quickstart_arguments(folder.path()));
    for _ in 0..2 {
        let output = bricklayer(3, &["node", "update", "--yes", "--run", "false"]);
        assert!(output.contains("exited with status 1") && output.contains(&resume), "{output}");
        assert!(output.contains("stopped at node02, before node01"), "{output}");
        assert!(nodes_with(&output, "start the update") == ["node02"] && nodes_with(&output, "reboot").is_empty());
    }
    assert!(bricklayer(2, &["status", "-v"]).contains("db node01 started"));
    assert!(bricklayer(3, &["node", "reboot", "--yes", "--only", "node01"]).contains("node02 is drained"));
    let output = bricklayer(0, &["node", "update", "--yes", "--run", "true"]);
    assert_eq!(nodes_with(&output, "reboot"), ["node02", "node01"], "{output}");
}

#[test]
fn an_update_that_a_power_cut_interrupts_is_repeated() {
    let folder = during_an_update();
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["simulate", "cut", "node02"]);
    bricklayer(0, &["simulate", "boot", "node02"]);
    let output = bricklayer(0, &["node", "update", "--yes", "--run", "true"]);
    assert_eq!(nodes_with(&output, "start the update"), ["node02", "node01"], "{output}");
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_cluster_that_is_no_longer_healthy_stops_the_run() {
    let folder = during_an_update();
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    let update = ["node", "update", "--yes", "--run", "true"];
    let file = folder.path().join("quickstart/world.json");
    let mut world: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    world["fenceModes"] = json!({"hypervisor": "fails"});
    fs::write(&file, world.to_string()).unwrap();
    let output = bricklayer(3, &update);
    assert!(output.contains("node02 is back, but") && output.contains("stopped at node02, before node01"), "{output}");
    assert_eq!(nodes_with(&output, "reboot"), ["node02"], "{output}");
}

#[test]
fn nothing_begins_unless_every_node_can_be_drained() {
    let folder = deployed();
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["service", "freeze", "db"]);
    let output = bricklayer(3, &["node", "reboot", "--yes"]);
    assert!(output.contains("frozen") && !output.contains('✓'), "{output}");
    bricklayer(0, &["service", "unfreeze", "db"]);
    bricklayer(0, &["node", "drain", "node02"]);
    let output = bricklayer(3, &["node", "reboot", "--yes"]);
    assert!(output.contains("node02 is drained") && !output.contains('✓'), "{output}");
}

/// Pacemaker alone would move `a` from node01 to node02, then to node03, and back to node02.
const BUSY_NODES: &str = "\
apiVersion: bricklayer/v1
cluster: busy
transport: simulated
nodes: {node01: {id: 1}, node02: {id: 2}, node03: {id: 3}}
fenceDevices:
  hv: {agent: fence_virsh, options: {ip: 192.168.8.1, username: root}, plugs: {node01: a, node02: b, node03: c}}
failoverDomains:
  stays: {ordered: true, nodes: {node02: 1, node03: 2, node01: 3}}
  returns: {ordered: true, failback: true, nodes: {node02: 1, node03: 2, node01: 3}}
services:
  a: {failoverDomain: stays, resources: [{ip: {address: 192.168.7.97/24}}]}
  b: {failoverDomain: returns, resources: [{ip: {address: 192.168.7.98/24}}]}
  c: {failoverDomain: stays, resources: [{ip: {address: 192.168.7.99/24}}]}
";

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn no_service_moves_more_than_twice_even_if_all_nodes_are_busy() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let spec = folder.path().join("busy.yaml");
    fs::write(&spec, BUSY_NODES).unwrap();
    let bricklayer = |args: &[&str]| run_any(&spec, folder.path(), args);
    for command in ["apply --yes", "service relocate a --to node01", "service relocate c --to node03"] {
        let (code, output) = bricklayer(&command.split(' ').collect::<Vec<_>>());
        assert_eq!(code, 0, "{output}");
    }
    let mut owners = [vec![json!("node01")], vec![json!("node02")], vec![json!("node03")]];
    let has_ended = (0..100).any(|_| {
        let (code, output) = bricklayer(&UPDATE_FOR_7_SECONDS);
        assert!(code == 0 || code == 2, "{output}");
        let list = run(&spec, folder.path(), &["service", "list", "-o", "json"]).stdout;
        let list: Value = serde_json::from_slice(&list).unwrap();
        for (owners, service) in owners.iter_mut().zip(list["services"].as_array().unwrap()) {
            owners.extend(Some(service["owner"].clone()).filter(|it| !it.is_null() && Some(it) != owners.last()));
        }
        code == 0
    });
    assert!(has_ended && owners.iter().all(|owners| (2..=3).contains(&owners.len())), "{owners:?}");
    assert_eq!(bricklayer(&["plan"]).0, 0);
}
