//! The checksums of btrfs choose the right replica of a block.

use serde_json::{Value, json};

use crate::harness::Pair;
use crate::snapshots::{in_service, with_btrfs};

const HELPERS: &str = r#"
    # lines NAME BYTES: a file whose blocks can be found by its name.
    lines() { head -c "$2" <(yes "text of $1") >"/mnt/files/$1"; sync -f /mnt/files; }
    # find_text TEXT: sets `shard` and `offset` to its last block on node01, and `place` to that in the file system.
    find_text() {
        IFS=: read -r shard offset _ < <(cd /srv/node01/brick; grep -HboaF "$1" .shard/* | tail -n 1)
        offset=$((offset / 4096 * 4096)); place=$(((${shard##*.} - 1) * (16 << 20) + offset))
    }
    # find_address ADDRESS: the same for a logical address.
    find_address() {
        place=$(btrfs-map-logical -b 4096 -l "$1" /dev/bricklayer/data | awk '{ print $6 }')
        shard=$(cd /srv/node01/brick; echo .shard/*.$((place / (16 << 20) + 1))); offset=$((place % (16 << 20)))
    }
    dump() { btrfs inspect-internal dump-tree "$@" /dev/bricklayer/data; }
    find_root() { find_address "$(dump -t "$1" | awk '/^(leaf|node)/ && !n++ { print $2 }')"; }
    # find_leaf NAME: the leaf with the inode of that file.
    find_leaf() {
        find_address "$(dump -t 256 | awk -v name="$1" '/^leaf/ { leaf = $2 } /^\t\tindex/ && $NF == name { print leaf }')"
    }
    # The first chunks are at their logical addresses, which would hide a wrong translation.
    move_chunks() { for _ in {1..4}; do btrfs -q balance start --full-balance $run/top; done; }
    damage() { for node; do xfs_io -d -c "pwrite -q $offset 4096" "/srv/$node/brick/$shard"; done; }
    files_at() { image files data "[[$place, $((place + 4096))]]"; }
    are_equal() { diff -r /srv/node0[12]/brick/.shard >/dev/null; }
    read_disk() { dd if="/mnt/files/$1" iflag=nocache count=0 status=none; cat "/mnt/files/$1"; }
    await_repair() { flock $run/block-repair.lock true; }
    noted() { getfattr --absolute-names -m trusted.bricklayer.damaged /srv/node0?/brick | grep -o 'node0.'; }
"#;

#[track_caller]
fn with_helpers(pair: &Pair, script: &str) -> String {
    in_service(pair, &format!("{HELPERS}\n{script}"))
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_failed_read_has_the_monitor_repair_the_blocks_of_both_bricks() {
    // The client may read from either brick, so each has a damaged block of the file.
    let script = "lines file 64K; sum=$(read_disk file | md5sum); find_text 'text of file'; files_at
        damage node01; offset=$((offset - 4096)); damage node02
        image agent monitor; status test -e $run/block-repair.lock; read_disk file &>/dev/null || echo failed
        image agent monitor; await_repair; cat /var/log/glusterfs/image-data-repairs.log >&2
        test \"$(read_disk file | md5sum)\" = \"$sum\"; noted; btrfs device stats --check $run/top >&2";
    assert_eq!(with_helpers(&with_btrfs(), script), "[[\"/mnt/files/file\"]]\n1\nfailed\nnode01\nnode02");
}

mod soak {
    use super::*;

    /// Each difference with its intact replicas and its failed checksums.
    #[track_caller]
    fn compare(pair: &Pair) -> Vec<Value> {
        let result = pair.sh(
            "rm -f /var/lib/bricklayer/verify/data/result; verify full >&2; cat /var/lib/bricklayer/verify/data/result",
        );
        let result: Value = serde_json::from_str(&result).unwrap();
        result["differences"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| json!([it["intact"], it["failedChecksums"]]))
            .collect()
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn files_are_named_and_saved_by_their_places_on_the_device() {
        let script = "move_chunks; lines old 8K; name=$(snapshots take manual); rm /mnt/files/old; lines small 100
            btrfs -q subvolume create /mnt/files/inner; lines inner/file 20K
            touch /mnt/files/packed; chattr +c /mnt/files/packed; lines packed 128K
            find_text 'text of old'; files_at | sed -E 's/[0-9T.-]+Z[^/]*/NAME/'; find_text 'text of small'; files_at
            address=$(filefrag -v -b4096 /mnt/files/packed | awk '$1 == \"0:\" { print $4 * 4096 }')
            find_address $address; files_at
            test $place != $address; place=$((place + 4096)); files_at
            find_text 'text of inner/file'; files_at; damage node02
            verify full save /run/saved /$shard >&2; cd /run/saved/*/image
            cmp node01/mnt/files/inner/file <(head -c 20K <(yes 'text of inner/file'))
            cmp -l node0[12]/mnt/files/inner/file | awk 'END { print NR, $1 }' || :";
        let expected = [
            r#"[["/run/bricklayer/image-data/snapshots/NAME/old"]]"#,
            "[[]]",
            r#"[["/mnt/files/packed"]]"#,
            "[[]]",
            r#"[["/mnt/files/inner/file"]]"#,
            "4096 20480",
        ];
        assert_eq!(with_helpers(&with_btrfs(), script), expected.join("\n"));
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn data_trees_and_superblocks_are_repaired_in_both_directions_without_a_mount() {
        let pair = with_btrfs();
        // The files fill several leaves. The old leaf of the checksums is a lost write: its own checksum is valid.
        let script = "move_chunks; for name in {1..400}; do echo >/mnt/files/$name; done; fill 60M filler
            find_root csum
            dd if=/srv/node01/brick/$shard of=/run/old iflag=skip_bytes skip=$offset bs=16K count=1 status=none
            lines file 64K; find_text 'text of file'; echo $shard $offset >/run/data; cd /; image agent stop
            cat /srv/node01/brick/.shard/*.{?,??} >/run/device
            ln -sf /run/device /dev/bricklayer/data
            find_root csum; dd if=/run/old of=/srv/node01/brick/$shard oflag=seek_bytes seek=$offset conv=notrunc,fsync status=none
            find_root root; offset=$((offset + 8192)); damage node02; rm /dev/bricklayer/data
            shard=$(cd /srv/node01/brick; echo .shard/*.1) offset=65536; damage node01
            read -r shard offset </run/data; damage node01; offset=$((offset - 4096)); damage node02";
        with_helpers(&pair, script);
        let found = compare(&pair);
        let failed = |node: &str| found.iter().filter_map(|it| it[1][node].as_u64()).sum::<u64>();
        assert_eq!((failed("node01"), failed("node02")), (3, 2), "{found:?}");
        assert!(found.iter().any(|it| it[0] == json!([]) && it[1].as_object().unwrap().len() == 2), "{found:?}");
        pair.sh("verify full repair /run/saved node01 >&2; grep -q done /run/bricklayer/verify-data/job");
        assert_eq!(
            pair.sh("marks node01; marks node02; cat /srv/node02/brick/.shard/*.{?,??} | cmp - /run/device"),
            ""
        );
        assert!(compare(&pair).is_empty());
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn a_chosen_node_decides_only_about_blocks_without_a_checksum() {
        let pair = with_btrfs();
        let script =
            "lines file 64K; find_text 'text of file'; cd /; image agent stop; damage node01; echo $shard $offset";
        let (shard, offset) =
            with_helpers(&pair, script).split_once(' ').map(|it| (it.0.to_owned(), it.1.to_owned())).unwrap();
        assert_eq!(compare(&pair), [json!([["node02"], {"node01": 1}])]);
        pair.on_brick("node01", &format!("xfs_io -d -c \"pwrite -q $(({offset} + 65536)) 4096\" {shard}"));
        assert_eq!(compare(&pair), [json!([[], {"node01": 1}])]);
        crate::verify::repair_with_resync(&pair, "overwrite /run/saved node01");
        let script = "are_equal; read_disk file | cmp - <(head -c 64K <(yes 'text of file')); noted";
        assert_eq!(with_helpers(&pair, script), "node01");
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn a_tree_block_that_the_service_cannot_read_is_repaired() {
        // A name is in the leaves of the files, and a new mount has read few of them.
        let script = "mkdir /mnt/files/folder; touch /mnt/files/folder/name-{1..2000}; image agent stop; image agent start
            find_leaf name-1000; first=($shard $offset); find_leaf name-1500; damage node02
            shard=${first[0]} offset=${first[1]} damage node01
            list() { ls -l /mnt/files/folder | grep -c name-; }
            status list 2>/dev/null; image agent monitor; await_repair; cat /var/log/glusterfs/image-data-repairs.log >&2
            list; noted; rm $run/block-repair.lock; image agent monitor; status test -e $run/block-repair.lock";
        let output = with_helpers(&with_btrfs(), script);
        assert!(!output.starts_with('0'), "{output}");
        assert_eq!(output.split_once('\n').unwrap().1, "2000\nnode01\nnode02\n1");
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn repairs_undo_no_write_of_a_service_that_frees_and_uses_the_damaged_blocks() {
        // The service keeps the lock of the damaged shard, and each of its syncs is a commit.
        let script = "churn() {
                for ((round = 1; ; round++)); do
                    lines hot-$round 256K; rm -f /mnt/files/hot-$((round - 2))
                    read_disk hot-$round | cmp - <(head -c 256K <(yes text of hot-$round)); test ! -e /run/end || break
                done
            }
            lines kept 64K; find_text 'text of kept'; kept=($shard $offset); churn & writer=$!
            for turn in {1..20}; do
                lines victim-$turn 64K; find_text \"text of victim-$turn\"; damage node0$((turn % 2 + 1))
                shard=${kept[0]} offset=${kept[1]}; damage node0$((turn % 2 + 1))
                read_disk victim-$turn &>/dev/null || :; read_disk kept &>/dev/null || :
                \"$AGENT\" verify failed-reads data >&2 & sleep 0.$((RANDOM % 5)); rm /mnt/files/victim-$turn; wait $!
            done
            touch /run/end; wait $writer; read_disk kept | cmp - <(head -c 64K <(yes 'text of kept'))
            btrfs scrub start -B -r $run/top >&2; image agent stop; image check data >&2; marks node01; marks node02";
        assert_eq!(with_helpers(&with_btrfs(), script), "");
    }
}
