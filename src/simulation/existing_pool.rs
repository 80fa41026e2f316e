//! Checks `apply` on a trusted pool that a user has created, while the spec or the answers show only a part of it.

use std::time::Duration;

use super::harness::{self, ApplyOptions, Interference, RecordingTransport, with_paused_clock};
use super::{cluster_gen, node};
use crate::desired::Spec;
use crate::model::{Allow, Report, Verb, Verdict};
use crate::tools::gluster;
use crate::transport::simulated::{Simulated, World};

const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {node01: {}, node02: {}, node03: {}}
volumes:
  data: {bricks: [node03:/bricks/data/brick], options: {performance.read-ahead: on}}
  new: {bricks: [node01:/bricks/new/brick]}
";
const BRICK: &str = "/bricks/data/brick";

fn spec() -> Spec {
    crate::spec::from_bytes("test.yaml", SPEC.into()).spec.expect("the spec is valid")
}

/// The cluster after a user has started glusterd on all nodes, and has run these `gluster` commands on node03.
fn set_up(commands: &[&str]) -> World {
    let spec = spec();
    let sim = Simulated::new(cluster_gen::blank([&spec]));
    for name in spec.nodes.keys() {
        sim.by_hand(&name.into(), "install-packages", &["debian", "glusterfs-server"]);
        sim.by_hand(&name.into(), "systemctl", &["enable", "--now", "glusterd"]);
    }
    for command in commands {
        sim.advance(Duration::from_secs(1));
        let args: Vec<&str> = ["--mode=script", "--xml"].into_iter().chain(command.split(' ')).collect();
        let output = sim.by_hand(&node("node03"), "gluster", &args);
        assert!(output.stdout.contains("<opRet>0</opRet>"), "{command}: {}", output.stdout);
    }
    sim.advance(Duration::from_secs(30));
    sim.world().clone()
}

/// Applies the spec to `world`. Fails if a command fails or hangs.
fn apply(world: &mut World, interference: Interference) -> Report {
    let (spec, allow, limit) = (&spec(), &Allow::default(), Duration::from_secs(600));
    let options = ApplyOptions { spec, allow, owner: "first", limit, request: None, approval: None };
    with_paused_clock(async {
        let sim = Simulated::new(world.clone()).follow_time().taking_time();
        let transport = RecordingTransport::new(&sim, spec).with_interference(interference);
        let report = harness::apply(&transport, &options, |_| ()).await.expect("there are no faults");
        assert_eq!(transport.log().problems(), Vec::<String>::new());
        world.clone_from(&sim.world());
        report
    })
}

fn has_step(report: &Report, verb: Verb) -> bool {
    report.left.steps.iter().any(|step| step.verb == verb)
}

/// A pool that has volumes gets TLS only with `--allow disruptive`.
#[track_caller]
fn assert_only_tls_is_left(report: &Report) {
    let left: Vec<&str> = report.left.steps.iter().map(|step| &*step.id.0).collect();
    assert_eq!(left, ["tls/test/change-tls"]);
}

/// A pool that knows node03 only by `name`. node03 has just lost power.
fn pool_with_lost_node(name: &str) -> World {
    let create = "volume create data node03:/bricks/data/brick";
    let mut world = set_up(&["peer probe node01", "peer probe node02", create, "volume start data"]);
    let uuid = world.nodes[&node("node03")].glusterd.uuid.clone();
    for glusterd in world.nodes.values_mut().map(|node| &mut node.glusterd) {
        glusterd.peers.iter_mut().filter(|peer| peer.uuid == uuid).for_each(|peer| peer.names = vec![name.to_owned()]);
        name.clone_into(&mut glusterd.volumes[0].bricks[0].host);
    }
    world.cut_power(&node("node03"), None);
    world
}

#[test]
fn a_lost_node_and_its_bricks_are_recognised_under_any_name_with_its_address() {
    for name in ["node03", "10.0.0.3", "node03.example.com"] {
        let mut world = pool_with_lost_node(name);
        world.dns.insert("node03.example.com".to_owned(), "10.0.0.3".to_owned());
        let report = apply(&mut world, Interference::None);
        assert_eq!(report.verdict, Verdict::Blocked, "{name}: {:#?}", report.left.steps);
        assert!(!has_step(&report, Verb::Shape) && !has_step(&report, Verb::Set), "{name}: {:#?}", report.left.steps);
    }
}

#[test]
fn no_command_hangs_on_a_lost_node_that_cannot_be_recognised() {
    let mut world = pool_with_lost_node("unknown.example.com");
    let report = apply(&mut world, Interference::None);
    assert_eq!(report.verdict, Verdict::Blocked, "{:#?}", report.left.steps);
    assert!(!has_step(&report, Verb::Create), "{:#?}", report.left.steps);
}

#[test]
fn no_second_pool_is_created_while_the_node_with_the_volumes_is_off_or_does_not_report_them() {
    let initial = set_up(&["volume create data node03:/bricks/data/brick"]);
    let mut off = initial.clone();
    off.cut_power(&node("node03"), None);
    for (mut world, interference) in
        [(off, Interference::None), (initial, Interference::GarbleReplies(gluster::volumes().command))]
    {
        assert_eq!(apply(&mut world, interference).verdict, Verdict::Blocked);
        assert!(world.nodes.values().all(|node| node.glusterd.peers.is_empty()));
        world.restore();
        assert_only_tls_is_left(&apply(&mut world, Interference::None));
    }
}

#[test]
fn apply_does_not_wait_for_the_heal_of_a_brick_that_is_not_in_the_spec() {
    let create = "volume create data node03:/bricks/data/brick node03:/bricks/data/other";
    let report = apply(&mut set_up(&[create, "volume start data"]), Interference::None);
    assert_eq!(report.verdict, Verdict::Blocked, "{:#?}", report.left.steps);
    assert!(has_step(&report, Verb::Shape));
}

#[test]
fn a_brick_keeps_its_volume_id_while_only_blank_nodes_run_glusterd() {
    let sim = Simulated::new(set_up(&["volume create data node03:/bricks/data/brick"]));
    sim.by_hand(&node("node03"), "systemctl", &["stop", "glusterd"]);
    let mut world = sim.world().clone();
    assert_only_tls_is_left(&apply(&mut world, Interference::None));
}

#[test]
fn a_lost_brick_is_not_replaced_by_an_empty_directory_while_no_glusterd_reports_the_volumes() {
    let sim = Simulated::new(set_up(&["volume create data node03:/bricks/data/brick"]));
    sim.by_hand(&node("node01"), "systemctl", &["stop", "glusterd"]);
    let mut world = sim.world().clone();
    world.node_mut(&node("node03")).filesystem_mut(BRICK).expect("the disk is mounted").directories.remove(BRICK);
    _ = apply(&mut world, Interference::GarbleReplies(gluster::pool().command));
    assert!(!world.nodes[&node("node03")].is_directory(BRICK));
}
