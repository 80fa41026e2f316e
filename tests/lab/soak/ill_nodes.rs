//! Tests a node that is ill, but not dead: the service goes on within a minute, and loses nothing.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::lab::harness::report;
use crate::lab::timing::failover::SERVICE;
use crate::lab::timing::lockstep::bad_sectors::await_status;
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::deploy_with_image;

const MINUTE: Duration = Duration::from_secs(60);
const RECORD: &str = "cat /var/lib/bricklayer/lockstep/data00/record";

/// Causes faults on the active node, and waits until the service writes on the other one.
#[track_caller]
fn move_away(cluster: &Cluster, faults: &[Fault]) {
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let (client, start) = (cluster.start_client(), Instant::now());
    for fault in faults {
        fault.cause(lab, active);
    }
    while lab.owner(standby, SERVICE).as_deref() != Some(standby) {
        assert!(start.elapsed() < MINUTE, "the service has not moved after {faults:?}");
        sleep(Duration::from_secs(1));
    }
    cluster.assert_writes_within(standby, Duration::from_secs(10));
    report(&format!("the service has moved {:.0?} after {faults:?}", start.elapsed()));
    for fault in faults.iter().rev() {
        fault.repair(lab, active);
    }
    cluster.assert_intact(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_leaves_a_node_whose_system_disk_is_read_only_or_hangs() {
    let cluster = deploy_with_image(&[]);
    let before = cluster.lab.sh(cluster.active_and_standby().1, RECORD);
    move_away(&cluster, &[Fault::RootIsReadOnly]);
    assert_eq!(cluster.lab.sh(cluster.active_and_standby().0, RECORD), before, "both replicas stay current");
    move_away(&cluster, &[Fault::RootIsReadOnly, Fault::LinkDown("storage")]);
    move_away(&cluster, &[Fault::RootStalls]);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_survivor_starts_after_its_own_reboot_until_the_node_that_was_declared_off_returns() {
    let cluster = deploy_with_image(&[]);
    let (lab, (lost, survivor)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    lab.set_hypervisor_mode("refuses");
    lab.run(&["unplug", lost, survivor]).exits(0);
    lab.run(&["plug", survivor]).exits(0);
    await_status(&cluster, 2, "cluster recover");
    lab.bricklayer(&["cluster", "recover", "--yes", "--off", lost, &cluster.spec]).exits(0);
    for command in ["cut", "boot"] {
        lab.run(&[command, survivor]).exits(0);
    }
    lab.wait_until_booted(survivor);
    lab.wait_for_service_on(survivor, SERVICE);

    lab.set_hypervisor_mode("works");
    lab.run(&["plug", lost]).exits(0);
    cluster.assert_intact(client);
    lab.sh(survivor, &format!("test ! -e /var/lib/bricklayer/declared-off/{lost}"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_standby_that_keeps_stalling_is_left_behind_and_one_with_an_empty_record_returns() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let (client, start) = (cluster.start_client(), Instant::now());
    Fault::DiskCrawls.cause(lab, standby);
    cluster.wait_for_record(active, active);
    assert!(start.elapsed() < MINUTE, "the standby was left behind after {:?}", start.elapsed());
    await_status(&cluster, 2, &format!("on {standby} has stalled again and again"));
    let alone = lab.sh(active, RECORD);
    sleep(MINUTE);
    assert_eq!(lab.sh(active, RECORD), alone, "it is not taken back while it stalls");
    Fault::DiskCrawls.repair(lab, standby);
    cluster.wait_until_resynced();

    Fault::RecordIsEmptied.cause(lab, standby);
    Fault::Reboot.cause(lab, standby);
    cluster.assert_undisturbed(client);
}
