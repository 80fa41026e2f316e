//! Cuts the power after a synced rename, and fails over to a node whose root disk has neither blocks nor inodes.

use std::thread::sleep;

use super::power::TunedCluster;
use super::rehearsal::REHEARSE;
use crate::lab::harness::{Client, Lab, Release};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};

const VOLUME: &str = "\
volumes:
  data:
    replica: 2
    lockstep: false
    bricks:
      - {node: node01, path: /disk/brick, device: /dev/vdc}
      - {node: node02, path: /disk/brick, device: /dev/vdc, filesystem: ext4}
mounts:
  data: {volume: data, path: /data}
";
const MOUNT_AND_BRICK: &str = "grep ' /disk ' /proc/self/mountinfo && pgrep -x glusterfsd";

/// In a container, systemd ignores the devices in `/etc/fstab`.
const MOUNT_AT_BOOT: &str = r"cd /etc/systemd/system && printf '%s\n' [Unit] Before=glusterd.service [Service] \
Type=oneshot 'ExecStart=mount /disk' [Install] WantedBy=multi-user.target >fstab.service && systemctl enable fstab";

/// The unit takes all room that becomes free later.
const FILL: &str = "\
mkdir /var/fill && cd /var/fill && touch large rest || exit
seq 2000000 | xargs sh -c 'touch \"$@\" || exit 255' sh 2>/dev/null
fallocate -l 16G large; cat /dev/zero >rest
systemd-run -d sh -c 'while sleep 0.2; do mktemp -p .; cat /dev/zero >>rest; done 2>/dev/null'
! touch /var/log/new";

fn blackout(lab: &Lab) {
    lab.run(&["cut", NODES[0], NODES[1]]).exits(0);
    lab.run(&["boot", NODES[0], NODES[1]]).exits(0);
    for node in NODES {
        lab.wait_until(node, MOUNT_AND_BRICK);
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_deployed_brick_gets_dirsync_at_a_reboot_and_then_keeps_a_synced_rename() {
    let lab = Lab::up(&NODES);
    let cluster = TunedCluster { spec: lab.spec(&NODES, VOLUME), lab, nodes: &NODES };
    let lab = &cluster.lab;
    cluster.run("apply --yes --allow destructive").exits(0);
    lab.sh("node02", "sed -i s/,dirsync// /etc/systemd/system/disk.mount && sync -f /etc");
    blackout(lab);

    let before = lab.sh("node02", MOUNT_AND_BRICK);
    cluster.run("apply --yes").exits(0).prints("with dirsync from the next boot");
    assert_eq!(lab.sh("node02", MOUNT_AND_BRICK), before);
    cluster.run("status").exits(2).prints("node reboot --only node02");
    cluster.run("node reboot --only node02 --yes").exits(0);
    assert!(!cluster.run("status -v").exits(0).stdout.contains("dirsync"));

    lab.sh(
        "node01",
        "cd /data && echo old >file && echo new >next && sync file next && sleep 3 && mv next file && sync .",
    );
    blackout(lab);
    assert_eq!(NODES.map(|node| lab.sh(node, "cat /disk/brick/file")), ["new\n"; 2]);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_new_brick_on_an_ordinary_mount_keeps_a_synced_rename_and_glusterd_its_files() {
    let lab = Lab::up(&NODES);
    let volume = VOLUME.replace(", device: /dev/vdc", "").replace(", filesystem: ext4", "");
    let cluster = TunedCluster { spec: lab.spec(&NODES, &volume), lab, nodes: &NODES };
    let lab = &cluster.lab;
    for (node, kind) in NODES.into_iter().zip(["xfs", "ext4"]) {
        let line = format!("/dev/vdc /disk {kind} defaults 0 0");
        lab.sh(node, &format!("mkfs.{kind} -q /dev/vdc && mkdir /disk && echo {line} >>/etc/fstab && mount /disk"));
        lab.sh(node, MOUNT_AT_BOOT);
    }
    let refused = cluster.run("apply --yes").stdout;
    let hint = refused.split('`').find(|part| part.starts_with("sed ")).unwrap_or_else(|| panic!("{refused}"));
    lab.sh("node02", "test ! -e /disk/brick");
    lab.sh("node01", hint);
    cluster.run("apply --yes").exits(0);
    cluster.run("status").exits(0);

    lab.sh("node02", "! findmnt -O dirsync /disk");
    for node in NODES {
        lab.sh(node, "sync -f /etc");
    }
    lab.sh("node01", "mkdir /data/a && cd /data/a && echo old >file && echo new >next && sync file next && sleep 3");
    lab.sh("node01", "cd /data/a && mv next file && sync .");
    blackout(lab);
    assert_eq!(NODES.map(|node| lab.sh(node, "cat /disk/brick/a/file")), ["new\n"; 2]);

    // No lease ends after this change, so nothing syncs it.
    lab.wait_until(
        "node01",
        "gluster peer status | grep -q '(Connected)' && gluster volume set data network.ping-timeout 17",
    );
    blackout(lab);
    for node in NODES {
        lab.sh(node, "cd /var/lib/glusterd/vols/data && grep -q ping-timeout=17 info && grep -q 'ping-timeout 17' trusted-*fuse.vol");
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_node_with_a_full_root_disk_is_reported_and_takes_over_the_database() {
    let cluster = TunedCluster::with_arbiter(Release::Bookworm);
    let lab = &cluster.lab;
    // The first rehearsal creates the log of its client.
    lab.sh("node02", REHEARSE);
    lab.run_within("600", &["in", "node02", "sh", "-c", FILL]).exits(0);
    // Unlike the lab, Debian 12 has `/tmp` on the root disk.
    lab.sh("node02", "mount --bind /var/tmp /tmp");
    lab.sh("node02", REHEARSE);
    cluster.run("status -v").exits(2).prints("cannot fail over to node02").prints("/tmp: No space left");
    lab.sh("node02", "umount -l /tmp");
    cluster.run("status -v").exits(2).prints("/ on node02 is full").prints("can fail over to node02");

    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    lab.set_hypervisor_mode("only-off");
    lab.run(&["cut", "node01"]).exits(0);
    lab.wait_for_service_on("node02", SERVICE);
    sleep(STEADY_TIME);
    client.stop().assert_no_rows_lost(lab, VIP);
}
