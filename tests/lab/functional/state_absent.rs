//! Tests `state: absent`: resources are removed only if that is allowed, and their data is kept.

use crate::lab::harness::{Lab, PAIR};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn absent_volumes_and_mounts_are_removed_only_if_allowed_and_brick_files_are_kept() {
    let lab = Lab::up(&["node01", "node02"]);
    let nodes = ["node01", "node02"];
    let spec = lab.spec(&nodes, PAIR);
    lab.apply(&spec).exits(0);
    lab.sh("node01", "echo keep >/data00/kept");
    let volume_gone = PAIR.replace("    replica: 2", "    state: absent\n    replica: 2");

    // A mounted volume is never removed, whatever is allowed.
    let spec = lab.spec(&nodes, &volume_gone.replace("mounts:\n  data00: {volume: data00, path: /data00}\n", ""));
    let all = ["apply", "--yes", "--allow", "disruptive,destructive", &spec];
    lab.bricklayer(&all).exits(3).prints("volume data00 is mounted at /data00 on node01");
    lab.assert_pair_is_up();

    let spec = lab.spec(&nodes, &volume_gone.replace("path: /data00}", "path: /data00, state: absent}"));
    lab.apply(&spec).exits(3).prints("--allow disruptive");
    lab.assert_pair_is_up();

    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec])
        .exits(3)
        .prints("--allow disruptive,destructive");
    for node in nodes {
        assert!(!lab.is_mounted(node, "data00", "/data00"));
        lab.sh(node, "test ! -e /etc/systemd/system/data00.mount");
    }
    assert!(lab.gluster("volume info data00").contains("Status: Stopped"));

    lab.bricklayer(&all).exits(0);
    assert!(lab.gluster("volume list 2>&1").contains("No volumes present"));
    for node in nodes {
        assert_eq!(lab.sh(node, "cat /glvol00/brick/kept").trim(), "keep");
    }
    lab.apply(&spec).exits(0).prints("no changes");
}
