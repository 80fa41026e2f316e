//! Checks the sentence of `status` for single damages, and that each of them does prevent the failover.

use super::cluster::{Cluster, assert_shows};
use super::shapes::{Fencing, Layout, PAIR, Shape};
use crate::model::NodeFailure;
use crate::simulation::node;
use crate::transport::simulated::{FenceMode, Machine};

#[track_caller]
fn assert_gap(cluster: &Cluster, to: &Machine, reason: &str) {
    assert_shows(&cluster.status_text(), &["degraded", &format!("cannot fail over to {to}: {reason}")]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), None);
}

/// A cluster of three nodes, and the two that do not run the service.
fn with_two_candidates() -> (Cluster, [Machine; 2]) {
    let cluster = Shape(Layout::ThreeReplicas, Fencing::Hypervisor).deployed();
    let active = cluster.active_node();
    let others = cluster.spec.nodes.keys().map(Machine::from).filter(|name| Some(name) != active.as_ref());
    let others: Vec<Machine> = others.collect();
    (cluster, others.try_into().unwrap())
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_negative_total_score_keeps_a_service_off_a_node() {
    let expression = r##"<expression id="e" attribute="#uname" operation="ne" value="node01"/>"##;
    let rule = format!(r#"<rule id="r" score="-INFINITY">{expression}</rule>"#);
    for constraint in [
        r#"<rsc_location id="by-hand" rsc="db" node="node02" score="-900000"/>"#.to_owned(),
        format!(r#"<rsc_location id="by-hand" rsc="db">{rule}</rsc_location>"#),
    ] {
        let cluster = PAIR.deployed();
        cluster.replace_in_cib("</constraints>", &format!("{constraint}</constraints>"));
        assert_gap(&cluster, &node("node02"), "the constraint by-hand keeps it off node02");
    }
}

#[test]
fn a_node_whose_monitored_link_is_down_cannot_take_over() {
    let cluster = PAIR.deployed();
    cluster.change_node("node02", |node| node.unplugged.insert("eth0".to_owned()));
    cluster.pass(15);
    assert_gap(&cluster, &node("node02"), "eth0 has no link on node02");
}

#[test]
fn a_node_cannot_take_over_from_the_moment_its_corosync_dies() {
    let cluster = PAIR.deployed();
    simulator::kill_corosync(&mut cluster.sim.world(), &node("node02"));
    assert_gap(&cluster, &node("node02"), "corosync.service does not run on node02");
}

#[test]
fn a_dead_corosync_on_the_active_node_does_not_hide_that_the_quorum_device_is_off() {
    let cluster = Shape(Layout::PairWithQuorumDevice { lockstep: true }, Fencing::Watchdog).deployed();
    cluster.sim.world().qnetd_off = true;
    simulator::kill_corosync(&mut cluster.sim.world(), &node("node01"));
    assert_gap(&cluster, &node("node02"), "the cluster has no quorum without node01");
}

#[test]
fn a_node_without_glusterd_cannot_take_over() {
    let cluster = Shape(Layout::Pair { lockstep: false }, Fencing::Hypervisor).deployed();
    cluster.run("node02", "systemctl stop glusterd");
    assert_gap(&cluster, &node("node02"), "glusterd does not run on node02");
}

#[test]
fn a_brick_that_the_node_does_not_reach_does_not_count() {
    let (cluster, [first, second]) = with_two_candidates();
    cluster.sim.world().cut_network(&first, &second, 1, None);
    cluster.pass(30);
    assert_gap(&cluster, &first, "volume data has too few working bricks");
}

#[test]
fn two_replicas_without_lockstep_need_the_first_fence_level() {
    let cluster = Shape(Layout::Pair { lockstep: false }, Fencing::ControllerThenSwitch).deployed();
    cluster.sim.world().fence_modes.insert("ipmi-node01".to_owned(), FenceMode::Hangs);
    assert_gap(&cluster, &node("node02"), "only a later fence level can switch node01 off");
}

#[test]
fn a_third_node_that_cannot_fence_prevents_the_takeover_because_pacemaker_may_choose_it() {
    let (cluster, [first, second]) = with_two_candidates();
    cluster.change_node(first.as_str(), |node| node.files.remove("/etc/bricklayer/secrets/hv.identity_file"));
    assert_shows(&cluster.status_text(), &[&format!("cannot fail over to {second}: {first} cannot fence")]);
}
