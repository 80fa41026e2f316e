//! Checks what `status`, `plan` and `apply` do about an unsafe file system of a brick, and about a root disk without room.

use simulator::RootFault;

use super::cluster::{Cluster, SMALL, assert_shows};
use super::shapes::BRICK;
use crate::model::Health;
use crate::simulation::node;

const UNIT: &str = "/etc/systemd/system/bricks-data.mount";

fn reboot(cluster: &Cluster) {
    cluster.sim.world().cut_power(&node("node02"), Some(5000));
    cluster.pass(120);
}

fn spec(device: &str) -> String {
    let [first, second] = [1, 2].map(|n| format!("{{node: node0{n}, path: {BRICK}{device}}}"));
    format!(
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nnodes: {{node01: {{}}, node02: {{}}}}\n\
         volumes: {{data: {{replica: 2, lockstep: false, bricks: [{first}, {second}]}}}}\n"
    )
}

/// A new cluster whose node02 has an ordinary mount of this `kind`.
fn with_mount(kind: &str, source: Option<&str>) -> Cluster {
    let cluster = Cluster::blank(&spec(""));
    cluster.change_node("node02", |node| {
        let mount = node.mounts.get_mut("/bricks/data").unwrap();
        (mount.fstype, mount.dirsync) = (kind.to_owned(), false);
        mount.source = source.unwrap_or(&mount.source).to_owned();
    });
    cluster
}

#[test]
fn an_unsafe_file_system_is_refused_before_the_first_change() {
    for (kind, source, hint) in [
        ("xfs", None, "umount /bricks/data && systemctl start /bricks/data` on node02"),
        ("xfs", Some("/dev/vdb[/folder]"), "mount /dev/vdb with `dirsync`"),
        ("zfs", Some("tank/bricks"), "/dev/zvol/tank/bricklayer"),
        ("btrfs", None, "/bricks/data on node02 is btrfs"),
        ("tmpfs", Some("tmpfs"), "a folder on XFS or ext4"),
    ] {
        let cluster = with_mount(kind, source);
        assert_eq!(cluster.plan().steps.len(), 1, "{}", cluster.plan_text());
        assert_shows(&cluster.plan_text(), &[hint]);
    }
}

#[test]
fn a_new_brick_on_ext4_needs_no_mount_option() {
    for exists in [false, true] {
        let cluster = with_mount("ext4", None);
        if exists {
            cluster.change_node("node02", |node| node.make_directories(BRICK));
        }
        cluster.converge();
        assert!(cluster.change_node("node02", |node| node.directory(BRICK).unwrap().has_dirsync_flag));
        assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    }
}

/// A cluster whose node02 has mounted its brick without the option, and the unit with it.
fn without_dirsync(device: &str) -> (Cluster, String) {
    let cluster = Cluster::deployed(&spec(device));
    assert!(!cluster.status_text().contains("dirsync"));
    let unit = cluster.file("node02", UNIT).unwrap();
    cluster.change_node("node02", |node| node.put(UNIT, &unit.replace(",dirsync", "").replace("dirsync", "rw"), "644"));
    reboot(&cluster);
    assert_eq!(cluster.status().health, Health::Degraded, "{}", cluster.status_text());
    (cluster, unit)
}

#[test]
fn a_deployed_device_gets_dirsync_at_its_next_boot() {
    let (cluster, unit) = without_dirsync(", device: /dev/vdb");
    let process = || cluster.change_node("node02", |node| node.directory(BRICK).unwrap().process);
    let before = process();
    assert_shows(&cluster.status_text(), &["rename: run `bricklayer apply"]);
    cluster.converge();
    assert_eq!((cluster.file("node02", UNIT), process()), (Some(unit), before));
    assert_shows(&cluster.status_text(), &["rename: run `bricklayer node reboot --only node02"]);
    reboot(&cluster);
    assert!(!cluster.status_text().contains("dirsync"));
}

#[test]
fn the_mount_of_a_user_is_only_reported_with_the_file_to_edit() {
    let (cluster, _) = without_dirsync("");
    assert!(cluster.plan().is_empty());
    assert_shows(&cluster.status_text(), &[&format!("&dirsync,/' '{UNIT}'` on node02, then run")]);
    cluster.change_node("node02", |node| node.files.remove(UNIT));
    for (options, hint) in
        [("defaults", "/etc/fstab` on node02, then run"), ("defaults,dirsync", "to activate the option")]
    {
        let table = format!("#/dev/vdc /bricks/data xfs dirsync\n/dev/vdb /bricks/data/ xfs {options} 0 0\n");
        cluster.change_node("node02", |node| node.put("/etc/fstab", &table, "644"));
        assert_shows(&cluster.status_text(), &[hint]);
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_root_disk_without_room_degrades_the_cluster_and_blocks_nothing() {
    let cluster = Cluster::deployed(SMALL);
    for (size_mib, free_mib, fault, problem) in [
        (500_000, 300, None, None),
        (128, 60, None, None),
        (8000, 200, None, Some("/ on node02 is nearly full (200")),
        (8000, 0, None, Some("node reboot --only node02")),
        (8000, 4000, Some(RootFault::NoInodes), Some("is full (0 inodes free)")),
        (8000, 4000, Some(RootFault::ReadOnly), Some("cannot fail over")),
    ] {
        cluster.change_nodes(|node| {
            node.host.root_fault = fault;
            let root = node.filesystem_mut("/").unwrap();
            (root.size_kb, root.free_kb) = (size_mib * 1024, free_mib * 1024);
        });
        assert_eq!(cluster.status().health, problem.map_or(Health::Healthy, |_| Health::Degraded));
        assert_shows(&cluster.status_text(), problem.as_slice());
        assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    }
}
