//! Runs the shop's Redis on virtual machines. Only these have cgroup v2 for limits, and Podman's storage where Debian puts
//! it. They are too slow for the rest of the shop: PostgreSQL is not even initialised after 20 minutes.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use super::Shop;
use crate::lab::harness::{Lab, report};
use crate::lab::soak::office::guide::{Guide, NODES, RECOVERY};

pub(in crate::lab::soak) const FOR_MACHINES: &str = "fenceDevices:
  host:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    secrets: {identity_file: {file: KEY}}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}
corosync: {token: 20s}
exceptions: {closed-port: an emulated node cannot probe all ports in time}
";
const ONLY_REDIS: &str = "services:
  web: &off {profiles: [never]}
  worker: *off
  tables: *off
  db: *off
  echo: *off
  cache: {mem_limit: 96m, cpus: 0.5, healthcheck: {disable: true}, networks: [default], ports: ['6379:6379']}
";
const PACK: &str =
    r#"cd "$0/node" && tar -cz bricklayer_node/commands.py bricklayer_node/containers/apparmor.py | base64 -w0"#;
const COUNT: &str = r"import socket
s = socket.create_connection(('192.168.7.83', 6379), 30); s.send(b'INCR n\r\n'); print(int(s.recv(30)[1:]))";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_container_has_its_limits_and_survives_a_power_cut() {
    let lab = Lab::up_machines(&NODES);
    let sections = FOR_MACHINES.replace("KEY", &lab.ssh_dir().join("fence_key").to_string_lossy());
    let shop = Shop::new(Guide { lab, spec: "office.yaml" }, &sections);
    let (guide, lab) = (&shop.guide, &shop.guide.lab);
    fs::write(lab.path("shop/compose.override.yaml"), ONLY_REDIS).unwrap();
    guide.edit("83/24}", "83/24, monitorLink: false}");
    // Even the second attempt of a query can be late. The next run continues there.
    let complete = |command: &str| Shop::await_that(command, 8 * RECOVERY, || guide.run(command).code == 0);
    complete("apply --timeout 18m");
    let [active, standby] = guide.active_and_standby("shop");
    assert_eq!(lab.sh(active, "podman info -f {{.Store.GraphDriverName}}").trim(), "overlay");
    let limits = shop.exec("cache", "cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/cpu.max");
    assert_eq!(limits.exits(0).stdout, format!("{}\n50000 100000\n", 96 << 20));

    let count = || lab.run(&["admin", "python3", "-c", COUNT]).stdout.trim().parse::<u64>().ok();
    let count_on = |last: u64| {
        Shop::await_that("Redis counts", 3 * RECOVERY, || count().inspect(|it| assert!(*it > last)).is_some());
        (0..10).filter_map(|_| count()).max().unwrap()
    };
    let last = count_on(0);
    lab.run(&["cut", active]).exits(0);
    let last = count_on(last);
    assert_eq!(lab.owner(standby, "shop").as_deref(), Some(standby));
    // The queries of a waiting command would take the processor from the resync.
    let is_resynced = "journalctl -u bricklayer-lockstep-shop | grep -q 'release:'";
    Shop::await_that("the resync ends", 6 * RECOVERY, || {
        sleep(Duration::from_secs(60));
        lab.succeeds(standby, is_resynced)
    });
    // The container that the power cut has left must not be in the way.
    complete(&format!("service relocate shop --to {active} --yes --timeout 15m"));
    report(&format!("Redis has counted to {}", count_on(last)));
    assert_eq!(lab.owner(standby, "shop").as_deref(), Some(active));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn with_apparmor_a_container_without_new_privileges_can_send_signals() {
    let (node, lab) = (NODES[0], Lab::up_machines_with_apparmor(&NODES[..1]));
    lab.run(&["registry", node]).exits(0);
    let (root, option) = (env!("CARGO_MANIFEST_DIR"), "--security-opt=no-new-privileges");
    let package = std::process::Command::new("sh").args(["-c", PACK, root]).output();
    lab.sh(node, &format!("echo {} | base64 -d | tar -xz", String::from_utf8(package.unwrap().stdout).unwrap()));
    let program =
        format!("from bricklayer_node.containers import apparmor; print(*apparmor.options_for([{option:?}]))");
    let profile = lab.sh(node, &format!("python3 -c '{program}'"));
    let run = |profile: &str, script: &str| {
        let options = format!("--rm --network=none --cap-add=SYS_ADMIN {option} {}", profile.trim());
        lab.try_sh(node, &format!("podman run {options} docker.io/library/busybox:1 sh -c '{script}'"))
    };
    let signal = "busybox sleep 60 & kill $!";
    run("", signal).exits(1).prints("Permission denied");
    run(&profile, signal).exits(0);
    run(&profile, "busybox mount -t tmpfs none /bin").prints("Permission denied");
}
