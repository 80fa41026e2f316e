//! Tests a volume in lockstep with the incidents of ordinary days: snapshots, full and stalled disks, and hung daemons.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::lab::harness::wait_for;
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME};
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::sessions::survive;

/// Uses a descriptor whose path is not below the mount point of the host. Unlike a write, a truncation needs a file that
/// is open on both bricks.
const IN_CONTAINER: &str = r#"unshare --mount sh -ec 'mount --bind /gldata00 /mnt; exec python3 -c "
import os, time
while True:
    os.ftruncate(3, 1)
    os.write(3, bytes(1))
    time.sleep(0.1)" 3>>/mnt/contained'"#;
/// Writes through a mapping that has no descriptor.
const WITH_MAPPING: &str = r#"python3 -c '
import mmap, os, time
file = os.open("/gldata00/mapped", os.O_RDWR | os.O_CREAT)
os.write(file, bytes(4096))
pages = mmap.mmap(file, 4096)
os.closerange(3, 20)
while True:
    pages[:8] = os.urandom(8)
    pages.flush()
    time.sleep(0.1)'"#;

#[track_caller]
fn wait_for_status(cluster: &Cluster, code: i32, words: &str) {
    wait_for(&format!("status exits with {code} and prints `{words}`"), || {
        let status = cluster.lab.bricklayer(&["status", "-v", &cluster.spec]);
        status.code == code && status.unwrapped_stdout().contains(words)
    });
}

/// If both nodes boot, Pacemaker prefers node01.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_node_that_is_put_back_to_a_snapshot_does_not_overwrite_the_newer_replica() {
    let cluster = Cluster::deploy();
    cluster.take_snapshot("node01");
    let client = cluster.start_client();
    cluster.lab.sh(cluster.active_and_standby().0, "cd /gldata00 && echo kept >later && sync later .");
    Fault::Blackout.cause(&cluster.lab, "node01");
    cluster.restore_snapshot("node01");
    assert_eq!(cluster.lab.sh(cluster.active_and_standby().0, "cat /gldata00/later"), "kept\n");
    cluster.assert_intact(client);
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn if_the_only_current_replica_is_put_back_to_a_snapshot_the_service_waits_for_recover() {
    let cluster = Cluster::deploy();
    let (lab, spec) = (&cluster.lab, cluster.spec.as_str());
    cluster.take_snapshot("node01");
    let (active, _) = cluster.active_and_standby();
    lab.sh(active, "cd /gldata00 && echo both >newer && sync newer .");
    Fault::BrickDies.cause(lab, "node02");
    cluster.wait_for_record("node01", "node01");
    lab.sh(active, "cd /gldata00 && echo alone >>newer && sync newer");
    Fault::Blackout.cause(lab, "node01");
    cluster.restore_snapshot("node01");

    lab.wait_until("node02", "crm_mon -1 | grep -q 'Online:.*node01 node02'");
    sleep(Duration::from_secs(30));
    for node in NODES {
        lab.sh(node, "! grep ' /gldata00 ' /proc/mounts");
    }
    lab.bricklayer(&["status", "-v", spec]).exits(2).prints("service recover");

    lab.bricklayer(&["service", "recover", SERVICE, "--from=node02", "--discard=node01", spec]).exits(0);
    lab.wait_for_service_on("node02", SERVICE);
    assert_eq!(lab.sh("node02", "cat /gldata00/newer"), "both\n");
    cluster.assert_intact(cluster.start_client());
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_standby_with_a_full_root_disk_is_degraded_and_takes_over_all_the_same() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    wait_for_status(&cluster, 0, "healthy");
    Fault::RootIsFull.cause(lab, standby);
    lab.sh(standby, "! head -c 1M /dev/zero >/filler3");
    wait_for_status(&cluster, 2, "degraded");
    lab.set_hypervisor_mode("only-off");
    Fault::PowerCut.cause(lab, active);
    lab.wait_for_service_on(standby, SERVICE);
    lab.sh(standby, "echo alone >/gldata00/failover && sync /gldata00/failover");
    sleep(STEADY_TIME);
    Fault::RootIsFull.repair(lab, standby);
    lab.set_hypervisor_mode("works");
    lab.boot_all();
    cluster.assert_intact(client);
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_hung_daemon_is_reported_and_restarted_so_that_writes_outlast_its_link() {
    const PID: &str = "cat /run/bricklayer/lockstep-data00/pid";
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    wait_for_status(&cluster, 0, "healthy");
    let has_restarted = format!("[ $({PID}) != {} ]", lab.sh(standby, PID).trim());
    Fault::DaemonHangs.cause(lab, standby);
    let start = Instant::now();
    sleep(Duration::from_secs(14));
    lab.bricklayer(&["status", "-v", &cluster.spec]).exits(2).prints("lockstep daemon");
    Fault::LinkDown("storage").cause(lab, standby);
    lab.wait_until_within(Duration::from_secs(30).saturating_sub(start.elapsed()), standby, &has_restarted);
    cluster.assert_writes_within(active, Duration::from_secs(30));
    Fault::LinkDown("storage").repair(lab, standby);
    cluster.assert_undisturbed(client);
    cluster.lab.keep_for_next_test();
}

/// If both bricks are full at the same moment, neither becomes stale. So the standby's disk is a little smaller.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_volume_that_has_filled_up_resyncs_once_files_are_deleted() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    let is_free = "[ $(df --output=pcent /glvol00 | tr -dc 0-9) -lt 50 ]";
    lab.sh(standby, "fallocate -l 200M /glvol00/other");
    let free = lab.sh(standby, "df -k --output=avail /glvol00 | tr -dc 0-9");
    lab.sh(active, &format!("fallocate -l $(({free} - 4096))k /gldata00/filler"));
    // Only then does the deletion miss the full brick.
    lab.wait_until(active, "grep ' alone current ' /run/bricklayer/lockstep-data00/state");
    Fault::VolumeIsFull.repair(lab, active);
    lab.wait_until_within(Duration::from_secs(120), standby, is_free);
    cluster.wait_until_resynced();
    lab.sh(standby, "rm /glvol00/other");

    Fault::VolumeIsFull.cause(lab, active);
    // By default, a brick writes a file every 30 s, and ends if that fails.
    let kept_full = "timeout 35 sh -c 'while :; do head -c 1M /dev/zero >>/glvol00/other; done' 2>/dev/null";
    lab.sh(active, &format!("{kept_full}; rm /glvol00/other && ! grep 'going down' /var/log/glusterfs/bricks/*"));
    Fault::VolumeIsFull.repair(lab, active);
    cluster.assert_intact(client);
    for node in NODES {
        lab.sh(node, is_free);
    }
    cluster.lab.keep_for_next_test();
}

