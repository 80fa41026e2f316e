//! Tests the heal gate of two replicas without lockstep, which prevents a service from starting on a stale replica.
//! `soak/heal_gate` has more of these tests.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::{Lab, TUNED_SPEC};
use crate::lab::timing::failover::{NODES, SERVICE, VIP, deploy_on};
use crate::lab::timing::lockstep::cluster::WITHOUT_LOCKSTEP;

/// A spec edit that lets a node join before it is healed, so only the stale-replica check keeps the service off it.
pub const JOIN_AT_BOOT: (&str, &str) = ("token: 3s, start: afterHeal", "token: 3s");
/// Options that enable automatic healing.
const SELF_HEAL_OPTIONS: [&str; 4] = ["self-heal-daemon", "data-self-heal", "entry-self-heal", "metadata-self-heal"];
/// Daemons that start when a node boots.
pub const DAEMONS: &str = "glusterd corosync pacemaker";
/// The heal gate's resource agents report within this time that a replica has become stale or up to date.
pub const GATE_UPDATE_TIME: Duration = Duration::from_secs(15);

/// Deploys `postgres-ha-tuned.yaml` with these edits and without lockstep, which the saved volume has.
pub fn deploy_without_lockstep(edits: &[(&str, &str)]) -> (Lab, String) {
    let edits = [&[WITHOUT_LOCKSTEP], edits].concat();
    deploy_on(Lab::reuse(TUNED_SPEC, &edits).unwrap_or_else(|| Lab::up(&NODES)), &edits)
}

fn set_self_heal(lab: &Lab, how: &str) {
    for option in SELF_HEAL_OPTIONS {
        lab.gluster(&format!("volume set data00 cluster.{option} {how}"));
    }
}

/// Asserts that the service stays stopped for a while and that `status` prints `sentence`.
#[track_caller]
pub fn assert_service_waits(lab: &Lab, spec: &str, on: &str, sentence: &str) {
    for _ in 0..GATE_UPDATE_TIME.as_secs() {
        assert_eq!(lab.owner(on, SERVICE), None);
        assert!(!lab.is_mounted(on, "data00", "/gldata00"), "{on} has mounted a stale replica");
        sleep(Duration::from_secs(1));
    }
    lab.bricklayer(&["status", "-v", spec]).exits(2).prints(sentence);
}

/// Asks node `on` whether Pacemaker's attributes mark the replica of `node` as safe to start services from.
pub fn gate_is_open(lab: &Lab, on: &str, node: &str) -> bool {
    lab.sh(on, &format!("attrd_updater -n healgate-data00 -N {node} -Q")).contains("value=\"1\"")
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_never_starts_on_a_stale_replica() {
    let (lab, spec) = deploy_without_lockstep(&[JOIN_AT_BOOT]);
    assert!(gate_is_open(&lab, "node02", "node01") && gate_is_open(&lab, "node02", "node02"));
    set_self_heal(&lab, "off");
    // node01 boots within seconds. Its brick must stay off until the rows are written.
    lab.sh("node01", "systemctl disable glusterd");
    lab.sync_configuration(&["node01", "node02"]);
    lab.run(&["cut", "node01"]).exits(0);
    lab.wait_for_service_on("node02", SERVICE);
    lab.psql(VIP, "CREATE TABLE missed AS SELECT generate_series(1, 1000) AS n");

    // The failover domain prefers node01, which is back but misses a thousand rows.
    lab.wait_until_booted("node01");
    lab.sh("node01", "systemctl enable --now glusterd");
    lab.wait_until("node01", "crm_mon -1 | grep -q 'Online: . node01 node02 .'");
    sleep(GATE_UPDATE_TIME);
    assert!(!gate_is_open(&lab, "node02", "node01"));
    assert_eq!(lab.owner("node02", SERVICE).as_deref(), Some("node02"));

    // node02, the only node with these rows, is fenced and does not join again by itself.
    lab.sh("node02", &format!("systemctl disable {DAEMONS}"));
    lab.sync_configuration(&["node01", "node02"]);
    lab.run(&["cut", "node02"]).exits(0);
    lab.wait_until_fenced("node01", "node02");
    assert_service_waits(&lab, &spec, "node01", "the replica of volume data00 on node01 may be stale");

    lab.wait_until_booted("node02");
    lab.sh("node02", &format!("systemctl enable --now {DAEMONS}"));
    lab.wait_for_service_on("node02", SERVICE);
    set_self_heal(&lab, "on");
    lab.wait_for_service_on("node01", SERVICE);
    lab.assert_healed_after_move();
    assert_eq!(lab.psql(VIP, "SELECT count(*) FROM missed").trim(), "1000");
    for option in SELF_HEAL_OPTIONS {
        lab.gluster(&format!("volume reset data00 cluster.{option}"));
    }
    lab.sync_configuration(&["node01", "node02"]);
    lab.keep_for_next_test();
}
