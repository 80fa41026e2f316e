//! Takes over bricks that are mounted by the name of their device, and boots the nodes with swapped disks.

use std::thread::sleep;

use crate::lab::functional::backups::{BackedUp, NODES};
use crate::lab::harness::{Client, Lab};
use crate::lab::timing::failover::{STEADY_TIME, VIP};

/// The lab's nodes have no udev. This unit names the file systems in its place, now and at boot.
const UDEV: &str = r"cat >/root/name-disks <<'END'
mkdir -p /dev/disk/by-uuid
for disk in /dev/vdb /dev/vdc; do ln -sf $disk /dev/disk/by-uuid/$(blkid -p -o value -s UUID $disk); done
END
cat >/etc/systemd/system/name-disks.service <<'END'
[Unit]
DefaultDependencies=no
Before=local-fs-pre.target
Wants=local-fs-pre.target
[Service]
Type=oneshot
ExecStart=/bin/sh /root/name-disks
[Install]
WantedBy=local-fs.target
END
systemctl disable --now glvol00.mount && systemctl enable --now name-disks";

const MOUNT_AND_BRICK: &str = "grep ' /bricks/data ' /proc/self/mountinfo && pgrep -x glusterfsd";

fn swap_disks(lab: &Lab, node: &str) {
    let disk = |name: &str| lab.ssh_dir().with_file_name("nodes").join(node).join(name);
    for (from, to) in [("vdb.img", "swap.img"), ("vdc.img", "vdb.img"), ("swap.img", "vdc.img")] {
        std::fs::rename(disk(from), disk(to)).unwrap();
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn bricks_are_taken_over_without_a_remount_and_survive_swapped_disks_and_a_removal() {
    let lab = Lab::up(&NODES);
    let bricks = NODES.map(|node| format!("{{node: {node}, path: /bricks/data/brick, device: /dev/vdc}}")).join(", ");
    let spec = lab.spec_from("lockstep.yaml", &[("node01:/glvol00/brick, node02:/glvol00/brick", &bricks)]);
    let cluster = BackedUp { lab, spec, repository: String::new() };
    let lab = &cluster.lab;
    cluster.run("apply --yes --allow destructive").exits(0);
    let client = Client::start(lab, VIP);
    let before = NODES.map(|node| lab.sh(node, &format!("({UDEV}) >/dev/null && {MOUNT_AND_BRICK}")));
    lab.sync_configuration(&NODES);
    cluster.run("apply --yes").exits(0).prints("mount /dev/vdc by its UUID");
    assert_eq!(NODES.map(|node| lab.sh(node, MOUNT_AND_BRICK)), before);
    cluster.run("apply --yes").exits(0).prints("no changes");

    let text = std::fs::read_to_string(&cluster.spec).unwrap();
    std::fs::write(&cluster.spec, format!("{text}state: absent\n")).unwrap();
    cluster.run("apply --yes --allow disruptive").exits(0);
    lab.sh(NODES[0], "! findmnt /bricks/data && test ! -e /etc/systemd/system/bricks-data.mount");
    std::fs::write(&cluster.spec, text).unwrap();
    cluster.run("apply --yes").exits(0);
    sleep(STEADY_TIME);

    lab.run(&["cut", NODES[0], NODES[1]]).exits(0);
    for node in NODES {
        swap_disks(lab, node);
    }
    lab.run(&["boot", NODES[0], NODES[1]]).exits(0);
    for node in NODES {
        lab.wait_until(node, "findmnt -n -o SOURCE /bricks/data | grep -x /dev/vdb && pgrep -x glusterfsd");
    }
    cluster.settle();
    sleep(STEADY_TIME);
    cluster.fail_over();
    sleep(STEADY_TIME);
    client.stop().assert_no_rows_lost(lab, VIP);
}
