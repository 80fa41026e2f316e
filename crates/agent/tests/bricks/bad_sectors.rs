//! A disk that fails in single sectors costs no data, and a stale brick never fills in unasked.

use crate::harness::{Compare, Pair, Resync};

const FILE: &str = "head -c 3M <(yes old) >file";
const OVERWRITE: &str = "head -c 4096 <(yes new) | dd of=file bs=4k seek=1 conv=notrunc,fsync";

/// Lists the defect of `file` on a node, as the daemon does after an error in the log of its brick.
fn list_defect(pair: &Pair, node: &str, kind: &str) -> String {
    let id = pair.on_brick(node, "basename $(find .glusterfs -samefile file)");
    pair.sh(&format!("echo 1 >/run/{node}/lockstep-data/defects/{kind}.{id}"));
    format!("{kind}.{id}")
}

fn defects(pair: &Pair, node: &str) -> String {
    pair.sh(&format!("ls /run/{node}/lockstep-data/defects"))
}

/// The first line of the second block, from the disk of node01.
fn second_block(pair: &Pair) -> Option<String> {
    let (code, text) = pair.try_sh("dd if=/srv/node01/brick/file bs=4k skip=1 count=1 iflag=direct | uniq");
    (code == 0).then_some(text)
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn an_unreadable_or_dead_sector_is_rewritten_from_a_current_replica() {
    let pair = Pair::with_faulty_disks();
    pair.write(FILE);
    let before = pair.manifest("node01");
    for kind in ["unreadable", "dead"] {
        pair.sh(&format!("spoil node01 {kind} file 4096"));
        assert_eq!(second_block(&pair), None);
        list_defect(&pair, "node01", "read");
        pair.sh("tasks node01 repair,current,current,start");
        assert_eq!(second_block(&pair).as_deref(), Some("old"));
        pair.assert_both_have(&before);
    }
    assert_eq!(defects(&pair, "node01"), "dead");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_stale_replica_fills_in_for_an_unchanged_file_only_after_the_comparison() {
    let pair = Pair::with_faulty_disks();
    pair.write(FILE);
    pair.write_alone("echo new >other");
    pair.sh("spoil node01 unreadable file 4096");
    list_defect(&pair, "node01", "read");
    for sides in ["off,current,start", "stale,current,start"] {
        pair.sh(&format!("tasks node01 repair,{sides}"));
        assert_eq!(second_block(&pair), None, "{sides}");
    }
    Resync::new(&pair, Compare::Nothing).mark();
    pair.sh("tasks node01 repair,stale,current,naming");
    assert_eq!(second_block(&pair).as_deref(), Some("old"));
    assert_eq!([defects(&pair, "node01"), pair.report("node01", "loss")], ["", ""]);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn an_unreadable_block_of_a_changed_file_stops_the_resync_until_the_user_accepts_older_data() {
    let pair = Pair::with_faulty_disks();
    pair.write(FILE);
    pair.write_alone(&format!("{OVERWRITE}; echo end >>file"));
    pair.sh("spoil node01 unreadable file 4096");
    let mut resync = Resync::new(&pair, Compare::Nothing);
    resync.mark().heal_before_pause().pause();
    assert_eq!(pair.try_sh("heal_data").0, 1);
    assert!(defects(&pair, "node01").starts_with("read."));
    assert_ne!(pair.sh("marks node01"), "");

    let defect = list_defect(&pair, "node01", "read");
    pair.sh("tasks node01 repair,stale,current,healing");
    assert_eq!(second_block(&pair), None);
    assert!(pair.report("node01", "undecided").starts_with(&defect));

    pair.sh("cd /run/node01/lockstep-data; mv undecided accepted; tasks node01 repair,stale,current,healing");
    assert_eq!(second_block(&pair).as_deref(), Some("old"));
    assert_eq!(pair.report("node01", "loss"), "the 4 KiB at byte 4096 of '/file'");
    resync.heal_data().finish();
    pair.assert_both_have(&pair.manifest("node01"));
    assert_eq!(pair.on_brick("node02", "tail -n 1 file"), "end");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_resync_rewrites_an_unreadable_sector_of_the_stale_disk() {
    let pair = Pair::with_faulty_disks();
    pair.write(FILE);
    let before = pair.manifest("node01");
    pair.sh("spoil node02 unreadable file 4096");
    Resync::new(&pair, Compare::All).run();
    assert_eq!(pair.sh("ls /run/node02/bad"), "");
    pair.assert_both_have(&before);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn the_mark_stays_if_the_stale_disk_refuses_the_copy() {
    let pair = Pair::with_faulty_disks();
    pair.write(FILE);
    pair.write_alone(OVERWRITE);
    pair.sh("spoil node02 unwritable-once file 4096");
    Resync::new(&pair, Compare::Nothing).mark().heal_before_pause().pause();
    assert_eq!(pair.try_sh("heal_data").0, 1);
    assert_ne!(pair.sh("marks node01"), "");

    // Only the kernel's cache has the block now, and a comparison would find it there.
    list_defect(&pair, "node02", "write");
    pair.sh("tasks node02 repair,current,stale,cleared");
    Resync::new(&pair, Compare::Nothing).run();
    pair.sh("cut node02");
    pair.assert_both_have(&pair.manifest("node01"));
}
