//! Tests a power cut of both nodes, after which only synced data is left.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::{Client, Lab, PAIR};
use crate::lab::timing::failover::{NODES, SERVICE, VIP, deploy_on};

/// Shorter than the 30 s after which the kernel writes changed files by itself.
const LOAD_TIME: Duration = Duration::from_secs(12);

/// Cuts the power of both nodes under load, boots them, and returns how many acknowledged rows are missing. bricklayer
/// does not run after the cut.
pub fn rows_lost_in_blackout(lab: &Lab) -> usize {
    let client = Client::start(lab, VIP);
    // The table must survive in any case, or its rows cannot be counted.
    lab.psql(VIP, "CHECKPOINT");
    for node in NODES {
        lab.sh(node, "sync --file-system /glvol00");
    }
    sleep(LOAD_TIME);
    lab.run(&["cut", "node01", "node02"]).exits(0);
    let log = client.stop();
    lab.run(&["boot", "node01", "node02"]).exits(0);
    lab.wait_for_service_on("node01", SERVICE);
    log.lost_rows(lab, VIP).len()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_of_both_nodes_loses_no_rows() {
    let (lab, _) = deploy_on(Lab::up_with_database(), &[]);
    assert_eq!(rows_lost_in_blackout(&lab), 0);
}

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
