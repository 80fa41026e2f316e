//! Tests a power cut of both nodes, after which only synced data is left. `soak/power_cuts.rs` does that under load.

use crate::lab::harness::{Lab, PAIR};
use crate::lab::timing::failover::NODES;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_keeps_only_the_files_that_were_synced() {
    let lab = Lab::up(&["node01"]);
    lab.sh("node01", "mkfs.ext4 -q /dev/vdc && mount /dev/vdc /mnt");
    let in_each_folder =
        |command| lab.sh("node01", &format!("for at in /glvol00 /var/lib /etc /mnt; do {command}; done"));
    in_each_folder("echo synced >$at/file && sync --file-system $at/file");
    in_each_folder("echo unsynced >>$at/file");
    lab.run(&["cut", "node01"]).exits(0);
    lab.run(&["boot", "node01"]).exits(0);
    lab.sh("node01", "mount /dev/vdc /mnt");
    assert_eq!(in_each_folder("cat $at/file"), "synced\n".repeat(4));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_changes_of_a_run_survive_a_power_cut_right_after_it() {
    let lab = Lab::up(&NODES);
    let spec = lab.spec(&NODES, PAIR);
    lab.apply(&spec).exits(0);
    lab.run(&["cut", "node01", "node02"]).exits(0);
    lab.run(&["boot", "node01", "node02"]).exits(0);
    for node in NODES {
        lab.wait_until(node, "pgrep -x glusterfsd");
        assert_eq!(lab.sh(node, "find /var/lib/glusterd/vols -name '*.vol' -empty"), "");
        assert_eq!(lab.sh(node, "systemctl is-enabled glusterd data00.mount").trim(), "enabled\nenabled");
    }
}
