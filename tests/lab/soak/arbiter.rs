//! Causes faults on a volume with an arbiter, while the database client and the witness write.
//! `tests/soak/images` repeats them with an image.

use std::thread::sleep;
use std::time::Duration;

use super::power::TunedCluster;
use super::random_faults::{Dice, announce};
use crate::lab::harness::{Client, Release, seed};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};
use crate::lab::timing::lockstep::faults::Fault::{
    self, Blackout, BrickDies, DiskStalls, PowerCut, RootIsFull, VolumeIsFull,
};

/// Without an image, this fails if the witness uses an old name that a heal has left behind. See `docs/failures.md`.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn faults_of_bricks_and_nodes_lose_nothing_and_a_repair_leaves_equal_bricks() {
    series(&[BrickDies, BrickDies, DiskStalls, RootIsFull, PowerCut, Blackout]);
}

/// Without an image, this fails if the volume fills up during a rename, which leaves both names. See `docs/failures.md`.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn full_bricks_leave_no_change_half_done() {
    series(&[VolumeIsFull]);
}

/// An arbiter covers one fault at a time, so each round ends with a healed volume. The healer of `GlusterFS` alone can
/// leave differences, so the round also takes the steps in `docs/failures.md`.
fn series(faults: &[Fault]) {
    let cluster = TunedCluster::with_arbiter(Release::Bookworm);
    let (lab, mut dice) = (&cluster.lab, Dice(seed()));
    let client = Client::start_with_witness(lab, VIP);
    let victim = dice.pick(&NODES);
    for (number, &fault) in (1..).zip(faults) {
        sleep(STEADY_TIME);
        let node = if fault == VolumeIsFull { "node01" } else { victim };
        announce(number, &format!("{fault:?} on {node}"));
        fault.cause(lab, node);
        // A node that boots before the others have noticed its loss is fenced later, in the middle of `apply`.
        if fault == PowerCut {
            lab.wait_until_fenced("node03", node);
        }
        sleep(STEADY_TIME);
        dice.wait_up_to(10_000);
        lab.boot_all();
        fault.repair(lab, node);
        // A brick frees the space of a deleted file in the background. An image keeps its size.
        for node in NODES.into_iter().filter(|_| std::env::var_os("BRICKLAYER_LAB_IMAGE").is_none()) {
            let has_room = "[ $(df --output=pcent /glvol00 | tr -dc 0-9) -lt 50 ]";
            lab.wait_until_within(Duration::from_secs(180), node, has_room);
        }
        cluster.run("apply --yes").exits(0);
        if fault == VolumeIsFull {
            cluster.run("node reboot --yes").exits(0);
        }
        lab.wait_for_service_on("node01", SERVICE);
        cluster.run("volume verify data00 --quick --repair").exits(0);
        // The self-heal daemon removes the leftovers of one pass in its next, which it would start only after minutes.
        let heal = || !lab.gluster("volume heal data00").is_empty();
        assert!(lab.compare_bricks(NODES, &[], heal) && lab.compare_bricks(["node01", "node03"], &["--no-data"], heal));
        lab.assert_witness_runs();
    }
    client.stop().assert_no_rows_lost(lab, VIP);
}
