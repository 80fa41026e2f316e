//! Checks `status` and the requests while a lockstep volume has only one current replica.

use super::*;
use crate::model::{Risk, ServicePhase};
use crate::view::metrics::{self, ClusterMetrics, ClusterSample, Metrics};

/// The node that runs the service, and the other one.
pub(super) fn roles(sim: &Simulated) -> (&'static str, &'static str) {
    if mount(sim).expect("the service runs").0 == NODES[0] { (NODES[0], NODES[1]) } else { (NODES[1], NODES[0]) }
}

/// Cuts the power of a node, and lets the cluster fence it. It stays off.
fn lose(sim: &Simulated, name: &str) {
    let mut world = sim.world();
    world.fence_modes.insert("kvmhost01".to_owned(), simulator::FenceMode::OnlyOff);
    world.cut_power(&node(name), None);
    world.advance(60_000);
}

/// Lets the standby miss so many writes that its resync takes a minute, and boots it again.
pub(super) fn outdate_standby(sim: &Simulated) {
    let (_, standby) = roles(sim);
    lose(sim, standby);
    let mut world = sim.world();
    world.write_files("data00", 3000).unwrap();
    world.boot(&node(standby));
    world.advance(15_000);
}

fn current(status: &Status) -> Vec<&str> {
    let replicas = &status.volumes[0].lockstep.as_ref().unwrap().replicas;
    replicas.iter().filter(|replica| replica.current == Some(true)).map(|replica| replica.node.as_str()).collect()
}

#[track_caller]
fn assert_reason(status: &Status, reason: &str) {
    assert!(status.because.iter().any(|why| why.contains(reason)), "{:#?}", status.because);
    assert_eq!(status.health, Health::Degraded);
}

#[test]
fn the_service_fails_over_and_the_lost_replica_is_resynced_when_it_returns() {
    let (spec, sim) = deployed();
    let (active, standby) = roles(&sim);
    lose(&sim, active);
    sim.world().write_files("data00", 100).unwrap();
    let alone = status(&sim, &spec);
    assert_eq!((roles(&sim).0, current(&alone)), (standby, vec![standby]));
    assert_reason(&alone, &format!("only the replica of volume data00 on {standby} is current since 2026-01-01 00:0"));
    assert_reason(&alone, "so service service01 runs on one replica");
    let sample = ClusterSample::new(alone, &plan(&sim, &spec, None));
    let clusters = vec![ClusterMetrics { cluster: &spec.cluster, observed: Some(&sample), reconciles: None }];
    let text = metrics::text(&Metrics { clusters, ..Metrics::default() });
    for expected in [format!("node=\"{active}\"}} 0"), format!("node=\"{standby}\"}} 1")] {
        let is_sample = |line: &str| line.starts_with("bricklayer_replica_current{") && line.ends_with(&expected);
        assert!(text.lines().any(is_sample), "{text}");
    }
    assert!(text.contains("\nbricklayer_volume_alone_since_timestamp_seconds{"), "{text}");

    sim.world().boot(&node(active));
    fulfil(&sim, &spec, None);
    let after = status(&sim, &spec);
    assert_eq!((after.health, current(&after)), (Health::Healthy, NODES.to_vec()));
    assert_eq!(files(&sim, active), files(&sim, standby));
}

#[test]
fn an_empty_heal_index_is_no_evidence_of_a_resync() {
    let (spec, sim) = deployed();
    let (active, standby) = roles(&sim);
    lose(&sim, standby);
    // The node returns without its daemon, and has missed no write.
    sim.world().node_mut(&node(standby)).units.get_mut(UNIT).unwrap().wanted_by = None;
    sim.world().boot(&node(standby));
    sim.world().advance(30_000);
    let status = status(&sim, &spec);
    assert_eq!(status.volumes[0].heal_pending, Some(0));
    assert_reason(&status, &format!("the lockstep daemon of volume data00 does not run on {standby}"));
    assert!(plan(&sim, &spec, None).steps.iter().any(|step| step.id.0 == "volume/data00/heal"));
    fulfil(&sim, &spec, Some(Request::Disable(node("service01"))));
    for request in [Request::Drain(node(active)), Request::Fence(node(active), None)] {
        assert_blocked(&plan(&sim, &spec, Some(request)), "the only current replica");
    }
    fulfil(&sim, &spec, None);
    fulfil(&sim, &spec, Some(Request::Drain(node(active))));
}

#[test]
fn the_service_moves_to_an_outdated_replica_only_after_the_resync() {
    let (spec, sim) = deployed();
    let (active, standby) = roles(&sim);
    outdate_standby(&sim);
    assert_blocked(&plan(&sim, &spec, Some(Request::Drain(node(active)))), "may be stale");
    fulfil(&sim, &spec, Some(Request::Relocate(node("service01"), node(standby))));
    assert_eq!((roles(&sim).0, current(&status(&sim, &spec))), (standby, NODES.to_vec()));
}

