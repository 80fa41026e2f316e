//! Tests that a running service moves to lockstep under load with one allowed restart, and can leave it again.

use std::thread::sleep;
use std::time::Duration;

use super::cluster::{Cluster, WITHOUT_LOCKSTEP};
use super::faults::Fault;
use super::sessions::survive;
use crate::lab::harness::{Lab, Release};
use crate::lab::timing::failover::{NODES, VIP};

fn plain(lab: &Lab) -> String {
    lab.spec_from(Cluster::SPEC, &[WITHOUT_LOCKSTEP])
}

/// Moves the service of a new cluster to lockstep, and then causes `faults`.
fn move_to_lockstep(release: Release, faults: fn(&Cluster, &str, &str)) -> Cluster {
    let lab = Lab::up_with(release, &NODES);
    lab.apply(&plain(&lab)).exits(0);
    let cluster = Cluster { spec: lab.spec_from(Cluster::SPEC, &[]), lab };
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());

    lab.sh(standby, "mount -t glusterfs localhost:/data00 /mnt");
    lab.bricklayer(&["status", "-v", &cluster.spec]).prints(&format!("{standby} also mounts it on /mnt"));
    lab.sh(standby, "umount /mnt");

    let client = cluster.start_client();
    lab.apply(&cluster.spec).exits(3).prints("it is a new default");
    client.stop().assert_undisturbed();

    let client = cluster.start_client();
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &cluster.spec]).exits(0);
    assert!(lab.succeeds(active, "grep -q '^1 3 both ' /var/lib/bricklayer/lockstep/data00/record"));
    lab.bricklayer(&["status", &cluster.spec]).exits(0);
    client.stop().assert_no_rows_lost(lab, VIP);

    let (client, (active, standby)) = (cluster.start_client(), cluster.active_and_standby());
    faults(&cluster, active, standby);
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    log.assert_undisturbed();
    cluster
}

/// Continues with a failover, leaves lockstep, and enters it again.
pub fn move_to_lockstep_and_back() {
    let cluster = move_to_lockstep(Release::Bookworm, |cluster, active, standby| {
        survive(cluster, Fault::BrickDies, (standby, active));
        survive(cluster, Fault::LinkDown("storage"), (standby, active));
        survive(cluster, Fault::BrickDies, (active, standby));
    });
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    Fault::BrickIsReset.cause(lab, standby);
    sleep(Duration::from_millis(800));
    Fault::PowerCut.cause(lab, active);
    lab.wait_until_fenced(standby, active);
    cluster.assert_intact(client);

    let client = cluster.start_client();
    assert_eq!(lab.apply(&plain(lab)).code, 3, "leaving lockstep is disruptive");
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &plain(lab)]).exits(0);
    for node in NODES {
        let left = "nft list tables; ls /var/lib/bricklayer/lockstep; cibadmin -Q | grep -e lockstep- -e type=";
        assert!(!lab.sh(node, left).contains("lockstep"));
    }
    lab.assert_all_resources_run();
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &lab.spec_from(Cluster::SPEC, &[])]).exits(0);
    cluster.wait_until_resynced();
    client.stop().assert_no_rows_lost(lab, VIP);
}

/// This is the only test of the gate on Debian 13.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_running_service_on_debian_13_moves_to_lockstep_when_that_is_allowed() {
    move_to_lockstep(Release::Trixie, |cluster, active, standby| survive(cluster, Fault::BrickDies, (standby, active)));
}
