//! Checks that one `apply` restores a cluster of any volume type after a brick has died and the active node has rebooted.
//!
//! The rebooted node has writes that the dead brick lacks. It must not wait for that brick while `apply` waits for it.

use super::harness::{self, ApplyOptions, RecordingTransport, with_paused_clock};
use super::{cluster_gen, node};
use crate::desired::Spec;
use crate::model::{Allow, Verdict};
use crate::transport::simulated::{Active, Simulated};

const TWO_REPLICAS: &str = "replica: 2, lockstep: false, bricks: [node01:/data/brick, node02:/data/brick]";
const THREE_BRICKS: &str = "bricks: [node01:/data/brick, node02:/data/brick, node03:/data/brick]";
const BRICK: &str = "/data/brick";
const STARTS: [&str; 2] = ["onBoot", "afterHeal"];

/// A service on `volume` that prefers node01. The cluster has node03 only if that has a brick.
fn spec_text(volume: &str, start: &str) -> String {
    let (node03, plug) = if volume.contains("node03") { ("node03: {id: 3}", "node03: vm3") } else { ("", "") };
    format!(
        "apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {{node01: {{id: 1}}, node02: {{id: 2}}, {node03}}}
corosync: {{token: 3s, start: {start}}}
volumes:
  data: {{{volume}}}
mounts:
  data: {{image: false, volume: data, path: /mnt/data}}
fenceDevices:
  hypervisor:
    agent: fence_virsh
    options: {{ip: 192.168.8.1, username: root}}
    plugs: {{node01: vm1, node02: vm2, {plug}}}
failoverDomains:
  home: {{ordered: true, restricted: true, failback: true, nodes: {{node01: 1, node02: 2}}}}
services:
  files: {{failoverDomain: home, resources: [{{mount: data}}]}}
"
    )
}

fn parse(text: &str) -> Spec {
    let loaded = crate::spec::from_bytes("test.yaml", text.into());
    loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings))
}

/// Applies the specs one after the other to blank machines.
fn deploy(specs: &[&Spec]) -> Simulated {
    let sim = Simulated::new(cluster_gen::blank(specs.iter().copied())).follow_time().taking_time();
    for spec in specs {
        let report = harness::run(&sim, spec, None).expect("there are no faults");
        assert_eq!(report.verdict, Verdict::UpToDate, "{report:?}");
    }
    sim
}

/// Kills the brick on node02, writes without it, and cuts the power of node01, which boots again.
fn kill_brick_and_reboot(sim: &Simulated) {
    let mut world = sim.world();
    world.kill_brick(&node("node02"), BRICK);
    world.write_files("data", 10).expect("enough bricks are left");
    world.advance(1500);
    world.cut_power(&node("node01"), Some(20_000));
    (0..90).for_each(|_| world.advance(1000));
}

fn runs_glusterd(sim: &Simulated, name: &str) -> bool {
    sim.world().nodes[&node(name)].units["glusterd.service"].active == Active::Active
}

/// Applies the spec without risky steps. No command may fail or be useless, and the service must run afterwards.
#[track_caller]
fn apply(sim: &Simulated, spec: &Spec) -> Verdict {
    let (allow, limit) = (&Allow::default(), std::time::Duration::from_secs(600));
    let options = ApplyOptions { spec, allow, owner: "test", limit, request: None, approval: None };
    let transport = RecordingTransport::new(sim, spec);
    let report = with_paused_clock(harness::apply(&transport, &options, |_| ())).expect("there are no faults");
    assert_eq!(transport.log().problems(), [""; 0]);
    let mut world = sim.world();
    (0..30).for_each(|_| world.advance(1000));
    let is_mounted = world.nodes[&node("node01")].mounts.contains_key("/mnt/data");
    assert!(is_mounted, "the service does not run after\n{}{report:?}", transport.log().transcript());
    report.verdict
}

#[track_caller]
fn assert_recovers(volume: &str, guard_waits: bool) {
    for start in STARTS {
        let spec = parse(&spec_text(volume, start));
        let sim = deploy(&[&spec]);
        kill_brick_and_reboot(&sim);
        assert_eq!(runs_glusterd(&sim, "node01"), !guard_waits, "{start}");
        let has_joined = sim.world().nodes[&node("node01")].pacemaker.daemon.is_some();
        assert!(has_joined || guard_waits, "{start}: node01 waits for a heal that cannot begin");
        assert_eq!(apply(&sim, &spec), Verdict::UpToDate, "{start}");
    }
}

#[test]
fn two_replicas_without_lockstep_recover() {
    assert_recovers(TWO_REPLICAS, true);
}

#[test]
fn three_replicas_recover() {
    assert_recovers(&format!("replica: 3, {THREE_BRICKS}"), false);
}

#[test]
fn three_replicas_without_client_quorum_recover() {
    assert_recovers(&format!("replica: 3, options: {{cluster.quorum-type: none}}, {THREE_BRICKS}"), false);
}

#[test]
fn a_volume_with_an_arbiter_recovers() {
    assert_recovers(&format!("replica: 3, arbiter: 1, {THREE_BRICKS}"), false);
}

#[test]
fn a_dispersed_volume_recovers() {
    assert_recovers(&format!("disperse: 3, redundancy: 1, {THREE_BRICKS}"), false);
}

#[test]
fn a_volume_that_got_its_arbiter_later_recovers() {
    let with_arbiter = format!("replica: 3, arbiter: 1, {THREE_BRICKS}");
    let text = spec_text(&with_arbiter, "onBoot");
    let (before, spec) = (parse(&text.replace(&with_arbiter, TWO_REPLICAS)), parse(&text));
    let sim = deploy(&[&before, &spec]);
    kill_brick_and_reboot(&sim);
    assert!(runs_glusterd(&sim, "node01"), "the guard of the two replicas is still installed");
    assert_eq!(apply(&sim, &spec), Verdict::UpToDate);
}

#[test]
fn two_replicas_that_wait_for_the_switch_to_lockstep_recover() {
    let text = spec_text(TWO_REPLICAS, "onBoot");
    let sim = deploy(&[&parse(&text)]);
    kill_brick_and_reboot(&sim);
    apply(&sim, &parse(&text.replace("lockstep: false", "lockstep: true")));
}

#[test]
fn two_nodes_that_each_wait_for_a_brick_of_the_other_recover() {
    let logs = TWO_REPLICAS.replace("/data/", "/logs/");
    let text = spec_text(TWO_REPLICAS, "onBoot")
        .replace("mounts:\n", &format!("  logs: {{{logs}}}\nmounts:\n  logs: {{volume: logs, path: /mnt/logs}}\n"))
        .replace("{mount: data}", "{mount: data}, {mount: logs}");
    let spec = parse(&text);
    let sim = deploy(&[&spec]);
    let mut world = sim.world();
    for (volume, name) in [("data", "node02"), ("logs", "node01")] {
        world.kill_brick(&node(name), &format!("/{volume}/brick"));
        world.write_files(volume, 10).expect("one brick is left");
    }
    for name in ["node01", "node02"] {
        world.cut_power(&node(name), Some(20_000));
    }
    (0..90).for_each(|_| world.advance(1000));
    drop(world);
    assert!(!runs_glusterd(&sim, "node01") && !runs_glusterd(&sim, "node02"));
    assert_eq!(apply(&sim, &spec), Verdict::UpToDate);
}
