//! Lets an application write to volumes of NFS and SMB, and cuts their server off. Only virtual machines have these clients.

use std::fs;

use super::Shop;
use crate::lab::harness::Lab;
use crate::lab::soak::office::guide::{Guide, NODES, RECOVERY, await_that};

const NAS: &str = "node03";
const FOR_MACHINES: &str = "fenceDevices:
  host:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    secrets: {identity_file: {file: KEY}}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}
corosync: {token: 20s}
exceptions: {closed-port: an emulated node cannot probe all ports in time}
";
const SERVE: &str = r"mkdir -p /srv/nfs /srv/smb
    echo '/srv/nfs 192.168.8.0/24(rw,no_root_squash,no_subtree_check)' >/etc/exports
    printf '[nfsd]\ngrace-time = 10\nlease-time = 10\n' >/etc/nfs.conf
    printf '[smb]\npath = /srv/smb\nwritable = yes\n' >/etc/samba/smb.conf
    useradd ann && chown ann /srv/smb && printf 'Long-enough-1\nLong-enough-1\n' | smbpasswd -s -a ann &&
    systemctl start nfs-server smbd";
/// Each container also has a file open on the storage, which cannot be unmounted until the container has ended.
const COMPOSE: &str = "services:
  nfs: &writer
    image: example/copy:1
    user: root
    init: true
    entrypoint: [sh, -c, 'exec 3>/data/open; while sleep 5; do date >>/nas/log; done']
    volumes: [nfs:/nas, ./data:/data]
    mem_limit: 96m
    cpus: 0.5
    security_opt: [no-new-privileges]
  smb:
    <<: *writer
    volumes: [smb:/nas, ./data:/data]
volumes:
  nfs: {driver_opts: {type: nfs, o: 'addr=192.168.8.13,nfsvers=4', device: ':/srv/nfs'}}
  smb: {driver_opts: {type: cifs, o: 'username=ann,password=Long-enough-1', device: //192.168.8.13/smb}}
";

/// Only these machines have cgroup v2, `AppArmor`, and Podman's storage where Debian puts it.
fn assert_the_kernel_confines_the_container(lab: &Lab, node: &str) {
    assert_eq!(lab.sh(node, "podman info -f {{.Store.GraphDriverName}}").trim(), "overlay");
    let exec = |script: &str| lab.sh(node, &format!("podman exec bricklayer-shop_nfs sh -c '{script}'"));
    assert_eq!(exec("cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/cpu.max"), format!("{}\n50000 100000\n", 96 << 20));
    exec("grep ^bricklayer-container- /proc/self/attr/current && { sleep 60 & kill $!; }");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn volumes_of_nfs_and_smb_take_writes_and_their_hang_stops_no_move() {
    let lab = Lab::up_machines(&[NODES[0], NODES[1], NAS]);
    lab.sh(NAS, SERVE);
    let sections = FOR_MACHINES.replace("KEY", &lab.ssh_dir().join("fence_key").to_string_lossy());
    let shop = Shop::new(Guide { lab, spec: "office.yaml" }, &sections);
    let (guide, lab) = (&shop.guide, &shop.guide.lab);
    fs::write(lab.path("shop/compose.yaml"), COMPOSE).unwrap();
    guide.edit("83/24}", "83/24, monitorLink: false}");
    let await_writes = || {
        lab.sh(NAS, "truncate -s 0 /srv/nfs/log /srv/smb/log && chown ann /srv/smb/log");
        lab.sh(NAS, "timeout 600 sh -c 'until test -s /srv/nfs/log -a -s /srv/smb/log; do sleep 5; done'");
    };
    // Even the second attempt of a query can be late. The next run continues there.
    await_that("apply ends", 6 * RECOVERY, || guide.run("apply --timeout 18m").code == 0);
    await_writes();

    let [first, second] = guide.active_and_standby("shop");
    assert_the_kernel_confines_the_container(lab, first);
    lab.run(&["link", NAS, "down", "management"]).exits(0);
    let is_reported = || guide.run("status -v").stdout.split_whitespace().any(|it| it == "NAS");
    await_that("status names the NAS", 2 * RECOVERY, is_reported);
    lab.sh(first, &format!("crm_resource --move --resource shop --node {second}"));
    lab.wait_until_within(2 * RECOVERY, second, "systemctl --quiet is-active bricklayer-compose-shop");
    lab.sh(first, "! grep /srv/shop /proc/mounts && ! stonith_admin --history '*' | grep node0");
    lab.run(&["link", NAS, "up", "management"]).exits(0);
    await_writes();
    lab.wait_until_within(RECOVERY, first, "! grep bricklayer-nas /proc/mounts");
}
