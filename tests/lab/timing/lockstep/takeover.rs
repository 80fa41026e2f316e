//! Tests that a running service moves to lockstep under load and without a restart, and can leave it again.

use std::thread::sleep;
use std::time::Duration;

use super::cluster::{Cluster, WITHOUT_LOCKSTEP};
use super::faults::Fault;
use super::sessions::survive;
use crate::lab::harness::{Lab, Release};
use crate::lab::timing::failover::{NODES, SERVICE, VIP};

/// Closes the client's connection to the local glusterd, as a restart does. Succeeds once the client has not come back,
/// because it asks only the other node for its volfile.
const TURN_TO_PEER: &str = "\
local='src 127.0.0.1 and dport = 24007'
ss -HtK \"$local\" >/dev/null; sleep 4
! ss -Htnp state established \"$local\" | grep \"pid=$(pgrep -f '^/usr/sbin/glusterfs .* /gldata00$'),\"";

fn plain(lab: &Lab) -> String {
    lab.spec_from(Cluster::SPEC, &[WITHOUT_LOCKSTEP])
}

/// Moves the service of a new cluster to lockstep, and causes `faults` while it still uses the old mount.
fn move_to_lockstep(release: Release, faults: fn(&Cluster, &str, &str)) -> Cluster {
    let lab = Lab::up_with(release, &NODES);
    lab.apply(&plain(&lab)).exits(0);
    let cluster = Cluster { spec: lab.spec_from(Cluster::SPEC, &[]), lab };
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    lab.wait_until(active, TURN_TO_PEER);

    lab.sh(standby, "mount -t glusterfs localhost:/data00 /mnt");
    lab.bricklayer(&["status", "-v", &cluster.spec]).prints(&format!("{standby} also mounts it on /mnt"));
    lab.sh(standby, "umount /mnt");

    let client = cluster.start_client();
    assert_eq!(lab.plan(&cluster.spec).risky(), [""; 0]);
    lab.apply(&cluster.spec).exits(0);
    assert!(lab.succeeds(active, "grep -q '^1 3 both ' /var/lib/bricklayer/lockstep/data00/record"));
    lab.bricklayer(&["status", &cluster.spec]).exits(0).prints(&format!("service restart {SERVICE}"));
    faults(&cluster, active, standby);
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    log.assert_undisturbed();
    cluster
}

/// Continues with a failover from the old mount, leaves lockstep, and enters it again.
pub fn move_to_lockstep_and_back(release: Release) {
    let cluster = move_to_lockstep(release, |cluster, active, standby| {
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
    lab.apply(&lab.spec_from(Cluster::SPEC, &[])).exits(0);
    cluster.wait_until_resynced();
    client.stop().assert_no_rows_lost(lab, VIP);
}

/// This is the only test of the gate on Debian 13.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_running_service_on_debian_13_moves_to_lockstep_without_a_restart() {
    move_to_lockstep(Release::Trixie, |cluster, active, standby| survive(cluster, Fault::BrickDies, (standby, active)));
}
