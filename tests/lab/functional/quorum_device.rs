//! Tests a two-node cluster with a quorum device: a host outside of the cluster that gives its vote to one of the
//! nodes. A real corosync-qnetd runs on the admin host.

use crate::lab::harness::Lab;
use crate::lab::soak::variations::membership::{NODES, cluster_spec, wait_until_members_online};

/// The spec of a two-node cluster with a quorum device. `tls` is the device's TLS setting.
pub fn spec_with_device(lab: &Lab, tls: &str) -> String {
    cluster_spec(lab, "lab", "{token: 3s}", &format!("quorumDevice: {{host: admin, algorithm: ffsplit, tls: {tls}}}\n"))
}

fn spec_without_device(lab: &Lab) -> String {
    cluster_spec(lab, "lab", "{token: 3s}", "quorumDevice: {state: absent}\n")
}

fn quorum_status(lab: &Lab, node: &str) -> String {
    lab.try_sh(node, "corosync-quorumtool -s").stdout
}

/// Whether the quorum status in `printed` has a line that starts with `key`, followed by `value`.
fn has_line(printed: &str, key: &str, value: &str) -> bool {
    printed.lines().any(|line| line.strip_prefix(key).is_some_and(|rest| rest.trim().starts_with(value)))
}

/// Asserts that both nodes are members and have the device's vote.
pub fn assert_three_votes(lab: &Lab) {
    for node in NODES {
        // corosync-quorumtool shows the new votes shortly before the new quorum state.
        lab.wait_until(
            node,
            "output=$(corosync-quorumtool -s); for line in 'Total votes: *3' 'Quorate: *Yes'; do \
            echo \"$output\" | grep -q \"^$line\" || exit 1; done",
        );
        let quorum = quorum_status(lab, node);
        assert!(has_line(&quorum, "Quorate:", "Yes") && has_line(&quorum, "Quorum:", "2"), "{quorum}");
        assert!(
            has_line(&quorum, "Expected votes:", "3") && has_line(&quorum, "Flags:", "Quorate WaitForAll Qdevice"),
            "{quorum}"
        );
        assert!(has_line(&quorum, "         0          1", "Qdevice"), "{quorum}");
        assert_eq!(lab.sh(node, "systemctl is-enabled corosync-qdevice").trim(), "enabled");
    }
    wait_until_members_online(lab);
}

/// Asserts that the cluster has only the votes of its two nodes and no device.
fn assert_two_votes(lab: &Lab) {
    for node in NODES {
        let quorum = quorum_status(lab, node);
        assert!(has_line(&quorum, "Flags:", "2Node Quorate WaitForAll") && !quorum.contains("Qdevice"), "{quorum}");
        assert!(has_line(&quorum, "Expected votes:", "2") && has_line(&quorum, "Quorum:", "1"), "{quorum}");
        // The daemon exits with a failure if its worker process exits first.
        let unit =
            lab.try_sh(node, "systemctl is-enabled corosync-qdevice; systemctl is-active corosync-qdevice").stdout;
        assert!(["disabled\ninactive", "disabled\nfailed"].contains(&unit.trim()), "{unit}");
    }
    wait_until_members_online(lab);
}

/// The start times of Corosync and Pacemaker on each node. Adding or removing a device must not restart them.
pub fn start_times(lab: &Lab) -> Vec<String> {
    NODES
        .iter()
        .map(|node| lab.sh(node, "systemctl show -p ActiveEnterTimestampMonotonic corosync pacemaker"))
        .collect()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn two_nodes_and_a_quorum_device_form_a_cluster_with_three_votes() {
    let lab = Lab::up(&NODES);
    lab.run(&["qnetd", "on"]).exits(0);
    let spec = spec_with_device(&lab, "off");
    lab.apply(&spec).exits(0);
    assert_three_votes(&lab);
    lab.apply(&spec).exits(0).prints("no changes");
    lab.bricklayer(&["status", "-v", &spec]).prints("admin node01 yes connected").prints("admin node02 yes connected");

    one_node_continues_with_the_device(&lab, &spec);
    a_node_that_boots_alone_waits_for_the_other(&lab);
    an_unreachable_device_is_reported(&lab, &spec);
    the_device_is_removed_and_added_while_the_cluster_runs(&lab);
}

fn one_node_continues_with_the_device(lab: &Lab, spec: &str) {
    lab.run(&["cut", "node02"]).exits(0);
    lab.wait_until("node01", "corosync-quorumtool -s | grep -q 'Nodes: *1'");
    let alone = quorum_status(lab, "node01");
    assert!(has_line(&alone, "Quorate:", "Yes") && has_line(&alone, "Total votes:", "2"), "{alone}");
    // The remaining node has quorum only with the device's vote, so `apply` must not remove the device now.
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec_without_device(lab)])
        .exits(3)
        .prints("not a member");
    assert!(has_line(&quorum_status(lab, "node01"), "Quorate:", "Yes"));
    spec_with_device(lab, "off");
    lab.run(&["boot", "node02"]).exits(0);
    assert_three_votes(lab);
    lab.apply(spec).exits(0);
    lab.apply(spec).exits(0).prints("no changes");
}

fn a_node_that_boots_alone_waits_for_the_other(lab: &Lab) {
    lab.run(&["cut", "node01", "node02"]).exits(0);
    lab.run(&["boot", "node02"]).exits(0);
    lab.wait_until("node02", "corosync-qdevice-tool -sv | grep -q 'cast vote'");
    let alone = quorum_status(lab, "node02");
    assert!(
        has_line(&alone, "Quorate:", "No") && has_line(&alone, "Total votes:", "2"),
        "a node that may be stale has quorum: {alone}"
    );
    lab.run(&["boot", "node01"]).exits(0);
    assert_three_votes(lab);
}

fn an_unreachable_device_is_reported(lab: &Lab, spec: &str) {
    lab.run(&["qnetd", "stop"]).exits(0);
    lab.wait_until("node01", "! corosync-qdevice-tool -sv | grep -q 'cast vote'");
    lab.bricklayer(&["status", spec]).exits(2).prints("the witness at admin does not answer");
    lab.apply(spec).exits(3).prints("check that corosync-qnetd runs on admin");
    lab.run(&["qnetd", "on"]).exits(0);
    assert_three_votes(lab);
    lab.apply(spec).exits(0).prints("no changes");
}

fn the_device_is_removed_and_added_while_the_cluster_runs(lab: &Lab) {
    let before = start_times(lab);
    let spec = spec_without_device(lab);
    lab.plan(&spec).assert_runs(&[
        "cib/lab/configure",
        "file//etc/corosync/corosync.conf/node01/write",
        "file//etc/corosync/corosync.conf/node02/write",
        "quorum-device/lab/node01/retire",
        "quorum-device/lab/node02/retire",
        "corosync/lab/reload",
        "spec/lab/node01/write",
        "spec/lab/node02/write",
    ]);
    lab.apply(&spec).exits(0);
    assert_two_votes(lab);
    lab.apply(&spec).exits(0).prints("no changes");

    let spec = spec_with_device(lab, "off");
    lab.apply(&spec).exits(3).prints("--allow disruptive");
    assert_two_votes(lab);
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec]).exits(0);
    assert_three_votes(lab);
    lab.apply(&spec).exits(0).prints("no changes");
    assert_eq!(start_times(lab), before, "Corosync or Pacemaker was restarted");
}
