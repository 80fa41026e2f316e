//! Checks the plans for images: their creation and growth, what is refused, and moves that are interrupted anywhere.

use std::time::Duration;

use super::cluster::{Cluster, assert_shows, replaced, report_text, validate};
use crate::model::{Health, NodeFailure, Request, Verdict};
use crate::simulation::{cluster_gen, migration, node};
use crate::transport::simulated::Schedule;

const QUICKSTART: &str = include_str!("../../../specs/quickstart.yaml");
const PATH: &str = "    path: /data\n";
const IMAGE: &str = "    image: {size: 1GiB}\n";

fn plain() -> String {
    replaced(QUICKSTART, ", identity_file: /etc/cluster/fence_virsh_key", "")
}

fn with_image() -> String {
    replaced(&plain(), PATH, &format!("{PATH}{IMAGE}"))
}

/// The paths of the databases on a brick, and whether it has an image.
fn on_brick(cluster: &Cluster, name: &str) -> (Vec<String>, bool) {
    cluster.change_node(name, |node| {
        let brick = node.directory("/bricks/data/brick").unwrap();
        (brick.databases.keys().cloned().collect(), brick.image.is_some())
    })
}

fn in_image() -> (Vec<String>, bool) {
    (vec![".bricklayer-image/outline/pgsql".to_owned()], true)
}

#[test]
fn a_new_image_fails_over_grows_and_never_shrinks() {
    let mut cluster = Cluster::deployed(&with_image());
    assert_eq!(on_brick(&cluster, "node02"), in_image());
    assert_eq!(cluster.status().health, Health::Healthy);
    assert_eq!(cluster.node_after(NodeFailure::Crash), Some(node("node02")));
    cluster.edit("1GiB", "1536MiB");
    cluster.converge();
    assert_eq!(cluster.status().volumes[0].image.as_ref().map(|image| image.size), Some(1536 << 20));
    cluster.edit("1536MiB", "1GiB");
    cluster.assert_refused(&["cannot shrink to 1GiB", "write `size: 1536MiB`"]);
    cluster.edit("1GiB", "3GiB");
    cluster.assert_refused(&["needs 1.5 GiB more"]);
}

#[test]
fn a_brick_that_does_not_sync_and_a_missing_agent_are_reported_and_repaired() {
    let cluster = Cluster::deployed(&with_image());
    cluster.change_node("node02", |node| {
        node.directory_mut("/bricks/data/brick").unwrap().syncs_shards = false;
        node.files.remove("/usr/lib/ocf/resource.d/bricklayer/image");
    });
    assert_shows(&cluster.status_text(), &["degraded", "a power cut can undo writes", "cannot fail over to node02"]);
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy);
}

#[test]
fn a_replaced_node_gets_the_image() {
    let cluster = Cluster::deployed(&with_image());
    cluster.sim.world().reinstall(&node("node02"));
    cluster.sim.world().give_storage(&node("node02"), "/dev/vdb", "/bricks/data");
    cluster.pass(60);
    let report = cluster.request(Request::Replace(node("node02")));
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    assert_eq!(on_brick(&cluster, "node02"), in_image());
    assert!(cluster.change_node("node02", |node| node.directory("/bricks/data/brick").unwrap().syncs_shards));
}

#[test]
fn an_arbiter_is_added_and_removed_again() {
    let pair = with_image();
    let mut cluster = Cluster::deployed(&pair);
    let three = replaced(&pair, "  node02: {id: 2}\n", "  node02: {id: 2}\n  node03: {id: 3}\n");
    let three = replaced(&three, "node02: vm02", "node02: vm02, node03: vm03");
    let three = replaced(&three, "  db:\n", "  db:\n    failoverDomain: pair\n")
        + "failoverDomains: {pair: {restricted: true, nodes: {node01: 1, node02: 1}}}\n";
    let (last, arbiter) = ("      - node02:/bricks/data/brick\n", "node03:/bricks/data/brick");
    let grown = replaced(&three, last, &format!("{last}      - {arbiter}\n"));
    cluster.set_spec(&replaced(&grown, "    replica: 2\n", "    replica: 3\n    arbiter: 1\n"));
    let mut blank = cluster_gen::blank([&cluster.spec]);
    cluster.sim.world().nodes.extend(blank.nodes.pop_last());
    cluster.sim.world().dns = blank.dns;
    assert_shows(&cluster.plan_text(), &["service db must stop for it"]);
    cluster.converge();
    assert_eq!((cluster.status().health, cluster.status().volumes[0].lockstep.is_some()), (Health::Healthy, false));
    cluster.set_spec(&replaced(&three, last, &format!("{last}    absentBricks: [{arbiter}]\n")));
    cluster.converge();
    assert_eq!((cluster.status().health, cluster.status().volumes[0].lockstep.is_some()), (Health::Healthy, true));
    assert_eq!(on_brick(&cluster, "node02"), in_image());
}

#[test]
fn a_lost_image_is_not_replaced_with_an_empty_one() {
    let cluster = Cluster::deployed(&with_image());
    cluster.change_nodes(|node| node.directory_mut("/bricks/data/brick").unwrap().image = None);
    cluster.assert_refused(&["no brick has it"]);
    assert_shows(&cluster.status_text(), &["degraded", "has the header of its image"]);
}

#[test]
fn nobody_else_mounts_the_volume_before_the_files_have_left_its_image() {
    let mut cluster = Cluster::deployed(&with_image());
    cluster.set_spec(&replaced(&plain(), "      - mount: data\n      - postgresql: {dataDir: /data/pgsql}\n", ""));
    cluster.assert_refused(&["no service lists mount data"]);
}

/// After each interruption, the user either goes on or changes their mind.
#[test]
fn a_move_can_be_interrupted_and_reversed_at_any_time() {
    let sides = [(plain(), (vec!["pgsql".to_owned()], false)), (with_image(), in_image())];
    for (from, to) in [(&sides[0], &sides[1]), (&sides[1], &sides[0])] {
        let mut start = Cluster::deployed(&from.0);
        start.set_spec(&to.0);
        for seconds in (1..30).step_by(4) {
            let interrupted = start.clone();
            _ = interrupted.reconcile(None, Duration::from_secs(seconds), Schedule::none());
            for (text, expected) in [from, to] {
                let mut cluster = interrupted.clone();
                cluster.set_spec(text);
                cluster.converge();
                assert_eq!(&on_brick(&cluster, "node02"), expected, "after {seconds} s");
                assert_eq!(cluster.status().health, Health::Healthy, "after {seconds} s");
            }
        }
    }
}

#[test]
fn an_unsuitable_mount_or_volume_is_an_error_in_the_spec() {
    for (from, to, message) in [
        ("      - mount: data\n      - postgresql: {dataDir: /data/pgsql}\n", "", "exactly one service must list"),
        ("    replica: 2\n", "", "one set of two or three replicas"),
        ("    replica: 2\n", "    replica: 2\n    lockstep: false\n", "needs lockstep"),
        ("    replica: 2\n", "    replica: 2\n    options: {features.shard: on}\n", "shards of its own"),
        ("\nmounts:\n", "\nmounts:\n  other: {volume: data, path: /other}\n", "would not show the files"),
        ("1GiB", "50", "50GiB"),
    ] {
        assert_shows(&validate(&replaced(&with_image(), from, to)), &[message]);
    }
    let alone = migration::spec("replica: 3, options: {cluster.quorum-type: none} | 1a 2a 3a", "{mount: data}");
    let alone = replaced(&alone, "path: /data", "path: /data, image: {size: 1GiB}");
    assert_shows(&validate(&alone), &["an image needs a quorum of bricks"]);
}
