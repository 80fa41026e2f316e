//! An image comes through a resync whole, and damage of one brick does not reach the other.

use crate::harness::{Compare, Pair, Resync, for_each_seed, random_changes};

pub const SIZE: u32 = 320 << 20;
const FIRST_SHARD: &str = "$(echo .shard/*.1)";

pub fn with_image() -> Pair {
    let pair = Pair::start();
    pair.sh(&format!("image job data create live {SIZE}"));
    pair
}

/// Runs a script in the file system of the image.
#[track_caller]
pub fn in_image(pair: &Pair, script: &str) -> String {
    pair.sh(&format!("cat >/run/script <<'END'\ncd $BRICKLAYER_IMAGE; {script}\nEND\nimage run data bash /run/script"))
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn missed_writes_and_a_new_disk_are_resynced_although_the_workers_are_killed() {
    for_each_seed(|rng| {
        let pair = with_image();
        in_image(&pair, &random_changes(rng, 80));
        pair.sh("alone");
        in_image(&pair, &random_changes(rng, 80));
        pair.sh("together");
        Resync::new(&pair, Compare::Nothing).killed_at_random(rng).assert_copies();
        pair.sh("replace_disk node02");
        Resync::new(&pair, Compare::All).killed_at_random(rng).assert_copies();
        pair.sh("alone node02; image check data");
    });
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_zeroed_header_or_superblock_is_restored_from_the_other_brick() {
    let pair = with_image();
    let before = pair.manifest("node01");
    for (file, name) in [(".bricklayer-image/disk", "header"), (FIRST_SHARD, "superblock")] {
        pair.on_brick("node02", &format!("dd if=/dev/zero of={file} count=1 conv=notrunc,fsync"));
        assert_eq!(pair.sh("image damage /srv/node02/brick"), name);
        pair.sh("tasks node02 check-key-blocks; echo 1 1<>/run/node02/lockstep-data/defects/damaged");
        pair.sh("tasks node02 repair,current,current,start");
        pair.assert_both_have(&before);
    }
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_resync_does_not_copy_a_zeroed_superblock() {
    let pair = with_image();
    pair.on_brick("node01", &format!("dd if=/dev/zero of={FIRST_SHARD} count=1 conv=notrunc,fsync"));
    let good = pair.manifest("node02");
    Resync::new(&pair, Compare::All).mark().heal_before_pause().pause();
    assert_eq!(pair.try_sh("heal_data").0, 1);
    assert_eq!(pair.report("node01", "problem"), "this node's disk has damaged a block of the image");
    assert_eq!(pair.manifest("node02"), good);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_lost_shard_comes_back_from_a_stale_brick_only_if_it_has_not_changed() {
    let pair = with_image();
    let lose_shard = |peer: &str| {
        pair.on_brick("node01", &format!("find . -samefile {FIRST_SHARD} | xargs rm"));
        pair.sh("tasks node01 inspect; cd /run/node01/lockstep-data/defects; test -e gaps; echo 1 >gaps");
        pair.sh(&format!("tasks node01 repair,{peer},current,start"));
        pair.report("node01", "unrepaired")
    };
    let before = pair.manifest("node01");
    for peer in ["current", "stale"] {
        assert_eq!(lose_shard(peer), "");
        pair.assert_both_have(&before);
    }
    pair.sh("alone");
    in_image(&pair, "echo new >file");
    assert_eq!(lose_shard("stale"), "the other replica has only an older version of them");
}
