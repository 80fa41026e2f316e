//! Tests disks that return wrong data for the blocks without which an image does not mount.

use std::thread::sleep;

use super::bad_disks::{run_hint, service};
use crate::lab::harness::wait_for;
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME};
use crate::lab::timing::lockstep::bad_sectors::await_status;
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::deploy_with_image;

const HEADER_FILE: &str = "/glvol00/brick/.bricklayer-image/disk";
const FIRST_SHARD: &str = "$(echo /glvol00/brick/.shard/*.1)";
/// The first comparison is due at once. If it found the damage, `status` would show that result after the repair too.
const NO_COMPARISONS: (&str, &str) = ("    replica: 2\n", "    replica: 2\n    verify: never\n");

/// A file on the brick, its first damaged sector, and their number.
type Place = (&'static str, u32, u32);
const HEADER: Place = (HEADER_FILE, 0, 1);
const SUPERBLOCK: Place = (FIRST_SHARD, 0, 1);
const GROUP_HEADER: Place = (FIRST_SHARD, 16, 1);
/// XFS can move them, so only a mount finds their damage.
const TREE_ROOTS: Place = (FIRST_SHARD, 32, 40);

fn damage(cluster: &Cluster, node: &str, (file, first, count): Place, source: &str) {
    let write = format!("dd if=/dev/{source} of={file} seek={first} count={count} conv=notrunc,fsync status=none");
    cluster.lab.sh(node, &write);
}

fn digest(cluster: &Cluster, node: &str, file: &str) -> String {
    cluster.lab.sh(node, &format!("cksum <{file}"))
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn status_shows_a_damaged_block_on_either_node_and_the_daemon_restores_it() {
    let cluster = deploy_with_image(&[NO_COMPARISONS]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    await_status(&cluster, 0, "can fail over");
    let client = cluster.start_client();
    for (node, place, source, name) in [
        (standby, HEADER, "zero", "header"),
        (standby, SUPERBLOCK, "urandom", "superblock"),
        (active, HEADER, "urandom", "header"),
        (active, GROUP_HEADER, "zero", "header of allocation group 0"),
    ] {
        // The daemon or the file system can rewrite the block at any moment.
        wait_for("status shows the damage", || {
            damage(&cluster, node, place, source);
            let status = lab.bricklayer(&["status", &cluster.spec]);
            let text = status.unwrapped_stdout();
            let shows = text.contains(&format!("the {name} of the image on volume data00 is damaged on {node}"));
            assert!(!shows || (status.code == 2 && !text.contains("can fail over")), "{text}");
            shows
        });
        await_status(&cluster, 0, "can fail over");
    }

    // The node with the mount has a copy of the header, so the repair needs no current replica.
    Fault::PowerCut.cause(lab, standby);
    cluster.wait_for_record(active, active);
    damage(&cluster, active, HEADER, "zero");
    lab.boot_all();
    cluster.wait_until_current();
    await_status(&cluster, 0, "can fail over");
    cluster.assert_undisturbed(client);
}

fn cut_after_damage(cases: &[(Place, &str)]) {
    let cluster = deploy_with_image(&[NO_COMPARISONS]);
    let lab = &cluster.lab;
    let client = cluster.start_client();
    for &(place, source) in cases {
        let (active, standby) = cluster.active_and_standby();
        damage(&cluster, standby, place, source);
        Fault::PowerCut.cause(lab, active);
        lab.wait_until_fenced(standby, active);
        lab.boot_all();
        cluster.wait_until_resynced();
        await_status(&cluster, 0, "can fail over");
    }
    cluster.assert_intact(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_service_returns_on_the_good_disk_if_the_standby_has_a_damaged_header_or_superblock() {
    cut_after_damage(&[(HEADER, "zero"), (SUPERBLOCK, "urandom")]);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_service_returns_on_the_good_disk_if_only_a_mount_finds_the_damage() {
    let cluster = deploy_with_image(&[NO_COMPARISONS]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    lab.run(&["hypervisor", "only-off"]).exits(0);
    damage(&cluster, standby, TREE_ROOTS, "urandom");
    Fault::PowerCut.cause(lab, active);
    cluster.wait_until(standby, "test -e /var/lib/bricklayer/lockstep/data00/unmountable");
    await_status(&cluster, 2, &format!("{active} has every write"));
    lab.boot_all();
    // The service can start on either node, because the standby then reads the good replica over the network.
    cluster.wait_until(
        standby,
        &format!("journalctl -u bricklayer-lockstep-data00 | grep 'yield: .* current {standby}@'"),
    );
    cluster.active_and_standby();
    cluster.wait_until_resynced();
    await_status(&cluster, 0, "can fail over");

    // The same holds while both replicas are current. Pacemaker tries the first node first.
    service(&cluster, "disable");
    damage(&cluster, NODES[0], TREE_ROOTS, "zero");
    lab.bricklayer(&["service", "enable", SERVICE, "--timeout", "60s", &cluster.spec]);
    assert_eq!(cluster.active_and_standby().0, NODES[1]);
    cluster.assert_intact(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn damage_on_the_only_replica_with_all_writes_is_not_copied_until_the_user_decides() {
    let cluster = deploy_with_image(&[NO_COMPARISONS]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let write_alone_and_damage = |place: Place| {
        Fault::BrickDies.cause(lab, standby);
        cluster.wait_for_record(active, active);
        lab.sh(active, "date >/gldata00/alone && sync /gldata00/alone /gldata00");
        service(&cluster, "disable");
        damage(&cluster, active, place, "urandom");
        digest(&cluster, standby, place.0)
    };
    let assert_kept = |file, good| {
        sleep(STEADY_TIME * 3);
        assert_eq!((digest(&cluster, standby, file), lab.current_replica(standby, "data00")), (good, active.into()));
    };

    // No mount has failed here. The resync itself must notice.
    let good = write_alone_and_damage(HEADER);
    Fault::BrickDies.repair(lab, standby);
    lab.wait_until(active, "grep -q damaged /run/bricklayer/lockstep-data00/undecided");
    assert_kept(HEADER_FILE, good);
    run_hint(&cluster, active, &lab.bricklayer(&["status", &cluster.spec]).stdout, "accept-older");
    cluster.wait_until_resynced();
    service(&cluster, "enable");
    lab.bricklayer(&["service", "relocate", SERVICE, "--to", active, &cluster.spec]).exits(0);
    lab.sh(active, "rm /gldata00/alone");

    let good = write_alone_and_damage(TREE_ROOTS);
    lab.bricklayer(&["service", "enable", SERVICE, "--timeout", "20s", &cluster.spec]);
    cluster.wait_until(active, "test -e /var/lib/bricklayer/lockstep/data00/unmountable");
    Fault::BrickDies.repair(lab, standby);
    cluster.wait_until(active, "grep -q ' named ' /run/bricklayer/lockstep-data00/state");
    assert_kept(FIRST_SHARD, good);
    run_hint(&cluster, standby, &await_status(&cluster, 2, "does not mount"), "lockstep recover");
    assert_eq!(cluster.active_and_standby().0, standby);
    cluster.assert_intact(cluster.start_client());
}
