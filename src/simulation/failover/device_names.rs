//! Checks that a brick is mounted by the UUID of its file system, because a boot can rename the disks.

use super::cluster::{Cluster, assert_shows, report_text};
use super::shapes::BRICK;
use crate::model::{Health, Request, Verdict};
use crate::simulation::node;

const UNIT: &str = "/etc/systemd/system/bricks-data.mount";

fn deployed() -> Cluster {
    let brick = |n| format!("{{node: node0{n}, path: {BRICK}, device: /dev/vdb}}");
    Cluster::deployed(&format!(
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nnodes: {{node01: {{}}, node02: {{}}}}\n\
         volumes: {{data: {{replica: 2, lockstep: false, bricks: [{}, {}]}}}}\n",
        brick(1),
        brick(2)
    ))
}

/// Boots node02 with a blank disk at the name in the spec. The disk of the brick gets the name `to`, or is lost.
fn boot_with_renamed_disk(cluster: &Cluster, to: Option<&str>) {
    cluster.sim.world().cut_power(&node("node02"), Some(5000));
    cluster.change_node("node02", |node| {
        let disk = node.devices.insert("/dev/vdb".to_owned(), None).unwrap();
        node.devices.extend(to.map(|name| (name.to_owned(), disk)));
    });
    cluster.pass(120);
}

#[test]
fn a_brick_returns_after_its_disk_has_got_another_name() {
    let cluster = deployed();
    boot_with_renamed_disk(&cluster, Some("/dev/vdc"));
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());

    cluster.run("node02", "systemctl stop glusterd");
    cluster.run("node02", "systemctl stop bricks-data.mount");
    cluster.converge();
    assert_eq!(cluster.change_node("node02", |node| node.mounts["/bricks/data"].source.clone()), "/dev/vdc");
    assert!(cluster.change_node("node02", |node| node.devices["/dev/vdb"].is_none()), "the other disk stays blank");
}

#[test]
fn a_unit_with_the_name_of_the_device_is_taken_over_while_the_brick_runs() {
    let cluster = deployed();
    let unit = cluster.file("node02", UNIT).unwrap();
    let by_uuid = unit.lines().find_map(|line| line.strip_prefix("What=")).unwrap();
    cluster.change_node("node02", |node| node.put(UNIT, &unit.replace(by_uuid, "/dev/vdb"), "644"));
    cluster.run("node02", "systemctl daemon-reload");
    let process = || cluster.change_node("node02", |node| node.directory(BRICK).unwrap().process);
    let before = process();
    assert_shows(
        &cluster.plan_text(),
        &["mount /dev/vdb by its UUID from the next boot on node02", "Plan: 2 changes."],
    );
    cluster.converge();
    assert_eq!((cluster.file("node02", UNIT), process()), (Some(unit), before));
}

#[test]
fn another_disk_takes_the_place_of_a_lost_one_only_on_request() {
    let cluster = deployed();
    boot_with_renamed_disk(&cluster, None);
    assert_shows(
        &report_text(&cluster.apply()),
        &["the disk of the brick is missing on node02", "node replace node02"],
    );
    let report = cluster.request(Request::Replace(node("node02")));
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
}
