//! Checks the plans for images: their creation and growth, what is refused, and moves that are interrupted anywhere.

use std::time::Duration;

use super::cluster::{Cluster, assert_shows, replaced, report_text, validate};
use crate::model::{Allow, Health, NodeFailure, Request, Verdict};
use crate::simulation::harness::{self, ApplyOptions, Interference, RecordingTransport, with_paused_clock};
use crate::simulation::{cluster_gen, migration, node};
use crate::tools::pacemaker;
use crate::transport::simulated::Schedule;

const QUICKSTART: &str = include_str!("../../../tests/specs/quickstart.yaml");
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
fn the_first_plan_with_an_image_has_no_blocked_step() {
    let plan = Cluster::blank(&with_image()).plan_text();
    assert!(plan.contains("create an image") && !plan.contains("blocked"), "{plan}");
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
fn a_terabyte_begins_small_and_grows_after_the_start_of_its_service() {
    let cluster = Cluster::blank(&with_image().replace("1GiB", "1TiB"));
    for name in ["node01", "node02"] {
        cluster.change_node(name, |node| {
            let disk = node.filesystem_mut("/bricks/data/brick").unwrap();
            (disk.size_kb, disk.free_kb) = (1100 << 20, 1100 << 20);
        });
    }
    let plan = cluster.plan_text();
    assert_shows(&plan, &["size: 4GiB", "reserve the space for the image", "4GiB → 1TiB"]);
    assert!(!plan.contains("blocked"), "{plan}");
    let report = cluster.apply();
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    let done: Vec<String> = report.done.iter().map(|step| step.summary.to_string()).collect();
    let last = |part| done.iter().rposition(|summary| summary.contains(part)).unwrap();
    assert!(last("in Pacemaker") < last("grow the image"), "{done:?}");
    assert_eq!(cluster.status().volumes[0].image.as_ref().map(|image| image.size), Some(1 << 40));
}

fn syncs_shards(cluster: &Cluster, name: &str) -> bool {
    cluster.change_node(name, |node| node.directory("/bricks/data/brick").unwrap().syncs_shards)
}

/// As release 0.3 has left it.
fn without_server() -> Cluster {
    let cluster = Cluster::deployed(&with_image());
    cluster.change_nodes(|node| {
        node.files.remove("/run/bricklayer/image-data/server");
        node.directory_mut("/bricks/data/brick").unwrap().syncs_shards = true;
    });
    cluster
}

#[test]
fn the_bricks_sync_each_write_until_the_service_has_restarted_with_a_server() {
    let mut cluster = without_server();
    assert_shows(&cluster.status_text(), &["healthy", "gets faster with", "service restart db"]);
    cluster.change_node("node02", |node| node.directory_mut("/bricks/data/brick").unwrap().syncs_shards = false);
    assert_shows(&cluster.status_text(), &["degraded", "a power cut can undo writes"]);
    cluster.converge();
    assert!(syncs_shards(&cluster, "node01") && syncs_shards(&cluster, "node02"));
    cluster.set_spec(&replaced(&with_image(), "{size: 1GiB}", "{size: 2GiB}"));
    cluster.assert_refused(&["cannot grow until service db has restarted"]);

    cluster.set_spec(&with_image());
    assert_eq!(cluster.request(Request::Restart(node("db"))).verdict, Verdict::UpToDate);
    cluster.converge();
    assert!(!syncs_shards(&cluster, "node01") && !syncs_shards(&cluster, "node02"));
    assert_eq!(cluster.status().health, Health::Healthy);
}

#[test]
fn a_missing_resource_agent_is_reported_and_repaired() {
    let cluster = Cluster::deployed(&with_image());
    cluster.change_node("node02", |node| node.files.remove("/usr/lib/ocf/resource.d/bricklayer/image"));
    assert_shows(&cluster.status_text(), &["degraded", "cannot fail over to node02"]);
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy);
}

#[test]
fn a_lost_agent_is_reported_and_repaired() {
    let cluster = Cluster::deployed(&with_image());
    cluster.change_node("node02", |node| node.files.retain(|path, _| !path.contains("/bricklayer/agent/")));
    assert_shows(
        &cluster.status_text(),
        &["degraded", "cannot fail over to node02", "its lockstep daemon would not start"],
    );
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy);
}

#[test]
fn an_image_is_not_healthy_between_an_io_error_and_its_check() {
    let cluster = Cluster::deployed(&with_image());
    assert_eq!(cluster.request(Request::Disable(node("db"))).verdict, Verdict::UpToDate);
    cluster
        .change_nodes(|it| it.directory_mut("/bricks/data/brick").unwrap().image.as_mut().unwrap().needs_check = true);
    assert_shows(&cluster.status_text(), &["degraded", "has had an I/O error"]);
    assert_eq!(cluster.request(Request::Enable(node("db"))).verdict, Verdict::UpToDate);
    cluster.pass(30);
    assert_eq!(cluster.status().health, Health::Healthy);
}

