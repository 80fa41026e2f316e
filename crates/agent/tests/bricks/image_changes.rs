//! A resync of an image moves little more than what has changed, and deleted files cost nothing.

use crate::harness::{Compare, Pair, Resync};
use crate::image_server::MOUNTED;
use crate::images::{in_image, with_image};

const MIB: u64 = 1 << 20;
const MISSED_BYTES: u64 = 200 * 4096;
/// 200 blocks, all over a file of 64 MiB.
const SCATTER: &str = "for block in $(seq 7 80 16000); do echo \"pwrite -q -S 7 $((block * 4))k 4k\"; done |
    xfs_io -d /mnt/files/file; sync /mnt/files/file";
const NOTE: &str = "/run/bricklayer/lockstep-data/together";

/// The image stays mounted, and its client writes to node01 alone while node02 is away.
fn serve(is_together: bool) -> Pair {
    let pair = with_image();
    in_image(&pair, "{ echo untouched; head -c 64M /dev/urandom; } | dd of=file bs=1M iflag=fullblock status=none");
    pair.sh("sed -i 's/quorum-count 2/quorum-count 1/' $VOLFILE; mkdir -p /run/bricklayer/lockstep-data
        ln -s /run/bricklayer/image-data /run/node01");
    pair.sh(&format!("{} {NOTE}\n{MOUNTED}\ntrap - EXIT", if is_together { "touch" } else { "rm -f" }));
    pair
}

fn with_server(pair: &Pair, script: &str) -> String {
    pair.sh(&format!("{MOUNTED}\ntrap - EXIT\n{script}"))
}

/// As in the pause of a resync, the server has closed its shards afterwards.
fn while_away(pair: &Pair, script: &str) {
    with_server(pair, &format!("rm -f {NOTE}; stop_brick node02; {script}; kill -s TSTP $server; await has_no_shards"));
    pair.sh("start_brick node02");
}

/// The bytes that the brick of node02 has read from its disk or received, and those that it has written or sent.
fn heal(pair: &Pair, compare: Compare) -> [u64; 2] {
    let count = || -> Vec<u64> {
        let text = pair.sh("awk '/^[rw]char/ { print $2 }' /proc/$(brick_pid node02)/io");
        text.lines().map(|it| it.parse().unwrap()).collect()
    };
    let mut resync = Resync::new(pair, compare);
    resync.mark().heal_before_pause().pause();
    let before = count();
    resync.heal_data();
    let after = count();
    resync.finish();
    [after[0] - before[0], after[1] - before[1]]
}

fn damage_untouched_block(pair: &Pair) {
    let find = "IFS=: read -r shard offset _ < <(grep -abo untouched .shard/*)";
    pair.on_brick("node02", &format!("{find}; xfs_io -c \"pwrite -q -S 0x78 $offset 1\" -c fsync $shard"));
}

fn damaged_blocks(pair: &Pair) -> String {
    pair.sh("cat /srv/node02/brick/.shard/* | grep -ac xntouched || :")
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn only_the_listed_blocks_are_copied_unless_a_comparison_is_due() {
    let pair = serve(true);
    // These writes are synced, but their shards are still dirty.
    with_server(&pair, "xfs_io -d -c 'pwrite -q -b 1m 8m 40m' -c fsync /mnt/files/file");
    while_away(&pair, SCATTER);
    let [read, written] = heal(&pair, Compare::Nothing);
    assert!(read.max(written) < 2 * MISSED_BYTES, "{read} {written}");
    pair.assert_both_have(&pair.manifest("node01"));

    damage_untouched_block(&pair);
    for (compare, damaged) in [(Compare::Others, "1"), (Compare::All, "0")] {
        with_server(&pair, "kill -s CONT $server; await is_connected");
        while_away(&pair, SCATTER);
        heal(&pair, compare);
        assert_eq!(damaged_blocks(&pair), damaged);
    }
    pair.assert_both_have(&pair.manifest("node01"));
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn without_a_list_the_marked_shards_are_compared_and_little_is_sent() {
    let pair = serve(false);
    damage_untouched_block(&pair);
    while_away(&pair, SCATTER);
    let [read, written] = heal(&pair, Compare::Nothing);
    assert!(read > 64 * MIB && written < 8 * MISSED_BYTES, "{read} {written}");
    pair.assert_both_have(&pair.manifest("node01"));
}

/// As after the return to a recent snapshot, node02 lacks writes that it has synced. No index and no list has them.
#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_shard_that_has_changed_since_the_checkpoint_is_compared_whole() {
    let pair = serve(true);
    let checkpoint = pair.sh("date +%s").parse().unwrap();
    with_server(&pair, "xfs_io -d -c 'pwrite -q -b 1m -S 0x55 1m 62m' -c fsync /mnt/files/file; await is_closed");
    let lose = "for shard in $(grep -l UUUUUUUU .shard/*); do xfs_io -c 'pwrite -q -S 1 8m 4k' -c fsync $shard; done";
    pair.on_brick("node02", lose);
    while_away(&pair, "xfs_io -d -c 'pwrite -q 20m 4k' -c fsync /mnt/files/file");
    heal(&pair, Compare::OthersAndSince(checkpoint));
    pair.assert_both_have(&pair.manifest("node01"));
}

fn assert_resyncs_a_deletion(is_listed: bool) {
    // With a part of a MiB at each end, and the log.
    const DELETE: &str = "before=$(written node01); rm /mnt/files/file
        await eval 'sync -f /mnt/files; (($(written node01) < before - 60))'";
    let pair = serve(is_listed);
    pair.sh("head -c 3M /dev/urandom | tee /run/kept >/mnt/files/kept; sync /mnt/files/kept");
    while_away(&pair, DELETE);
    let [_, written] = heal(&pair, Compare::Nothing);
    assert!(written < MIB, "{written}");
    let surplus = pair.sh("echo $(($(written node02) - $(written node01)))");
    assert!(surplus.parse::<i64>().unwrap().abs() < 8, "{surplus}");
    assert_eq!(pair.sh("find /srv/node0?/brick/.shard -type f -printf '%b\\n' | awk '$1 < 32768'"), "");
    pair.assert_both_have(&pair.manifest("node01"));
    with_server(&pair, "kill -s CONT $server; image agent stop");
    in_image(&pair, "cmp kept /run/kept");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_deleted_file_becomes_reserved_space_on_both_bricks_also_if_one_was_away() {
    assert_resyncs_a_deletion(true);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn an_inspection_reserves_the_space_that_a_crash_has_left_free() {
    let pair = with_image();
    pair.on_brick("node01", "fallocate --punch-hole --offset 1M --length 2M .shard/*.9; tasks node01 inspect");
    assert_eq!(pair.on_brick("node01", "echo $(($(stat -c %b .shard/*.9) / 2048))"), "16");
}

mod soak {
    use super::*;

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn a_deletion_is_also_resynced_without_a_list() {
        assert_resyncs_a_deletion(false);
    }
}
