//! Causes faults on a volume with an arbiter, while the database client writes.
//!
//! An image must keep all that the witness has synced. On a plain volume, `GlusterFS` can leave old names behind, so the
//! witness does not run there, and the steps in `docs/plain-volumes.md` must repair the bricks.

use std::thread::sleep;
use std::time::Duration;

use super::power::TunedCluster;
use super::random_faults::{Dice, announce};
use crate::lab::harness::{Client, Release, seed};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};
use crate::lab::timing::lockstep::faults::Fault::{
    self, Blackout, BrickDies, DiskStalls, PowerCut, RootIsFull, VolumeIsFull,
};
use crate::lab::timing::lockstep::with_image::WITH_IMAGE;

const FAULTS: [Fault; 7] = [BrickDies, BrickDies, DiskStalls, RootIsFull, PowerCut, Blackout, VolumeIsFull];

#[derive(Clone, Copy, PartialEq)]
enum Storage {
    Image,
    Plain,
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_image_loses_nothing_in_faults_of_bricks_and_nodes() {
    series(Storage::Image);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_documented_steps_repair_a_plain_volume_after_faults_of_bricks_and_nodes() {
    series(Storage::Plain);
}

/// An arbiter covers one fault at a time, so each round ends with a healed volume. The healer of `GlusterFS` alone can
/// leave differences, so the round also takes the steps in `docs/plain-volumes.md`.
fn series(storage: Storage) {
    let is_plain = storage == Storage::Plain;
    let edits: &[(&str, &str)] = if is_plain { &[] } else { &[WITH_IMAGE] };
    let cluster = TunedCluster::with_arbiter_and(Release::Bookworm, edits);
    let (lab, mut dice) = (&cluster.lab, Dice(seed()));
    let client = if is_plain { Client::start(lab, VIP) } else { Client::start_with_witness(lab, VIP) };
    let victim = dice.pick(&NODES);
    for (number, fault) in (1..).zip(FAULTS) {
        sleep(STEADY_TIME);
        let node = if fault == VolumeIsFull { "node01" } else { victim };
        announce(number, &format!("{fault:?} on {node}"));
        // A file that loses two names in one outage can keep one of them on the healed brick.
        let (loses_names, folder) = (is_plain && fault == BrickDies, format!("names{number}"));
        if loses_names {
            lab.sh("node01", &format!("cd /gldata00 && mkdir {folder} && cd {folder} && echo kept >one && ln one two"));
        }
        fault.cause(lab, node);
        if loses_names {
            lab.sh("node01", &format!("cd /gldata00/{folder} && mv one new && rm two"));
        }
        // A node that boots before the others have noticed its loss is fenced later, in the middle of `apply`.
        if fault == PowerCut {
            lab.wait_until_fenced("node03", node);
        }
        sleep(STEADY_TIME);
        dice.wait_up_to(10_000);
        lab.boot_all();
        fault.repair(lab, node);
        // A brick frees the space of a deleted file only after a heal of that file has ended. An image keeps its size.
        for node in NODES.into_iter().filter(|_| is_plain) {
            let has_room = "[ $(df --output=pcent /glvol00 | tr -dc 0-9) -lt 50 ]";
            lab.wait_until_within(Duration::from_secs(600), node, has_room);
        }
        cluster.run("apply --yes").exits(0);
        if fault == VolumeIsFull {
            cluster.run("node reboot --yes").exits(0);
        }
        lab.wait_for_service_on("node01", SERVICE);
        cluster.run("volume verify data00 --quick --repair --from node01").exits(0);
        // The self-heal daemon removes the leftovers of one pass in its next, which it would start only after minutes.
        let heal = || !lab.gluster("volume heal data00").is_empty();
        assert!(lab.compare_bricks(NODES, &[], heal) && lab.compare_bricks(["node01", "node03"], &["--no-data"], heal));
        if loses_names {
            for node in NODES {
                assert_eq!(lab.sh(node, &format!("cd /glvol00/brick/{folder} && ls && cat new")), "new\nkept\n");
            }
        }
        lab.assert_witness_runs();
    }
    client.stop().assert_no_rows_lost(lab, VIP);
}