/// The brick still answers `df`, so its connection is never silent.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_stalled_disk_of_the_standby_does_not_hang_the_service() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    lab.sh(active, "systemd-run --collect --unit=df sh -c 'while sleep 2; do df /gldata00; done'");
    Fault::DiskStalls.cause(lab, standby);
    cluster.assert_writes_within(active, Duration::from_secs(35));
    assert_eq!(lab.current_replica(active, "data00"), active);
    lab.sh(active, "systemctl stop df");
    Fault::DiskStalls.repair(lab, standby);
    cluster.assert_undisturbed(client);
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn containers_and_mappings_keep_the_files_that_they_opened_on_one_replica() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    Fault::LinkDown("storage").cause(lab, standby);
    cluster.assert_writes_within(active, Duration::from_secs(60));
    let writers = [("contained", IN_CONTAINER), ("mapped", WITH_MAPPING)];
    for (name, command) in writers {
        lab.sh(active, &format!("systemd-run --unit={name} {command}"));
        lab.wait_until(active, &format!("test -s /gldata00/{name}"));
    }
    let client = cluster.start_client();
    Fault::LinkDown("storage").repair(lab, standby);
    cluster.wait_for_record(active, "both");
    sleep(STEADY_TIME);
    for (name, _) in writers {
        lab.sh(active, &format!("journalctl -q -u {name}; systemctl is-active {name} && systemctl stop {name}"));
    }
    cluster.assert_undisturbed(client);
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_standby_that_cannot_yield_is_fenced() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    lab.sh(standby, "systemctl stop bricklayer-lockstep-data00");
    Fault::LinkDown("storage").cause(lab, standby);
    cluster.assert_writes_within(active, Duration::from_secs(120));
    lab.sh(active, "journalctl -q -u bricklayer-lockstep-data00 | grep ': fence: '");
    Fault::LinkDown("storage").repair(lab, standby);
    cluster.assert_undisturbed(client);
    cluster.lab.keep_for_next_test();
}

/// Holds the limit in `docs/lockstep.md` to real daemons.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_lock_survives_the_loss_of_one_brick_but_not_of_both_in_turn() {
    const LOCK: &str = "flock --nonblock --conflict-exit-code 9 /gldata00/locked true";
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    lab.sh(active, "systemd-run --unit=locker flock /gldata00/locked sleep 999");
    wait_for("the file is locked", || lab.try_sh(active, LOCK).code == 9);
    survive(&cluster, Fault::BrickDies, (standby, active));
    lab.try_sh(active, LOCK).exits(9);
    survive(&cluster, Fault::BrickDies, (active, standby));
    lab.try_sh(active, LOCK).exits(0);
    lab.sh(active, "systemctl stop locker");
    cluster.lab.keep_for_next_test();
}
