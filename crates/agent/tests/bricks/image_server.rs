//! What a flush of an image promises, on disks that lose their cache.

use crate::harness::Pair;
use crate::images::{SIZE, in_image};

/// `put` overwrites a block without a flush, and `has` finds that block on a brick.
pub const MOUNTED: &str = "mkdir -p /mnt/files; export OCF_RESKEY_device=localhost:/data OCF_RESKEY_directory=/mnt/files
    trap 'kill -s CONT $server 2>/dev/null || :; image agent stop' EXIT
    image agent start; read -r server _ </run/bricklayer/image-data/server || :
    status() { \"$@\" >&2 && echo 0 || echo $?; }
    put() { printf %-4096s put-$1 | dd of=/mnt/files/block bs=4096 oflag=direct conv=notrunc status=none; }
    has_no_shards() { [[ -z $(find /proc/$server/fd -lname '*/.shard/*' 2>/dev/null) ]]; }
    is_closed() { has_no_shards && [[ -z $(marks node01)$(marks node02) ]]; }
    # Clearing the mark of any shard flushes the disks. After two writes, the server takes the next one for no commit.
    settle() { await is_closed; put $1; put $1; flush; }
    flush() { sync /dev/bricklayer/data; }
    has() { cat /srv/$1/brick/.shard/* | tr -d '\\0' | grep -aoP 'put-\\K[a-z]+'; }
    is_listed() { [[ -n $(find /srv/$1/brick/.glusterfs/indices/dirty -type f ! -name 'dirty-*') ]]; }
    is_connected() { grep -q 'connected = 1' /run/bricklayer/image-data/volume/.meta/graphs/active/data-client-1/private; }";

fn with_image() -> Pair {
    let pair = Pair::with_faulty_disks();
    pair.sh(&format!("image job data create live {SIZE}"));
    in_image(&pair, "head -c 4096 /dev/zero >block");
    // A brick and its XFS flush the disk by themselves, 30 s after their start.
    pair.sh("cut node01; cut node02");
    pair
}

#[track_caller]
fn while_mounted(pair: &Pair, script: &str) -> Vec<String> {
    pair.sh(&format!("{MOUNTED}\n{script}")).lines().map(str::to_owned).collect()
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_power_cut_undoes_only_a_write_without_a_flush_and_leaves_its_shard_in_the_index() {
    let script = "settle one; put two; kill -s STOP $server; sleep 2; is_listed node02
        cut node01; cut node02; has node01; has node02; is_listed node01; is_listed node02";
    assert_eq!(while_mounted(&with_image(), script), ["one", "one"]);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_commit_outlasts_a_power_cut_in_both_of_its_ways() {
    let pair = with_image();
    // A new server tries each way four times.
    for (commits, last) in [(2, "first"), (6, "second")] {
        let script = format!(
            "for _ in $(seq {commits}); do put old; flush; done; put {last}; flush; kill -s STOP $server
            cut node01; cut node02; has node01; has node02"
        );
        assert_eq!(while_mounted(&pair, &script), [last; 2]);
    }
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_flush_after_the_return_of_a_brick_marks_what_that_brick_has_lost() {
    let pair = with_image();
    pair.sh("sed -i 's/quorum-count 2/quorum-count 1/' $VOLFILE");
    let script = "settle one; put two; kill -s STOP $server; cut node02; await is_connected; kill -s CONT $server
        flush; has node01; has node02; marks node01 | grep -c \"^$(grep -l put-two /srv/node01/brick/.shard/*) .*client-1=\"";
    assert_eq!(while_mounted(&pair, script), ["two", "one", "1"]);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_failed_flush_is_never_repeated_into_a_success() {
    let pair = with_image();
    let script = "settle one; put two; kill -s STOP $server; cut node02; await is_connected; kill -s CONT $server
        status flush; status flush; status put three; status image agent monitor";
    assert_eq!(while_mounted(&pair, script), ["1"; 4]);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_killed_server_is_noticed_and_loses_nothing_that_was_synced() {
    let pair = with_image();
    let script = "echo synced >/mnt/files/file; sync /mnt/files/file; kill -s KILL $server
        await eval '! grep -qs \"^State:.[^Z]\" /proc/$server/status'
        status image agent monitor; status image agent stop";
    assert_eq!(while_mounted(&pair, script), ["1", "0"]);
    assert_eq!(in_image(&pair, "cat file"), "synced");
    pair.assert_both_have(&pair.manifest("node01"));
}

fn assert_kills_a_hung_server(action: &str, status: &str) {
    let pair = crate::images::with_image();
    let script =
        format!("echo kept >/mnt/files/file; sync /mnt/files/file; kill -s STOP $server; status image agent {action}");
    assert_eq!(while_mounted(&pair, &script), [status]);
    assert_eq!(in_image(&pair, "cat file"), "kept");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_monitor_kills_a_hung_server() {
    assert_kills_a_hung_server("monitor", "1");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn an_image_grows_during_writes() {
    let larger = SIZE + (64 << 20);
    let script = format!(
        "while :; do dd if=/dev/zero of=/mnt/files/load bs=1M count=32 oflag=direct status=none; done &
        image job data adjust {larger}; kill $!; xfs_info /mnt/files | grep -m 1 -oP ' blocks=\\K\\d+'"
    );
    assert_eq!(while_mounted(&with_image(), &script), [(larger / 4096).to_string()]);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_paused_server_syncs_and_closes_its_shards_and_holds_requests_back() {
    let script = "put one; kill -s TSTP $server; await is_closed
        put two & sleep 1; has node01; kill -s CONT $server; wait $!; has node02";
    assert_eq!(while_mounted(&with_image(), script), ["one", "two"]);
}

mod soak {
    use super::*;

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn a_stop_kills_a_hung_server() {
        assert_kills_a_hung_server("stop", "0");
    }
}
