//! Tests disks that fail in single sectors or lose files below an image.

use std::thread::sleep;

use crate::lab::harness::wait_for;
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME};
use crate::lab::timing::lockstep::bad_sectors::{Target, await_status, deploy_on_faulty_disks, survive_dead_sector};
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::{IMAGE_SPEC, PROGRAM, deploy_with_image};

pub fn service(cluster: &Cluster, action: &str) {
    cluster.lab.bricklayer(&["service", action, SERVICE, &cluster.spec]).exits(0);
}

/// Runs the command with this word, as `status` has printed it.
#[track_caller]
pub fn run_hint(cluster: &Cluster, node: &str, status: &str, word: &str) {
    cluster.lab.sh(node, status.split('`').skip(1).step_by(2).find(|it| it.contains(word)).expect("it is a command"));
}

#[track_caller]
fn await_remapping(cluster: &Cluster, nodes: &[&str]) {
    let is_mended = |node: &&str| cluster.lab.run(&["sectors", node, "list"]).stdout.is_empty();
    wait_for("all bad sectors are rewritten", || nodes.iter().all(is_mended));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_dead_sector_of_the_active_node_only_restarts_its_service_and_disturbs_no_other() {
    let cluster = deploy_on_faulty_disks(IMAGE_SPEC);
    let volume = "volumes:\n  other: {replica: 2, bricks: [node01:/glvol00/other, node02:/glvol00/other]}\n";
    let mount = "mounts:\n  other: {volume: other, path: /other, image: {size: 512MiB}}\n";
    let service = "services:\n  other: {failoverDomain: dom01, resources: [mount: other]}\n";
    let edits = [("volumes:\n", volume), ("mounts:\n", mount), ("services:\n", service)];
    let (lab, (active, _)) = (&cluster.lab, cluster.active_and_standby());
    lab.apply(&lab.spec_from(IMAGE_SPEC, &edits)).exits(0);
    lab.bricklayer(&["service", "relocate", "other", "--to", active, &cluster.spec]).exits(0);
    let write = "while dd if=/dev/urandom of=/other/file bs=4k count=1 conv=fsync status=none; do sleep 0.1; done";
    lab.sh(active, &format!("mountpoint /other && systemd-run -u writer -p WorkingDirectory=/other sh -c '{write}'"));
    survive_dead_sector(&cluster, active);
    lab.sh(active, "systemctl is-active writer");
    assert_eq!(lab.current_replica(active, "other"), "both");

    lab.run(&["sectors", active, "mend"]).exits(0);
    await_status(&cluster, 0, &format!("disk /dev/vdb on {active}"));
    cluster.wait_until_resynced();
}

/// Other writes to the same file overlap the one that fails, so GlusterFS clears its mark.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_replicas_are_equal_when_status_is_healthy_after_a_refused_write() {
    let cluster = deploy_on_faulty_disks(IMAGE_SPEC);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let target = Target::create(&cluster);
    let other = "dd if=/dev/zero of=/gldata00/target bs=4k count=1 seek=$n oflag=direct conv=notrunc";
    lab.sh(active, &format!("for n in 1 2; do systemd-run -E n=$n timeout 4 sh -c 'while :; do {other}; done'; done"));
    assert!(target.damage(standby, "unwritable-once", 0) && !target.overwrite(active, 0));
    sleep(STEADY_TIME);
    await_status(&cluster, 0, &format!("disk /dev/vdb on {standby}"));
    for node in NODES {
        lab.sh(node, &format!("dd if={} iflag=nocache count=0", target.path));
    }
    cluster.wait_until_resynced();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn unreadable_sectors_come_from_a_current_replica_and_from_a_stale_one_only_on_request() {
    let cluster = deploy_on_faulty_disks(IMAGE_SPEC);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let (target, client) = (Target::create(&cluster), cluster.start_client());
    assert!(target.damage(active, "unreadable", 3) && target.is_intact(active));
    await_remapping(&cluster, &NODES);
    await_status(&cluster, 0, &format!("disk /dev/vdb on {active} could not read a sector"));

    // Only a comparison reads the disk of the standby.
    assert!(target.damage(active, "unreadable", 0) && target.damage(standby, "unreadable", 1));
    lab.bricklayer(&["volume", "verify", "data00", &cluster.spec]).exits(0).prints("could not read some blocks");
    await_remapping(&cluster, &NODES);

    Fault::BrickDies.cause(lab, standby);
    cluster.wait_for_record(active, active);
    assert!(target.overwrite(active, 1));
    assert!(target.damage(active, "unreadable", 1) && target.damage(standby, "unreadable", 2));
    Fault::BrickDies.repair(lab, standby);

    // The stale replica lacks the last write to this block, so only the user may put its data there.
    let status = await_status(&cluster, 2, "accept-older");
    sleep(STEADY_TIME);
    lab.sh(active, "! dd if=/gldata00/target of=/dev/null bs=4k skip=1 count=1 iflag=direct");
    assert_eq!(lab.current_replica(active, "data00"), active);
    run_hint(&cluster, active, &status, "accept-older");
    cluster.wait_until_current();
    await_status(&cluster, 0, "may be outdated");
    assert!(target.is_intact(active));
    // The resync has copied only the changed blocks, so nothing has met the bad sector of the standby yet.
    lab.bricklayer(&["volume", "verify", "data00", &cluster.spec]).exits(0).prints("could not read some blocks");
    // The active node keeps its bad sector for a later rescue.
    await_remapping(&cluster, &[standby]);
    cluster.assert_undisturbed(client);
}

fn lose(cluster: &Cluster, node: &str, path: &str) {
    cluster.lab.sh(node, &format!("find /glvol00/brick -samefile {path} | xargs rm && sync -f /glvol00"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_lost_shard_comes_back_from_the_other_brick_even_if_that_is_stale() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    lab.sh(active, "yes MARK | head -c 64M >/gldata00/f && sync /gldata00/f");
    let digest = lab.sh(active, "cksum /gldata00/f");
    let shards = lab.sh(active, "grep -c MARK /glvol00/brick/.shard/* | sed -n 's/:3......$//p'");
    let [first, second, ..] = shards.lines().collect::<Vec<_>>()[..] else { panic!("{shards}") };
    let reboot_without = |shard| {
        service(&cluster, "disable");
        lab.sh(active, "systemctl kill --signal=STOP bricklayer-lockstep-data00");
        lose(&cluster, active, shard);
        Fault::Blackout.cause(lab, active);
        lab.boot_all();
        cluster.wait_until_resynced();
        service(&cluster, "enable");
        assert_eq!(lab.sh(cluster.active_and_standby().0, "cksum /gldata00/f"), digest);
        await_status(&cluster, 0, &format!("on {active} has lost shards"));
    };
    reboot_without(first);
    Fault::BrickDies.cause(lab, standby);
    cluster.wait_for_record(active, active);
    reboot_without(second);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_service_waits_for_a_job_that_has_lost_its_lock_but_not_for_one_that_a_blackout_has_ended() {
    let cluster = deploy_with_image(&[("restricted: true", "restricted: true, ordered: true")]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let start_job = || {
        service(&cluster, "disable");
        lab.sh(standby, &format!("systemd-run --unit=job {PROGRAM} run data00 sh -c 'touch /run/runs; sleep 600'"));
        lab.wait_until(standby, "test -e /run/runs");
    };
    start_job();
    Fault::Blackout.cause(lab, active);
    lab.boot_all();
    lab.wait_until(active, "[ $(cibadmin -Q | grep -c 'name=\"healgate-data00\" value=\"1\"') = 2 ]");
    service(&cluster, "enable");
    assert_eq!(cluster.active_and_standby().0, active);
    cluster.wait_until_resynced();

    start_job();
    Fault::BrickDies.cause(lab, standby);
    cluster.wait_for_record(active, active);
    lab.bricklayer(&["service", "enable", SERVICE, "--timeout", "20s", &cluster.spec]);
    lab.sh(active, "! mountpoint /gldata00");
    lab.sh(standby, "systemctl stop job");
    lab.wait_until(active, "mountpoint /gldata00");
    Fault::BrickDies.repair(lab, standby);
    cluster.assert_intact(cluster.start_client());
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_manual_commands_work_on_the_last_node_and_obey_the_record() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    service(&cluster, "disable");
    lab.run(&["hypervisor", "only-off"]).exits(0);
    Fault::PowerCut.cause(lab, standby);
    lab.wait_until_fenced(active, standby);
    for command in ["check data00", "repair data00", "release data00", "mount data00 /mnt"] {
        lab.sh(active, &format!("{PROGRAM} {command}"));
    }
    lab.sh(active, "echo alone >/mnt/note");

    // The manual mount cannot reach the other brick, so no resync may end.
    lab.boot_all();
    cluster.wait_until(active, "grep -q ' named ' /run/bricklayer/lockstep-data00/state");
    sleep(STEADY_TIME);
    assert_eq!(lab.current_replica(standby, "data00"), active);
    lab.try_sh(standby, &format!("{PROGRAM} check data00")).exits(3).prints("has the only current replica");
    lab.sh(active, &format!("{PROGRAM} unmount data00"));
    cluster.wait_until_resynced();
    lab.sh(standby, &format!("{PROGRAM} run data00 sh -c 'grep alone $BRICKLAYER_IMAGE/note'"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_long_check_does_not_keep_the_service_down_and_a_passed_one_ends_the_warning() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, _)) = (&cluster.lab, cluster.active_and_standby());
    for node in NODES {
        let slow = r#"printf '#!/bin/sh\nsleep 30 && exec /sbin/xfs_repair.real "$@"\n' >/sbin/xfs_repair"#;
        lab.sh(node, &format!("cp /sbin/xfs_repair /sbin/xfs_repair.real && {slow}"));
    }
    lab.sh(active, "xfs_io -x -c shutdown /gldata00");
    await_status(&cluster, 2, "too large for a check at its start");
    service(&cluster, "disable");
    lab.sh(active, &format!("{PROGRAM} check data00"));
    service(&cluster, "enable");
    await_status(&cluster, 0, "healthy");
}
