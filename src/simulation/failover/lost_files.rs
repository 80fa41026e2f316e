//! Removes each file and disables each unit that `apply` has left on a node, one at a time.

use super::cluster::{Cluster, assert_shows, replaced, report_text};
use super::shapes::{Fencing, Layout, PAIR, Shape};
use crate::model::{Health, Verdict};
use crate::simulation::node;
use crate::transport::simulated::Node;

/// What the programs on a node write while they run, and the files in the package of glusterd.
const NOT_OURS: [&str; 4] = ["/run/", "/var/log/", "/etc/glusterfs/", "/var/lib/glusterd/groups/"];

/// The cluster of `shape` with a device for each brick, managed host names, and a mount that no service uses.
fn with_everything(shape: Shape) -> String {
    let mut text =
        replaced(&shape.text(), "mounts:\n", "hosts: managed\nmounts:\n  logs: {volume: logs, path: /logs}\n");
    text = replaced(&text, "volumes:\n", "volumes:\n  logs: {bricks: [node01:/bricks/logs/brick]}\n");
    for n in 1..=3 {
        let brick = format!("{{node: node0{n}, path: /bricks/data/brick, device: /dev/vdb}}");
        text = text.replace(&format!("node0{n}:/bricks/data/brick"), &brick);
        text = text.replace(&format!("node0{n}m,"), &format!("{{name: node0{n}m, ip: 192.168.9.1{n}}},"));
        text = text.replace(&format!("node0{n}h}}"), &format!("{{name: node0{n}h, ip: 192.168.10.1{n}}}}}"));
    }
    text + if shape.1 == Fencing::Watchdog { "" } else { "corosync: {start: afterHeal}\n" }
}

#[derive(Debug)]
enum Loss {
    File(String),
    Unit(String),
}

impl Loss {
    fn all(blank: &Node, deployed: &Node) -> Vec<Self> {
        let written = deployed.files.iter().filter(|(path, file)| blank.files.get(*path) != Some(file));
        let files = written.map(|(path, _)| path).filter(|path| !NOT_OURS.iter().any(|it| path.starts_with(it)));
        let enabled = deployed.units.iter().filter(|(_, unit)| unit.wanted_by.is_some());
        let units = enabled.map(|(name, _)| name).filter(|name| !blank.units.contains_key(*name));
        files.cloned().map(Self::File).chain(units.cloned().map(Self::Unit)).collect()
    }

    /// A file that a blank node has too, such as `/etc/hosts`, gets its old text.
    fn cause(&self, blank: &Node, node: &mut Node) {
        match self {
            Self::File(path) => match blank.files.get(path) {
                Some(file) => _ = node.files.insert(path.clone(), file.clone()),
                None => _ = node.files.remove(path),
            },
            Self::Unit(name) => node.units.get_mut(name).unwrap().wanted_by = None,
        }
    }
}

fn is_healthy_after_boot(cluster: &Cluster, name: &str) -> bool {
    cluster.sim.world().cut_power(&node(name), Some(5000));
    (0..4).any(|_| {
        cluster.pass(90);
        cluster.status().health == Health::Healthy
    })
}

fn check_loss(cluster: &Cluster, name: &str) -> Result<(), String> {
    let (plan, status) = cluster.plan_and_status();
    if plan.is_empty() {
        return Err("the plan is up to date".to_owned());
    }
    if status.health == Health::Healthy {
        let booted = cluster.clone();
        if !is_healthy_after_boot(&booted, name) {
            return Err(format!("healthy only until a boot\n{}", booted.status_text()));
        }
    }
    let report = cluster.apply();
    if report.verdict != Verdict::UpToDate {
        return Err(format!("`apply` does not repair it\n{}", report_text(&report)));
    }
    let status = cluster.status();
    (status.health == Health::Healthy).then_some(()).ok_or(format!("not healthy after `apply`: {:?}", status.because))
}

