//! Tests a Corosync and Pacemaker cluster without services: two empty nodes become members, and configuration changes
//! take effect.

use crate::lab::harness::{Lab, report};

pub const NODES: [&str; 2] = ["node01", "node02"];

/// The spec of a two-node cluster without fencing. `rest` is appended to it.
pub fn cluster_spec(lab: &Lab, name: &str, corosync: &str, rest: &str) -> String {
    let entry = |(index, node): (usize, &&str)| {
        format!("  {node}: {{id: {}, addresses: {{cluster: {node}h, storage: {node}m}}}}\n", index + 1)
    };
    let nodes: String = NODES.iter().enumerate().map(entry).collect();
    let body = format!("nodes:\n{nodes}corosync: {corosync}\nfencing: {{none: \"a test without data\"}}\n{rest}");
    let path = lab.spec_from_body(&body);
    if name != "lab" {
        let text = std::fs::read_to_string(&path)
            .expect("the lab wrote it")
            .replace("cluster: lab", &format!("cluster: {name}"));
        std::fs::write(&path, text).expect("the folder is writable");
    }
    path
}

/// Waits until Pacemaker on each node reports both nodes as members.
pub fn wait_until_members_online(lab: &Lab) {
    for node in NODES {
        lab.wait_until(node, "crm_mon -1 | grep -q 'Online: \\[ node01 node02 \\]'");
    }
}

/// Asserts that Corosync and Pacemaker on each node report both nodes as members.
pub fn assert_members(lab: &Lab) {
    wait_until_members_online(lab);
    for node in NODES {
        let quorum = lab.sh(node, "corosync-quorumtool -s");
        assert!(quorum.contains("Quorate:          Yes") && quorum.contains("2Node Quorate"), "{quorum}");
        assert_eq!(lab.sh(node, "stat -c '%a %U' /etc/corosync/authkey").trim(), "400 root");
    }
    let key = |node| lab.sh(node, "sha256sum </etc/corosync/authkey; sha256sum </etc/corosync/corosync.conf");
    assert_eq!(key("node01"), key("node02"));
}

fn cmap_value(lab: &Lab, node: &str, key: &str) -> String {
    let found = lab.sh(node, &format!("corosync-cmapctl -g {key}"));
    found.trim().rsplit(' ').next().unwrap_or_default().to_owned()
}

/// How often Corosync has reloaded its configuration since the node booted.
fn reload_count(lab: &Lab) -> usize {
    lab.sh("node01", "journalctl -u corosync -o cat --no-pager").matches("Config reload requested").count()
}

fn completed_steps(lab: &Lab, step: &str) -> usize {
    let ended = |line: &&serde_json::Value| line["step"] == step && !line["outcome"].is_null();
    lab.journal().iter().filter(ended).count()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn two_empty_nodes_form_a_cluster_and_configuration_changes_take_effect() {
    let lab = Lab::up(&NODES);
    let spec = cluster_spec(&lab, "lab", "{token: 3s}", "");
    lab.apply(&spec).exits(0);
    assert_members(&lab);
    let log = lab.sh("node01", "journalctl -u pacemaker -u corosync -o short-unix --no-pager");
    let at = |words: [&str; 2]| {
        let line = log.lines().find(|line| words.iter().any(|words| line.contains(words)));
        let line = line.unwrap_or_else(|| panic!("{words:?}: {log}"));
        line.split(' ').next().and_then(|time| time.parse::<f64>().ok()).unwrap()
    };
    // A node logs one of these when it was elected as DC or has found the DC.
    let took = at(["-> S_INTEGRATION", "-> S_NOT_DC"]) - at(["Starting Pacemaker 2", "Starting Pacemaker 3"]);
    report(&format!("the DC was elected after {took:.1} s"));
    assert!(took < 8.0, "the DC was elected after {took} s");
    let again = lab.apply(&spec);
    again.exits(0).prints("no changes");

    a_token_change_takes_one_reload(&lab);
    a_name_change_is_refused(&lab);
    manual_edits_are_reverted_and_a_different_key_is_reported(&lab);
    the_cluster_recovers_from_a_total_power_loss(&lab);
}

fn a_token_change_takes_one_reload(lab: &Lab) {
    let before = reload_count(lab);
    let spec = cluster_spec(lab, "lab", "{token: 5s}", "");
    let plan = lab.plan(&spec);
    let conf = |node| format!("file//etc/corosync/corosync.conf/{node}/write");
    // The CIB changes, too: it stores a copy of the spec's settings, so that bricklayer notices when lines are deleted
    // later.
    plan.assert_runs(&[
        "cib/lab/configure",
        &conf("node01"),
        &conf("node02"),
        "corosync/lab/reload",
        "spec/lab/node01/write",
        "spec/lab/node02/write",
    ]);
    plan.assert_change(&conf("node02"), "totem.token", "3000", "5000");
    lab.apply(&spec).exits(0);
    for node in NODES {
        assert_eq!(cmap_value(lab, node, "runtime.config.totem.token"), "5000");
    }
    assert_eq!(reload_count(lab) - before, 1);
    assert_members(lab);
    lab.apply(&spec).exits(0).prints("no changes");
}

fn a_name_change_is_refused(lab: &Lab) {
    let spec = cluster_spec(lab, "other", "{token: 5s}", "");
    let refusal = "these nodes belong to cluster lab";
    lab.apply(&spec).exits(3).prints(refusal);
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec]).exits(3).prints(refusal);
    for node in NODES {
        assert_eq!(cmap_value(lab, node, "totem.cluster_name"), "lab");
    }
    assert_members(lab);
    lab.apply(&cluster_spec(lab, "lab", "{token: 5s}", "")).exits(0).prints("no changes");
}

fn manual_edits_are_reverted_and_a_different_key_is_reported(lab: &Lab) {
    let spec = cluster_spec(lab, "lab", "{token: 5s}", "");
    lab.sh("node02", "sed -i 's/5000/7000/' /etc/corosync/corosync.conf; systemctl disable corosync");
    lab.apply(&spec).exits(0);
    assert_eq!(lab.sh("node02", "systemctl is-enabled corosync pacemaker").trim(), "enabled\nenabled");
    assert_members(lab);
    lab.sh("node02", "cp -p /etc/corosync/authkey /root/key && echo wrong >/etc/corosync/authkey");
    lab.apply(&spec).exits(3).prints("the Corosync key on node01 differs from that on node02");
    lab.sh("node02", "cp -p /root/key /etc/corosync/authkey && sync /etc/corosync/authkey");
    lab.apply(&spec).exits(0).prints("no changes");
}

fn the_cluster_recovers_from_a_total_power_loss(lab: &Lab) {
    lab.run(&["cut", "node01", "node02"]).exits(0);
    lab.run(&["boot", "node01", "node02"]).exits(0);
    assert_members(lab);
    assert_eq!(
        completed_steps(lab, "secret//etc/corosync/authkey/node01/make"),
        1,
        "the key was created more than once"
    );
}
