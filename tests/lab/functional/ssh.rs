//! Tests connections to nodes with an unexpected SSH key.

use crate::lab::harness::{Lab, PAIR};

/// Lists SSH logins on a node.
const SSH_LOGINS: &str = "journalctl -q -u ssh | grep Accepted";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn no_command_runs_on_a_node_with_an_unexpected_host_key() {
    let lab = Lab::up(&["node01", "node02"]);
    // In this file, the keys of the two nodes are swapped.
    let known = std::fs::read_to_string(lab.ssh_dir().join("known_hosts")).expect("the lab wrote it");
    let swapped = known.replace("node01", "node0x").replace("node02", "node01").replace("node0x", "node02");
    let swapped = swapped.replace(".11,", ".1x,").replace(".12,", ".11,").replace(".1x,", ".12,");
    assert_ne!(swapped, known);
    std::fs::write(lab.ssh_dir().join("swapped"), swapped).expect("the lab's folder is writable");
    std::fs::write(lab.ssh_dir().join("empty"), "").expect("the lab's folder is writable");
    let body = format!("nodes: {{node01: {{}}, node02: {{}}}}\n{PAIR}");

    let spec = lab.spec_with_known_hosts("swapped", &body);
    let changed = "the key of node02 is not the one in";
    lab.bricklayer(&["plan", &spec]).exits(3).prints(changed);
    lab.apply(&spec).exits(3).prints(changed);
    let spec = lab.spec_with_known_hosts("empty", &body);
    lab.apply(&spec).exits(3).prints("no key of node01 is in known_hosts");

    assert!(lab.journal().is_empty());
    for node in ["node01", "node02"] {
        assert_eq!(lab.try_sh(node, "systemctl is-active glusterd").stdout.trim(), "inactive");
        lab.sh(node, &format!("! {SSH_LOGINS}"));
        // A real login does appear in the journal.
        lab.run(&["ssh", node, "true"]).exits(0);
        lab.wait_until(node, SSH_LOGINS);
    }
}
