//! Checks that `state: absent` removes all objects, or the whole cluster, in one run.

use std::collections::BTreeSet;
use std::time::Duration;

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, with_three_nodes};
use super::shapes::{BRICK, Fencing, Layout, PAIR, Shape};
use crate::model::{Health, NodeFailure, Request, Verdict, Work};
use crate::simulation::{command_safety, node};
use crate::tools::corosync;
use crate::transport::simulated::{Active, Schedule};

/// The files that the packages bring, or that are the node's own.
const OF_PACKAGES: [&str; 4] =
    ["/var/lib/glusterd/groups/", "/etc/postgresql-common/createcluster.conf", "/etc/default/sbd", "/etc/glusterfs/"];

fn removed(text: &str) -> String {
    replaced(text, "cluster: test\n", "cluster: test\nstate: absent\n")
}

fn without_volume(text: &str) -> String {
    let (head, tail) = text.split_once("volumes:").unwrap();
    let devices = tail.split_once("\nfenceDevices:").unwrap().1.split_once("mounts:").unwrap().0;
    format!("{head}volumes: {{data: {{state: absent}}}}\nfenceDevices:{devices}")
}

fn paths(cluster: &Cluster) -> BTreeSet<String> {
    let world = cluster.sim.world();
    world.nodes.iter().flat_map(|(name, node)| node.files.keys().map(move |path| format!("{name}:{path}"))).collect()
}

#[track_caller]
fn assert_clean(cluster: &Cluster, text: &str) {
    let blank = Cluster::blank(text);
    let (before, own_units) = (paths(&blank), blank.change_node("node01", |node| node.units.clone()));
    let mut left = paths(cluster);
    left.retain(|path| !before.contains(path) && !OF_PACKAGES.iter().any(|it| path.contains(it)));
    assert_eq!(left, BTreeSet::new());
    for (name, node) in &cluster.sim.world().nodes {
        let in_use = node.units.iter().filter(|(_, unit)| unit.wanted_by.is_some() || unit.active == Active::Active);
        let in_use: Vec<&String> = in_use.map(|(name, _)| name).filter(|name| !own_units.contains_key(*name)).collect();
        assert!(in_use.is_empty() && node.sealed.is_empty(), "{name}: {in_use:?} {:?}", node.sealed);
        assert!(node.resources.is_empty() && node.pacemaker.cib.is_none() && node.is_on(), "{name}");
    }
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
}

/// The number of files in each directory, and the databases of each brick.
fn data(cluster: &Cluster) -> String {
    let world = cluster.sim.world();
    let bricks = world.nodes.values().filter_map(|node| node.directory(BRICK));
    let databases: Vec<Vec<&String>> = bricks.map(|brick| brick.databases.keys().collect()).collect();
    format!("{:?} {databases:?}", command_safety::file_counts(&world))
}

#[track_caller]
fn assert_deploys_again(cluster: &mut Cluster, text: &str) {
    cluster.set_spec(text);
    cluster.converge();
    for name in cluster.spec.nodes.keys() {
        cluster.sim.world().cut_power(&name.into(), Some(5000));
    }
    cluster.pass(180);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.node_after(NodeFailure::Crash).is_some());
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn all_objects_of_a_cluster_are_removed_in_one_run() {
    for shape in [PAIR, Shape(Layout::Pair { lockstep: false }, Fencing::Hypervisor)] {
        let mut cluster = shape.deployed();
        let text = shape.text();
        cluster.set_spec(&format!(
            "{}volumes: {{data: {{state: absent}}}}\nmounts: {{data: {{state: absent}}}}\n\
             fenceDevices: {{hv: {{state: absent}}}}\nservices: {{db: {{state: absent}}}}\n",
            text.split_once("volumes:").unwrap().0
        ));
        let plan = cluster.plan();
        let is_refused = |work: &Work| matches!(work, Work::Blocked(it) if it.cause != crate::model::Cause::NotAllowed);
        assert!(!plan.steps.iter().any(|step| is_refused(&step.work)), "{}", cluster.plan_text());
        assert_shows(&cluster.status_text(), &["service db still runs, although the spec removes it"]);
        cluster.converge();
        assert!(cluster.sim.world().volume("data").is_none());
        assert!(!cluster.run("node01", "cibadmin -Q").contains("<primitive"));
        assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
        // The spec no longer has the path of the mount point.
        cluster.edit("cluster: test\n", "cluster: test\nstate: absent\n");
        cluster.converge();
        assert_clean(&cluster, &text);
    }
}

