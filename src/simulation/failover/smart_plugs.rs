//! Checks that no failover relies on a smart plug without proof, and that a node gets the agent of the spec.

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, validate, without_devices};
use crate::model::{Health, NodeFailure, Verdict};
use crate::simulation::node;

const PLUGS: &str =
    "smartPlugs: {password: {file: ./plugs.password}, addresses: {node01: 192.168.7.21, node02: 192.168.7.22}}";
const KEYS: [&str; 2] = ["192.168.7.21 1", "192.168.7.22 1"];

fn deployed() -> Cluster {
    Cluster::deployed(&without_devices(PLUGS))
}

fn swap_addresses(cluster: &mut Cluster) {
    cluster.edit("node01: 192.168.7.21, node02: 192.168.7.22", "node01: 192.168.7.22, node02: 192.168.7.21");
}

#[track_caller]
fn assert_fails_over(cluster: &Cluster) {
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert_eq!(cluster.node_after(NodeFailure::PulledPlug), Some(node("node02")));
}

#[test]
fn proven_plugs_cover_a_pulled_plug_unless_they_are_silent() {
    assert_eq!(validate(&without_devices(PLUGS)), "");
    let cluster = deployed();
    assert_fails_over(&cluster);
    cluster.sim.world().smart_plugs.get_mut(KEYS[0]).unwrap().is_silent = true;
    assert_shows(&cluster.status_text(), &["cannot fail over to node02", "does not answer"]);
    assert_eq!(cluster.node_after(NodeFailure::PulledPlug), None);
}

#[test]
fn a_stuck_relay_is_no_fencing() {
    let cluster = deployed();
    cluster.sim.world().smart_plugs.get_mut(KEYS[0]).unwrap().is_stuck = true;
    assert!(!cluster.sim.by_hand(&node("node02"), "stonith_admin", &["--reboot", "node01"]).success());
}

#[test]
fn swapped_plugs_do_not_replace_a_working_device() {
    let mut cluster = Cluster::deployed(SMALL);
    let plugs = deployed().sim.world().smart_plugs.clone();
    cluster.sim.world().smart_plugs = plugs;
    cluster.set_spec(&without_devices(&format!("{PLUGS}\nfenceDevices: {{hv: {{state: absent}}}}")));
    swap_addresses(&mut cluster);
    assert_shows(&report_text(&cluster.apply()), &["powers node01, but the spec has it for node02"]);
    let cib = cluster.run("node01", "cibadmin -Q");
    assert!(cib.contains(r#"type="fence_virsh""#) && !cib.contains(r#"type="fence_bricklayer_plug""#));
    cluster.edit("node01: 192.168.7.22, node02: 192.168.7.21", "node01: 192.168.7.21, node02: 192.168.7.22");
    cluster.converge();
    assert_fails_over(&cluster);
}

#[test]
fn plugs_that_exchange_their_addresses_are_not_switched_until_the_spec_follows() {
    let mut cluster = deployed();
    let [first, second] = KEYS.map(|key| cluster.sim.world().smart_plugs[key].clone());
    cluster.sim.world().smart_plugs = [(KEYS[0].to_owned(), second), (KEYS[1].to_owned(), first)].into();
    assert_shows(&cluster.status_text(), &["cannot fail over to node02", "powers node02 and not node01"]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), None);
    assert_ne!(cluster.apply().verdict, Verdict::UpToDate);
    swap_addresses(&mut cluster);
    cluster.converge();
    assert_fails_over(&cluster);
}

#[test]
fn apply_measures_a_replaced_plug() {
    let cluster = deployed();
    cluster.sim.world().smart_plugs.get_mut(KEYS[0]).unwrap().mac = "02AB11111111".to_owned();
    assert_shows(&cluster.status_text(), &["is not known to power node01"]);
    cluster.converge();
    assert_fails_over(&cluster);
}

#[test]
fn a_node_that_has_withdrawn_its_proof_cannot_fail_over() {
    let cluster = deployed();
    cluster.change_node("node01", |it| it.put("/var/lib/bricklayer/plugs/node01", "none\n", "644"));
    assert_shows(&cluster.status_text(), &["cannot fail over to node02", "is not known to power node01"]);
}

#[test]
fn removed_plugs_are_no_longer_measured() {
    let mut cluster = deployed();
    cluster.set_spec(&replaced(SMALL, "fenceDevices:", "smartPlugs: {state: absent}\nfenceDevices:"));
    cluster.converge();
    assert_eq!(cluster.file("node01", "/etc/bricklayer/plugs.json"), None);
    assert_fails_over(&cluster);
}

#[test]
fn each_node_gets_the_agent_of_the_spec_again_after_it_has_lost_it() {
    const AGENT: &str = "#!/bin/sh\n# switches a relay\n";
    let mut cluster = Cluster::blank(&replaced(SMALL, "fence_virsh", "fence_relay"));
    cluster.assert_refused(&["add `program: ./fence_relay`"]);
    let device = cluster.spec.fence_devices.values_mut().next().unwrap();
    (device.program, device.program_text) = (Some("./fence_relay".into()), Some(AGENT.to_owned()));
    cluster.converge();
    cluster.change_node("node02", |it| it.files.remove("/usr/sbin/fence_relay"));
    assert_shows(&cluster.status_text(), &["fence_relay is not installed"]);
    cluster.converge();
    assert_eq!(cluster.file("node02", "/usr/sbin/fence_relay").as_deref(), Some(AGENT));
    assert_fails_over(&cluster);
}