/// `expected` has a part of some losses that the walk must cover.
fn check_all_losses(shape: Shape, names: &[&str], expected: &[&str]) {
    let text = with_everything(shape);
    let (blank, deployed) = (Cluster::blank(&text), Cluster::deployed(&text));
    assert_eq!(deployed.status().health, Health::Healthy, "{}", deployed.status_text());
    let mut failures = Vec::new();
    for name in names {
        let blank = blank.change_node(name, |node| node.clone());
        let losses = deployed.change_node(name, |node| Loss::all(&blank, node));
        assert_shows(&format!("{losses:?}"), expected);
        for loss in losses {
            let cluster = deployed.clone();
            cluster.change_node(name, |node| loss.cause(&blank, node));
            failures.extend(check_loss(&cluster, name).err().map(|why| format!("{name}, {loss:?}: {why}")));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn no_loss_on_the_active_node_of_a_pair_in_lockstep_waits_for_a_boot() {
    check_all_losses(PAIR, &["node01"], &["bricks-data.mount", "logs.mount", "lockstep-data.service", "/etc/hosts"]);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn no_loss_on_a_node_with_a_watchdog_and_a_quorum_device_waits_for_a_boot() {
    let shape = Shape(Layout::PairWithQuorumDevice { lockstep: true }, Fencing::Watchdog);
    check_all_losses(shape, &["node02"], &["/etc/default/sbd", "corosync-qdevice.service", "authkey"]);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn no_loss_on_a_node_with_a_heal_gate_waits_for_a_boot() {
    let shape = Shape(Layout::Pair { lockstep: false }, Fencing::Controller);
    check_all_losses(shape, &["node02"], &["healgate", "bricklayer/guard", "bricklayer/join", "secrets"]);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn settings_of_sbd_that_would_fail_at_the_next_boot_are_reported() {
    let cases = [
        ("SBD_WATCHDOG_DEV=/dev/watchdog7", "the missing watchdog"),
        ("SBD_WATCHDOG_TIMEOUT=600", "a timeout of 600 s"),
        ("", "a timeout of only 5 s"),
    ];
    for (line, cause) in cases {
        let cluster = Shape(Layout::PairWithQuorumDevice { lockstep: true }, Fencing::Watchdog).deployed();
        cluster.change_node("node02", |node| node.put("/etc/default/sbd", line, "644"));
        assert_shows(&cluster.status_text(), &["degraded", &format!("sbd on node02 would start with {cause}")]);
    }
}

const DEVICE: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {node01: {}}
volumes:
  data: {bricks: [{node: node01, path: /a/data/brick, device: /dev/vdb}]}
";
const UNIT_FILE: &str = "/etc/systemd/system/a-data.mount";

#[test]
fn the_unit_of_a_brick_is_restored_while_the_brick_runs() {
    let cluster = Cluster::deployed(DEVICE);
    let (text, brick) = (cluster.file("node01", UNIT_FILE), || cluster.status().bricks[0].pid);
    let before = brick();
    cluster.run("node01", "systemctl disable a-data.mount");
    cluster.change_node("node01", |node| node.files.remove(UNIT_FILE));
    assert_shows(&cluster.status_text(), &["degraded", "node01 does not mount /a/data at boot"]);
    cluster.converge();
    assert_eq!((cluster.file("node01", UNIT_FILE), brick()), (text, before));
    assert!(is_healthy_after_boot(&cluster, "node01"), "{}", cluster.status_text());
}

#[test]
fn a_brick_that_somebody_else_mounts_keeps_its_setup() {
    for (options, is_reported) in [("defaults", false), ("noauto", true)] {
        let cluster = Cluster::deployed(DEVICE);
        cluster.run("node01", "systemctl disable a-data.mount");
        cluster.change_node("node01", |node| {
            node.files.remove(UNIT_FILE);
            node.put("/etc/fstab", &format!("UUID=1-2 /a/data/ xfs {options} 0 0\n"), "644");
        });
        let (plan, status) = cluster.plan_and_status();
        assert!(plan.is_empty() && status.health == Health::Healthy, "{}", cluster.plan_text());
        assert_eq!(plan.findings.iter().any(|finding| finding.code == "not-mounted-at-boot"), is_reported);
        assert_eq!(status.notices.iter().any(|notice| notice.contains("not mount /a/data at boot")), is_reported);
    }
}

#[test]
fn no_unit_is_written_for_a_device_that_is_not_the_mounted_one() {
    let mut cluster = Cluster::deployed(DEVICE);
    cluster.change_node("node01", |node| {
        node.files.remove(UNIT_FILE);
        node.devices.insert("/dev/vdc".to_owned(), None);
    });
    cluster.edit("/dev/vdb", "/dev/vdc");
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    assert_shows(&cluster.status_text(), &["node01 does not mount /a/data at boot"]);
}