#[test]
fn fencing_stays_on_for_a_resource_that_bricklayer_does_not_manage() {
    let mut cluster = Cluster::deployed(SMALL);
    let dummy = r#"<resources><primitive id="foreign" class="ocf" provider="heartbeat" type="Dummy"/>"#;
    cluster.replace_in_cib("<resources>", dummy);
    let head = SMALL.split_once("fenceDevices:").unwrap().0;
    cluster.set_spec(&format!("{head}fenceDevices: {{hv: {{state: absent}}}}\nservices: {{db: {{state: absent}}}}\n"));
    cluster.assert_refused(&["`fencing: {none:"]);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_cluster_is_removed_and_deployed_again_on_its_data() {
    let without_lockstep = Shape(Layout::Pair { lockstep: false }, Fencing::ControllerThenSwitch);
    for shape in [without_lockstep, Shape(Layout::PairWithQuorumDevice { lockstep: true }, Fencing::Watchdog)] {
        let mut cluster = shape.deployed();
        cluster.sim.world().write_files("data", 10).unwrap();
        let before = data(&cluster);
        cluster.set_spec(&removed(&shape.text()));
        assert_shows(&cluster.status_text(), &["the spec removes the cluster, which is still on its nodes"]);
        cluster.converge();
        assert_clean(&cluster, &shape.text());
        assert_shows(&cluster.status_text(), &["the cluster is removed"]);
        assert_eq!(data(&cluster), before);
        assert_deploys_again(&mut cluster, &shape.text());
    }
}

#[test]
fn nothing_is_removed_without_allow() {
    let mut cluster = PAIR.deployed();
    cluster.set_spec(&removed(&PAIR.text()));
    assert!(!cluster.plan().can_proceed(), "{}", cluster.plan_text());
    assert_shows(&cluster.plan_text(), &["1 change blocked", "`bricklayer apply --allow disruptive`"]);
    cluster.set_spec(&removed(&without_volume(&PAIR.text())));
    assert_shows(&cluster.plan_text(), &["deletes volume data", "`bricklayer apply --allow disruptive,destructive`"]);
}

#[test]
fn the_pool_ends_with_its_last_volume_also_after_the_cluster_was_removed() {
    let shape = Shape(Layout::ThreeReplicas, Fencing::Hypervisor);
    let mut cluster = shape.deployed();
    cluster.sim.world().write_files("data", 10).unwrap();
    let files = command_safety::file_counts(&cluster.sim.world());
    cluster.set_spec(&removed(&shape.text()));
    cluster.converge();
    cluster.set_spec(&removed(&without_volume(&shape.text())));
    cluster.converge();
    assert_clean(&cluster, &shape.text());
    cluster.change_nodes(|node| assert!(node.glusterd.peers.is_empty() && node.glusterd.volumes.is_empty()));
    assert_eq!(command_safety::file_counts(&cluster.sim.world()), files);
    assert_deploys_again(&mut cluster, &shape.text().replace(BRICK, "/bricks/data/new"));
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_removal_continues_also_after_a_power_cut_and_can_be_undone() {
    for text in [PAIR.text(), without_volume(&PAIR.text())] {
        let mut start = PAIR.deployed();
        start.set_spec(&removed(&text));
        let took = start.clone().apply().took;
        for part in 0..7 {
            let mut cluster = start.clone();
            let _ = cluster.reconcile(None, took * part / 7 + Duration::from_millis(1), Schedule::none());
            if part % 2 == 1 {
                for name in ["node01", "node02"] {
                    cluster.sim.world().cut_power(&node(name), Some(5000));
                }
                cluster.pass(120);
            }
            let undone = cluster.clone();
            cluster.converge();
            assert_clean(&cluster, &PAIR.text());
            if text == PAIR.text() && part % 3 == 1 {
                cluster = undone;
                assert_deploys_again(&mut cluster, &replaced(&text, "  db:\n", "  db:\n    state: started\n"));
            }
        }
    }
}

#[test]
fn mounts_devices_backups_and_host_names_go_and_other_volumes_keep_running() {
    const SECRET: &str = "/etc/bricklayer/backups/data/secrets/password";
    let brick = |n| format!("{{node: node0{n}, path: {BRICK}, device: /dev/vdb}}");
    let text = format!(
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nhosts: managed\nnodes:\n  \
         node01: {{addresses: {{storage: {{name: m1, ip: 10.0.0.1}}}}}}\n  \
         node02: {{addresses: {{storage: {{name: m2, ip: 10.0.0.2}}}}}}\n\
         volumes: {{data: {{replica: 2, lockstep: false, bricks: [{}, {}]}}}}\nmounts: {{data: {{volume: data, path: /data}}}}\n",
        brick(1),
        brick(2)
    );
    let start = Cluster::deployed(&text);
    for path in [SECRET, crate::tools::node::BACKUP_PROGRAM] {
        start.change_node("node01", |node| node.put(path, "text", "700"));
    }
    let mut cluster = start.clone();
    cluster.set_spec(&removed(&text));
    cluster.converge();
    assert_clean(&cluster, &text);
    assert!(cluster.file("node01", "/etc/hosts").unwrap().contains("m2"), "the pool needs the names");
    cluster.edit("path: /data}", "path: /data, state: absent}");
    cluster.edit("{replica: 2,", "{state: absent, replica: 2,");
    cluster.converge();
    assert!(!cluster.file("node01", "/etc/hosts").unwrap().contains("bricklayer"));

    let mut cluster = start;
    cluster.run("node01", "gluster --mode=script volume create other m1:/mnt/other force");
    cluster.run("node01", "gluster --mode=script volume start other");
    cluster.set_spec(&removed(&text));
    cluster.assert_refused(&["volume other is not in the spec, and needs the certificates", "`tls: false` first"]);
    let text = text + "tls: false\n";
    cluster.set_spec(&text);
    cluster.converge();
    cluster.set_spec(&removed(&text));
    cluster.converge();
    assert_shows(&cluster.plan_text(), &["glusterd keeps running, because volume other is not in the spec"]);
    assert!(cluster.change_node("node01", |node| node.serves() && node.processes().count() == 1));
}

#[test]
fn a_removal_is_refused_before_the_first_change() {
    let refused = |damage: fn(&mut Cluster), parts: &[&str]| {
        let mut cluster = PAIR.deployed();
        damage(&mut cluster);
        cluster.edit("transport:", "state: absent\ntransport:");
        cluster.assert_refused(parts);
    };
    let lose_node = |it: &mut Cluster| it.sim.world().pull_plug(&node("node02"));
    refused(lose_node, &["bring node02 back"]);
    refused(|it| _ = it.request(Request::Drain(node("node02"))), &["node resume node02"]);
    refused(|it| _ = it.request(Request::Freeze(node("db"))), &["service unfreeze db"]);
    refused(|it| it.edit("cluster: test", "cluster: other"), &["node01 also belongs to the cluster test"]);
    let omit_volume = |it: &mut Cluster| it.set_spec(PAIR.text().split_once("volumes:").unwrap().0);
    refused(omit_volume, &["bricklayer manages volume data, which is not in the spec"]);
    let adopt = |it: &mut Cluster| {
        let text = it.file("node01", corosync::CONF).unwrap().replacen("# bricklayer:", "#", 1);
        it.change_node("node01", |node| node.put(corosync::CONF, &text, "644"));
    };
    refused(adopt, &["it has only adopted the cluster"]);
    let mount_by_hand = |it: &mut Cluster| {
        let mount = it.change_node("node01", |node| node.mounts["/data"].clone());
        it.change_node("node02", |node| node.mounts.insert("/mnt".to_owned(), mount));
    };
    refused(mount_by_hand, &["run `umount /mnt` on node02"]);
    let outdate = |it: &mut Cluster| {
        it.change_node("node02", |node| node.directory_mut(BRICK).unwrap().process = None);
        it.pass(30);
    };
    refused(outdate, &["a replica of volume data is outdated"]);

    let mut cluster = Cluster::deployed(&with_three_nodes());
    cluster.set_spec(&removed(SMALL));
    cluster.assert_refused(&["node03 is a member of the cluster, and would keep running"]);
}

#[test]
fn nodes_that_were_never_set_up_need_no_change() {
    let cluster = Cluster::blank(&removed(&PAIR.text()));
    let report = cluster.apply();
    assert!(report.verdict == Verdict::UpToDate && report.done.is_empty(), "{}", report_text(&report));
}