#[test]
fn a_mount_needs_an_image_where_glusterfs_would_heal_the_names() {
    let with_image = include_str!("../../../specs/web-server.yaml");
    let with_image = replaced(with_image, ", identity_file: /etc/cluster/fence_virsh_key", "");
    let undecided = replaced(&with_image, ", image: {size: 1GiB}", "");
    assert_shows(&validate(&undecided), &["error[plain-mount]", "add `image: {size: 50GiB}` to mount files"]);
    let shared = replaced(&undecided, "\nmounts:\n", "\nmounts:\n  shared: {volume: files, path: /shared}\n");
    assert_shows(&validate(&shared), &["mount shared would not show the files", "write `image: false`"]);
    let mut cluster = Cluster::deployed(&replaced(&with_image, "{size: 1GiB}", "false"));
    assert_eq!(cluster.status().health, Health::Healthy);
    cluster.set_spec(&with_image);
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy);
    cluster.set_spec(&undecided);
    cluster.assert_refused(&["write `image: false`"]);
}

#[test]
fn a_replaced_node_gets_the_image_and_syncs_each_write_only_for_a_service_without_a_server() {
    for (cluster, is_synced) in [(Cluster::deployed(&with_image()), false), (without_server(), true)] {
        cluster.sim.world().reinstall(&node("node02"));
        cluster.sim.world().give_storage(&node("node02"), "/dev/vdb", "/bricks/data");
        cluster.pass(60);
        let report = cluster.request(Request::Replace(node("node02")));
        assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
        assert_eq!((on_brick(&cluster, "node02"), syncs_shards(&cluster, "node02")), (in_image(), is_synced));
    }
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
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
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
fn a_service_with_two_images_stops_only_after_both_first_copies() {
    let second = "\nvolumes:\n  more: {replica: 2, bricks: [node01:/bricks/data/more, node02:/bricks/data/more]}\n";
    let text = replaced(&plain(), "\nvolumes:\n", second);
    let text = replaced(&text, "\nmounts:\n", "\nmounts:\n  more: {volume: more, path: /more}\n");
    let mut cluster = Cluster::deployed(&replaced(&text, "- mount: data\n", "- mount: data\n      - mount: more\n"));
    cluster.edit("path: /more", "path: /more, image: {size: 512MiB}");
    cluster.edit(PATH, &format!("{PATH}    image: {{size: 512MiB}}\n"));
    let plan = cluster.plan();
    let last = plan.steps.iter().find(|step| step.summary.starts_with("copy the last changes of volume data")).unwrap();
    assert!(last.requires.iter().any(|it| it.subject.name == "more (copy)"), "{:?}", last.requires);
    cluster.converge();
    assert!(cluster.status().volumes.iter().all(|volume| volume.image.is_some()));
}

#[test]
fn a_move_is_refused_with_shards_of_glusterfs_and_with_the_end_of_lockstep() {
    let mut cluster = Cluster::deployed(&plain());
    cluster.run("node01", "gluster volume set data features.shard on");
    cluster.set_spec(&with_image());
    cluster.assert_refused(&["volume data has `features.shard`"]);
    let mut cluster = Cluster::deployed(&with_image());
    cluster.set_spec(&replaced(&plain(), "    replica: 2\n", "    replica: 2\n    lockstep: false\n"));
    cluster.assert_refused(&["needs lockstep", "in an apply of its own"]);
}

#[test]
fn a_missing_answer_of_new_nodes_is_no_reason_to_give_up_the_image() {
    let cluster = Cluster::blank(&with_image());
    let (spec, allow, limit) = (&cluster.spec, &Allow::all(), Duration::from_secs(600));
    let garbled = Interference::GarbleReplies(pacemaker::has_run().command);
    let transport = RecordingTransport::new(&cluster.sim, spec).with_interference(garbled);
    let options = ApplyOptions { spec, allow, owner: "first", limit, request: None, approval: None };
    let report = with_paused_clock(harness::apply(&transport, &options, |_| ())).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    assert!(cluster.status().volumes[0].lockstep.is_some());
}

#[test]
fn a_cluster_with_an_image_is_removed_and_deployed_again_on_it() {
    let mut cluster = Cluster::deployed(&with_image());
    cluster.set_spec(&format!("{}state: absent\n", with_image()));
    cluster.converge();
    cluster.set_spec(&with_image());
    cluster.converge();
    assert_eq!((on_brick(&cluster, "node02"), cluster.status().health), (in_image(), Health::Healthy));
}

#[test]
fn a_volume_with_an_image_is_deleted_together_with_its_service() {
    let mut cluster = Cluster::deployed(&with_image());
    let devices = with_image().split_once("\nvolumes:").unwrap().0.to_owned()
        + "\nfenceDevices:"
        + with_image().split_once("\nfenceDevices:").unwrap().1.split_once("\nservices:").unwrap().0;
    let absent = ["volumes: {data", "mounts: {data", "services: {db"].map(|it| format!("\n{it}: {{state: absent}}}}"));
    cluster.set_spec(&(devices + &absent.concat()));
    cluster.converge();
    assert!(cluster.sim.world().nodes.values().all(|node| node.mounts.keys().all(|path| path.starts_with("/bricks/"))));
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
    let (head, tail) = alone.split_once("fenceDevices:").unwrap();
    let unfenced = format!("{head}fencing: {{none: a test}}\nservices:{}", tail.split_once("services:").unwrap().1);
    assert_shows(&validate(&unfenced), &["an image needs fencing"]);
}
