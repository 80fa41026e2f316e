//! Repeats tests of the gate with other shapes: a second replica set instead of an arbiter, and a quorum device with
//! TLS. `tests/soak/shapes` runs them.

use crate::lab::functional::add_bricks::{FILL, SUMS};
use crate::lab::functional::quorum_device::{assert_three_votes, spec_with_device, start_times};
use crate::lab::harness::{Lab, report};
use crate::lab::soak::variations::membership::NODES;

const ONE_SET: &str = "\
volumes:
  widened: {replica: 2, lockstep: false, bricks: [node01:/glvol00/one, node02:/glvol00/one]}
mounts:
  widened: {volume: widened, path: /mnt/widened}
";

const TWO_SETS: &str = "\
volumes:
  widened:
    replica: 2
    lockstep: false
    bricks: [node01:/glvol00/one, node02:/glvol00/one, node01:/glvol00/two, node02:/glvol00/two]
mounts:
  widened: {volume: widened, path: /mnt/widened}
";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn adding_a_replica_set_keeps_all_files() {
    let lab = Lab::up(&["node01", "node02"]);
    let spec = lab.spec(&["node01", "node02"], ONE_SET);
    lab.apply(&spec).exits(0);
    let within = |node, words: &str| lab.sh(node, &format!("cd /mnt/widened && {words}"));
    within("node01", FILL);
    let before = within("node01", SUMS);

    let spec = lab.spec(&["node01", "node02"], TWO_SETS);
    let plan = lab.plan(&spec);
    assert_eq!(plan.risky(), Vec::<&str>::new());
    plan.assert_change("volume/widened/grow", "shape", "replica 2", "2 x replica 2");
    lab.apply(&spec).exits(0);
    assert!(lab.gluster("volume info widened").contains("Number of Bricks: 2 x 2 = 4"));
    lab.assert_healed("widened");
    for node in ["node01", "node02"] {
        assert_eq!(within(node, SUMS), before);
    }
    lab.apply(&spec).exits(0).prints("no changes");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_tls_quorum_device_waits_for_certificates_and_a_change_restarts_only_its_daemon() {
    let lab = Lab::up(&NODES);
    lab.run(&["qnetd", "on"]).exits(0);
    let spec = spec_with_device(&lab, "required");
    lab.apply(&spec).exits(3).prints("corosync-qdevice-net-certutil -Q -n lab admin");
    for node in NODES {
        assert_ne!(lab.try_sh(node, "systemctl is-active corosync").code, 0, "half a cluster");
    }
    lab.run(&["qnetd", "certify", "lab", "node01", "node02"]).exits(0);
    lab.apply(&spec).exits(0);
    assert_three_votes(&lab);
    for node in NODES {
        lab.sh(node, "corosync-qdevice-tool -sv | grep -q 'TLS active:.*Yes'");
    }
    lab.apply(&spec).exits(0).prints("no changes");

    let before = start_times(&lab);
    let spec = spec_with_device(&lab, "off");
    lab.apply(&spec).exits(0);
    assert_three_votes(&lab);
    for node in NODES {
        lab.sh(node, "corosync-qdevice-tool -sv | grep -q 'TLS active:.*No'");
    }
    lab.apply(&spec).exits(0).prints("no changes");
    assert_eq!(start_times(&lab), before, "Corosync or Pacemaker was restarted");
    report("changing the device restarts only its daemon");
}
