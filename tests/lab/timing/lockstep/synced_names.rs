//! Tests that a synced rename is as safe as a synced write.

use super::cluster::Cluster;
use super::faults::Fault;
use crate::lab::timing::failover::NODES;

/// No client runs, because the `fsync` of any file would save the rename too. This is the last test of its cluster, so
/// it does not wait for the resync.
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
