//! Tests `node replace` while a client inserts rows: a node loses its disks, and a new machine replaces it. No row may
//! be lost.

use std::thread::sleep;
use std::time::Instant;

use crate::lab::harness::{Client, Lab, report};
use crate::lab::timing::failover::{
    MAX_OUTAGE, MAX_RESYNC_PAUSE, NODES, SERVICE, STEADY_TIME, VIP, apply_and_assert_recovered, deploy, deploy_on,
};
use crate::lab::timing::lockstep::with_image::WITH_IMAGE;

/// Turns a cluster node into a new machine with the same name: no cluster configuration, and an empty file system for
/// bricks.
pub const REINSTALL: &str = "systemctl disable --now pacemaker corosync glusterd glvol00.mount
    rm -rf /etc/corosync/corosync.conf /etc/corosync/authkey /var/lib/corosync/* /var/lib/pacemaker/cib/*
    rm -rf /etc/bricklayer /usr/local/lib/bricklayer /usr/lib/ocf/resource.d/bricklayer
    systemctl disable --now bricklayer-lockstep-data00
    rm -rf /etc/systemd/system/bricklayer-lockstep-* /var/lib/bricklayer /run/bricklayer
    cd /var/lib/glusterd
    rm -rf glusterd.info options peers vols snaps bitd quotad scrub glustershd ss_brick
    rm -f secure-access /etc/ssl/glusterfs.* /usr/lib/ssl/glusterfs.*
    mkfs.xfs -q -f -i size=512 /dev/vdb
    systemctl enable --now glvol00.mount";

/// Starts a client and turns node02 into a new machine while it inserts rows.
pub fn reinstall_node02_under_load(lab: &Lab) -> Client {
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    lab.sh("node02", REINSTALL);
    sleep(STEADY_TIME);
    client
}

#[track_caller]
pub fn replace_node02(lab: &Lab, spec: &str) {
    let began = Instant::now();
    lab.bricklayer(&["node", "replace", "node02", "--lost", "node02", spec])
        .exits(0)
        .prints("node02 has taken the place of the lost machine");
    report(&format!("replaced in {:.1} s", began.elapsed().as_secs_f64()));
    lab.assert_healed("data00");
}

/// Asserts that the client lost no row, that the database stopped as often as expected and not for long, and that the new
/// replica is complete: the service moves to it.
#[track_caller]
pub fn assert_nothing_lost(lab: &Lab, spec: &str, client: Client, stops: usize) {
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    assert_eq!(log.interruptions(), stops);
    lab.bricklayer(&["node", "drain", "node01", spec]).exits(0);
    assert_eq!(lab.owner("node02", SERVICE).as_deref(), Some("node02"));
    log.assert_no_rows_lost(lab, VIP);
    let pause = log.longest_outage().duration;
    assert!(pause < if stops == 0 { MAX_RESYNC_PAUSE } else { MAX_OUTAGE }, "a pause of {pause:?}");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn replacing_a_lost_node_under_load_loses_no_rows() {
    let (lab, spec) = deploy_on(Lab::up(&NODES), &[WITH_IMAGE]);
    let client = reinstall_node02_under_load(&lab);

    let plan = lab.bricklayer(&["apply", "--yes", "--timeout", "60s", &spec]);
    plan.prints(&format!("run `bricklayer node replace node02 {spec}` if it is a new machine"));
    lab.bricklayer(&["node", "replace", "node02", &spec]).exits(1);
    let refused = lab.bricklayer(&["node", "replace", "node01", "--lost", "node01", &spec]);
    refused.exits(3).prints("of volume data00 is offline");

    replace_node02(&lab, &spec);
    lab.apply(&spec).exits(0);
    assert_eq!(lab.plan(&spec).code, 0);
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    assert_nothing_lost(&lab, &spec, client, 0);
}

/// A new brick path for node02.
pub const NEW_BRICK_PATH: (&str, &str) = ("node02:/glvol00/brick", "node02:/glvol00/brick2");

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn replacing_a_lost_node_with_new_brick_paths_under_load_loses_no_rows() {
    let (lab, _) = deploy(&[]);
    let client = reinstall_node02_under_load(&lab);

    let spec = lab.spec_from("postgres-ha-tuned.yaml", &[NEW_BRICK_PATH]);
    replace_node02(&lab, &spec);
    assert!(lab.gluster("volume info data00").contains("node02m:/glvol00/brick2\n"));
    lab.apply(&spec).exits(0);
    assert_eq!(lab.plan(&spec).code, 0);
    // The database stops once, for the new path.
    assert_nothing_lost(&lab, &spec, client, 1);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn replacing_the_lost_brick_of_the_active_node_under_load_loses_no_rows() {
    let (lab, spec) = deploy(&[]);
    let client = Client::start(&lab, VIP);
    sleep(STEADY_TIME);
    lab.sh("node01", "kill -9 $(pgrep -x glusterfsd); sleep 1; rm -rf /glvol00/brick");
    lab.wait_until("node01", "grep ' node02@' /var/lib/bricklayer/lockstep/data00/record");
    sleep(STEADY_TIME);

    lab.bricklayer(&["node", "replace", "node01", "--lost", "node01", &spec]).exits(0);
    apply_and_assert_recovered(&lab, &spec);
    sleep(STEADY_TIME);
    let log = client.stop();
    log.assert_no_rows_lost(&lab, VIP);
    assert_eq!(log.sessions(), 1, "the client has lost its session");
    assert!(log.longest_outage().duration < MAX_RESYNC_PAUSE, "an outage of {:?}", log.longest_outage().duration);

    // After a restart, the database has only the new brick to read from.
    lab.bricklayer(&["node", "drain", "node02", &spec]).exits(0);
    lab.bricklayer(&["service", "restart", SERVICE, &spec]).exits(0);
    log.assert_no_rows_lost(&lab, VIP);
}
