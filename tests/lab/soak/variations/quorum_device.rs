//! Tests a quorum device with TLS. The gate tests one without.

use crate::lab::functional::quorum_device::{assert_three_votes, spec_with_device, start_times};
use crate::lab::harness::{Lab, report};
use crate::lab::soak::variations::membership::NODES;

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
