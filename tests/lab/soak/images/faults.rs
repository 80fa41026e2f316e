//! Tests an image in lockstep with stalls, I/O errors and damage, and gets its files out of one brick.

use std::thread::sleep;

use super::{MAKE_FILES, digest};
use crate::lab::harness::wait_for;
use crate::lab::timing::failover::{SERVICE, STEADY_TIME};
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::sessions::survive;
use crate::lab::timing::lockstep::with_image::{IMAGE_SPEC, PROGRAM, deploy_with_image};

const SIZE: &str = "df -BM --output=size /gldata00 | tr -dc 0-9";
const CHECK_LOG: &str = "/run/bricklayer/image-data00/check.log";
/// Overwrites the inodes from the number `$root` on. In the first group of XFS, that number gives the place.
const DAMAGE_INODES: &str = "dd if=/dev/zero of=$(ls /glvol00/brick/.shard/*.$((root / 32768 + 1))) bs=512 count=128 \
    seek=$((root % 32768)) conv=notrunc,fsync status=none";

/// The kernel opens the image while one brick is away, and keeps it open through the resync.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn stalls_resyncs_and_a_growth_only_pause_the_service() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    Fault::BrickDies.cause(lab, standby);
    cluster.wait_for_record(active, active);
    lab.bricklayer(&["service", "restart", SERVICE, &cluster.spec]).exits(0);
    let client = cluster.start_client();
    Fault::BrickDies.repair(lab, standby);
    cluster.wait_until_resynced();
    survive(&cluster, Fault::LinkDown("storage"), (standby, active));
    lab.apply(&lab.spec_from(IMAGE_SPEC, &[("size: 1GiB", "size: 1536MiB")])).exits(0);
    assert!(lab.sh(active, SIZE).parse::<u32>().unwrap() > 1400);
    lab.sh(active, "fstrim /gldata00");
    survive(&cluster, Fault::PowerCut, (standby, active));
    survive(&cluster, Fault::BrickDies, (active, standby));
    // Both bricks have now forgotten the lock.
    lab.try_sh(standby, &format!("{PROGRAM} mount data00 /mnt")).exits(3).prints("has not unmounted the image");
    lab.try_sh(active, &format!("{PROGRAM} check data00")).exits(75).prints("is mounted on this node");
    cluster.assert_undisturbed(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_program_that_never_stops_writing_does_not_prevent_a_move() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    lab.sh(
        active,
        "systemd-run -u copy -p WorkingDirectory=/gldata00 sh -c 'while :; do head -c 600M /dev/zero >big; done'",
    );
    sleep(STEADY_TIME);
    lab.bricklayer(&["service", "relocate", SERVICE, "--to", standby, &cluster.spec]).exits(0);
    lab.sh(active, "! systemctl is-active copy");
    lab.sh(standby, &format!("test ! -e {CHECK_LOG}"));
    cluster.assert_intact(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_io_error_restarts_the_service_on_a_checked_file_system_and_damage_keeps_it_stopped() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    let await_check = || {
        wait_for("a check", || [active, standby].iter().any(|it| lab.succeeds(it, &format!("rm {CHECK_LOG}"))));
        cluster.wait_until_resynced();
        sleep(STEADY_TIME);
    };
    lab.sh(active, "kill -KILL $(pgrep -f '^[^ ]*glusterfs .*image-data00/volume$')");
    await_check();
    lab.sh(cluster.active_and_standby().0, "kill -KILL $(cut -d ' ' -f 1 /run/bricklayer/image-data00/server)");
    await_check();
    lab.sh(cluster.active_and_standby().0, "xfs_io -x -c shutdown /gldata00");
    await_check();
    // Another mount namespace keeps the file system, which must not get the node fenced.
    let (node, _) = cluster.active_and_standby();
    lab.sh(node, "systemd-run --unit=holder unshare --mount --propagation private sleep 1000");
    lab.bricklayer(&["service", "restart", SERVICE, &cluster.spec]).exits(0);
    await_check();
    lab.sh(node, "systemctl stop holder");
    cluster.assert_intact(client);
    lab.bricklayer(&["status", &cluster.spec]).exits(0);

    let root = lab.sh(cluster.active_and_standby().0, "stat -c %i /gldata00");
    lab.bricklayer(&["service", "disable", SERVICE, &cluster.spec]).exits(0);
    for node in [active, standby] {
        lab.sh(node, &format!("root={}; {DAMAGE_INODES}", root.trim()));
    }
    lab.try_sh(active, &format!("{PROGRAM} check data00")).exits(1);
    lab.bricklayer(&["service", "enable", SERVICE, "--timeout", "90s", &cluster.spec]);
    assert_eq!(lab.owner(active, SERVICE), None);
    lab.bricklayer(&["service", "disable", SERVICE, &cluster.spec]).exits(0);
    // Each node has yielded after its failed start, so either one can have the current replica.
    let repair = format!("{PROGRAM} repair data00");
    wait_for("a node repairs the image", || [active, standby].iter().any(|node| lab.succeeds(node, &repair)));
    cluster.wait_until_resynced();
    lab.sh(active, &format!("{PROGRAM} check data00"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_runbook_gets_the_synced_files_out_of_one_brick_after_a_blackout() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    lab.sh(active, MAKE_FILES);
    let files = digest(lab, active, "/gldata00");
    lab.sh(standby, "systemctl mask glusterd pacemaker && sync -f /etc");
    Fault::Blackout.cause(lab, active);
    lab.run(&["boot", standby]).exits(0);

    let runbook = lab.bricklayer(&["runbook", &cluster.spec]).exits(0).stdout.clone();
    let (_, chapter) = runbook.split_once("\n## Get the files of volume data00 out of one brick").unwrap();
    // A container has no files for the kernel's loop devices.
    lab.sh(standby, "for n in $(seq 0 255); do mknod /dev/loop$n b 7 $n; done");
    for command in chapter.lines().take_while(|it| !it.starts_with("## ")).filter_map(|it| it.strip_prefix("    ")) {
        lab.sh(standby, command);
    }
    assert_eq!(digest(lab, standby, "/mnt/data00"), files);
    lab.sh(standby, "umount /mnt/data00 && xfs_repair -n -f /var/tmp/data00.img");
}