#[test]
fn a_drained_or_replaced_node_joins_first_and_is_then_resynced() {
    let (spec, sim) = deployed();
    let (active, standby) = roles(&sim);
    fulfil(&sim, &spec, Some(Request::Drain(node(active))));
    sim.world().advance(2000);
    sim.world().write_files("data00", 500).unwrap();
    assert_eq!(current(&status(&sim, &spec)), [standby]);
    fulfil(&sim, &spec, Some(Request::Resume(node(active))));
    assert_eq!(status(&sim, &spec).health, Health::Healthy);

    lose(&sim, active);
    reinstall(&sim, &spec, active);
    fulfil(&sim, &spec, Some(Request::Replace(node(active))));
    assert_eq!((files(&sim, active), current(&status(&sim, &spec))), (files(&sim, standby), NODES.to_vec()));
}

#[test]
fn a_replaced_node_gets_the_bricks_of_all_sets_before_the_resync() {
    let spec = spec_with(&[("node02:/glvol00/brick]", "node02:/glvol00/brick, node02:/glvol01/b, node01:/glvol01/b]")]);
    let sim = deploy(&spec);
    let (_, standby) = roles(&sim);
    sim.world().write_files("data00", 200).unwrap();
    lose(&sim, standby);
    reinstall(&sim, &spec, standby);
    fulfil(&sim, &spec, Some(Request::Replace(node(standby))));
    assert_eq!(status(&sim, &spec).health, Health::Healthy);
}

#[test]
fn apply_starts_a_killed_brick_and_waits_for_its_resync() {
    for name in NODES {
        let (spec, sim) = deployed();
        let before = mount(&sim);
        sim.world().kill_brick(&node(name), BRICK);
        assert!(
            sim.world().write_files("data00", 1).is_err(),
            "one brick acknowledges nothing before the record says so"
        );
        sim.world().advance(2000);
        sim.world().write_files("data00", 100).unwrap();
        assert!(!current(&status(&sim, &spec)).contains(&name));
        apply_approved(&sim, &spec, &Allow::default());
        assert_eq!((mount(&sim), files(&sim, NODES[0])), (before, files(&sim, NODES[1])));
    }
}

pub(super) fn reinstall(sim: &Simulated, spec: &Spec, name: &str) {
    let blank = cluster_gen::blank([spec]).nodes.remove(&node(name)).unwrap();
    sim.world().nodes.insert(node(name), blank);
}

fn files(sim: &Simulated, name: &str) -> u64 {
    sim.world().nodes[&node(name)].directory(BRICK).unwrap().files
}

#[track_caller]
fn assert_waits(sim: &Simulated, spec: &Spec, reason: &str) {
    let status = status(sim, spec);
    assert_eq!((status.manager.as_ref().unwrap().services[0].state, mount(sim)), (Some(ServicePhase::Waiting), None));
    assert_reason(&status, reason);
}

#[test]
fn a_service_waits_for_the_only_current_replica_until_it_is_recovered() {
    let (spec, sim) = deployed();
    let (active, standby) = roles(&sim);
    let recover = Some(Request::Recover(node("service01"), node(standby)));
    assert_blocked(&plan(&sim, &spec, recover.clone()), "service service01 runs on");
    outdate_standby(&sim);
    lose(&sim, active);
    assert_waits(&sim, &spec, &format!("the only current replica of volume data00 is on {active}"));
    let replaced = simulate(sim.world().clone());
    reinstall(&replaced, &spec, active);
    assert_blocked(&plan(&replaced, &spec, Some(Request::Replace(node(active)))), "the only current replica");

    let refused = harness::run_allowed(&sim, &spec, recover.clone(), &Allow([Risk::Disruptive].into())).unwrap();
    assert_blocked(&refused.left, "it is destructive");
    fulfil(&sim, &spec, recover);
    assert_eq!((roles(&sim).0, sim.world().volume("data00").unwrap().bricks.len()), (standby, 2));
    sim.world().boot(&node(active));
    fulfil(&sim, &spec, None);
    assert_eq!((roles(&sim).0, current(&status(&sim, &spec))), (standby, NODES.to_vec()));
}

#[test]
fn a_node_that_boots_alone_waits_until_it_is_recovered() {
    let (spec, sim) = deployed();
    sim.world().cut_power(&node("node01"), None);
    lose(&sim, "node02");
    sim.world().boot(&node("node01"));
    sim.world().advance(60_000);
    assert_reason(&status(&sim, &spec), "node01 waits for node02");
    assert_eq!(current(&status(&sim, &spec)), [""; 0]);
    let confirmed = simulate(sim.world().clone());
    fulfil(&confirmed, &spec, Some(Request::ConfirmOff(node("node02"))));
    confirmed.world().advance(30_000);
    assert_waits(&confirmed, &spec, "node01 has started without node02");

    fulfil(&sim, &spec, Some(Request::Recover(node("service01"), node("node01"))));
    assert_eq!(roles(&sim).0, "node01");
}
