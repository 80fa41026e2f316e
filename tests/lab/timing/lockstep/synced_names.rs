//! Tests that a synced rename is as safe as a synced write.

use super::cluster::Cluster;
use super::faults::Fault;
use crate::lab::timing::failover::NODES;

/// The healer's path depends on the order in which it meets the old and the new name, so this renames many files.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_rename_in_each_of_two_outages_leaves_equal_replicas() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let each = |command: &str| {
        lab.sh(active, &format!("cd /gldata00/renamed && for n in $(seq 8); do {command} || exit; done && sync ."));
    };
    lab.sh(active, "mkdir /gldata00/renamed");
    each("echo $n >a$n && sync a$n");
    for rename in ["mv a$n b$n", "mv b$n c$n"] {
        Fault::BrickDies.cause(lab, standby);
        cluster.wait_for_record(active, active);
        each(rename);
        Fault::BrickDies.repair(lab, standby);
        cluster.wait_until_resynced();
    }
    each("echo other >b$n && sync b$n");
    for node in NODES {
        assert_eq!(lab.sh(node, "cat /glvol00/brick/renamed/c? | xargs"), "1 2 3 4 5 6 7 8\n");
    }
    cluster.lab.keep_for_next_test();
}

/// No client runs, because the `fsync` of any file would save the rename too. This is the last test of its cluster, so
/// it does not wait for the resync. It fails with `LAB_BRICK_OPTIONS=defaults`, which leaves out `dirsync`.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_synced_rename_survives_a_blackout() {
    let cluster = Cluster::deploy();
    let (lab, (active, _)) = (&cluster.lab, cluster.active_and_standby());
    // GlusterFS can sync a file once more, a second after its last write.
    lab.sh(active, "cd /gldata00 && echo old >file && echo new >draft && sync file draft . && sleep 2");
    lab.sh(active, "cd /gldata00 && mv draft file && sync .");
    Fault::Blackout.cause(lab, active);
    lab.boot_all();
    let read = |node, folder| lab.sh(node, &format!("cd {folder} && cat file && test ! -e draft"));
    for node in NODES {
        assert_eq!(read(node, "/glvol00/brick"), "new\n");
    }
    assert_eq!(read(cluster.active_and_standby().0, "/gldata00"), "new\n");
}
