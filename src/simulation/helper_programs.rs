//! Checks that `apply` repairs a running cluster whose agents lack a program.

use std::time::Duration;

use super::{cluster_gen, harness, node};
use crate::desired::Spec;
use crate::model::{Allow, Verdict};
use crate::transport::simulated::Simulated;

const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: helpers
transport: simulated
nodes: {node01: {id: 1}, node02: {id: 2}}
fenceDevices:
  ipmi:
    agent: fence_ipmilan
    options: {username: admin}
    perNode: {node01: {ip: 192.168.8.101}, node02: {ip: 192.168.8.102}}
services:
  web: {resources: [{ip: {address: 192.168.7.99/24, interface: eth0}}]}
";

/// A deployed cluster whose nodes have lost `package`, and have probed all resources again.
fn deployed_without(package: &str) -> (Spec, Simulated) {
    let spec = crate::spec::from_bytes("helpers.yaml", SPEC.into()).spec.expect("the spec is valid");
    let sim = Simulated::new(cluster_gen::blank([&spec])).follow_time().taking_time();
    assert_eq!(harness::run(&sim, &spec, None).expect("there are no faults").verdict, Verdict::UpToDate);
    for name in ["node01", "node02"].map(node) {
        assert!(sim.world().node_mut(&name).packages.remove(package).is_some(), "{package} was not installed");
        sim.world().cut_power(&name, Some(1000));
    }
    sim.advance(Duration::from_secs(120));
    (spec, sim)
}

/// Asserts that the resource `id` runs on `nodes` nodes, but only after an `apply` without `--allow`.
#[track_caller]
fn assert_repaired(package: &str, id: &str, nodes: usize) {
    let (spec, sim) = deployed_without(package);
    let running = || sim.world().nodes.values().filter(|node| node.resources.contains_key(id)).count();
    assert_eq!(running(), 0);
    let report = harness::run_allowed(&sim, &spec, None, &Allow::default()).expect("there are no faults");
    assert_eq!(report.verdict, Verdict::UpToDate);
    assert_eq!(running(), nodes);
}

#[test]
fn apply_installs_arping_and_starts_the_link_monitor() {
    assert_repaired("iputils-arping", "link-eth0", 2);
}

#[test]
fn apply_installs_ipmitool_and_starts_the_fence_device() {
    assert_repaired("ipmitool", "ipmi-node01", 1);
}
