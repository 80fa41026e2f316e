//! A resync makes the stale brick equal to the current one, and never changes the current one.

use std::thread;

use crate::harness::{Compare, Pair, Resync, for_each_seed, random_changes};

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn missed_changes_are_copied_although_the_workers_are_killed() {
    for_each_seed(|rng| {
        let pair = Pair::start();
        pair.write(&random_changes(rng, 80));
        pair.write_alone(&random_changes(rng, 120));
        let mut resync = Resync::new(&pair, Compare::Nothing).killed_at_random(rng);
        resync.assert_copies();
        assert!(resync.kills > 0);
    });
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn what_a_power_cut_has_lost_without_a_mark_is_found_although_the_workers_are_killed() {
    for_each_seed(|rng| {
        let pair = Pair::start();
        pair.write(&random_changes(rng, 80));
        pair.sh(&format!("attach; (cd /mnt; {}; echo unsynced >last); detach", random_changes(rng, 60)));
        pair.sh("cut node02");
        let mut resync = Resync::new(&pair, Compare::All).killed_at_random(rng);
        resync.assert_copies();
        assert!(resync.kills > 0);
    });
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn an_empty_brick_is_filled_although_it_loses_power_in_between() {
    for_each_seed(|rng| {
        let pair = Pair::start();
        pair.write(&random_changes(rng, 150));
        let current = pair.manifest("node01");
        pair.sh("replace_disk node02");
        Resync::new(&pair, Compare::All).mark();
        pair.try_sh(&format!("KILL_AT={} heal files none", rng.u32(20..60)));
        pair.sh("cut node02");
        Resync::new(&pair, Compare::All).run();
        // All that a resync has copied is on the disk when it ends.
        pair.sh("cut node02");
        pair.assert_both_have(&current);
    });
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_client_writes_before_and_after_the_pause_and_loses_nothing() {
    for_each_seed(|rng| {
        let pair = Pair::start();
        let changes = [80, 80, 200, 60].map(|count| random_changes(rng, count));
        pair.write(&changes[0]);
        pair.write_alone(&changes[1]);
        let mut resync = Resync::new(&pair, Compare::All);
        pair.sh("alone; attach; together");
        thread::scope(|scope| {
            scope.spawn(|| pair.sh(&format!("cd /mnt; {}", changes[2])));
            resync.mark().heal_before_pause();
        });
        // A failed rename costs a directory its handle, which can hide its mark until `recheck`. The daemon leaves such a
        // mark to GlusterFS's healer, which these tests do not run.
        pair.sh("detach; tasks node01 mend");
        resync.pause();
        pair.sh("attach");
        thread::scope(|scope| {
            scope.spawn(|| pair.sh(&format!("cd /mnt; {}", changes[3])));
            resync.heal_data();
        });
        pair.sh("detach");
        resync.finish();
        pair.assert_both_have(&pair.manifest("node01"));
        pair.sh(&format!("mkdir /run/local; cd /run/local; {}", changes.join("; ")));
        pair.sh("diff -rq --no-dereference -x '.glusterfs*' /run/local /srv/node02/brick");
    });
}

/// These changes were on their way when node02 lost power as the active node.
#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn changes_that_only_the_stale_brick_has_are_undone() {
    for_each_seed(|rng| {
        let pair = Pair::start();
        pair.write(&random_changes(rng, 80));
        pair.sh(&format!("alone node02; attach; together; (cd /mnt; {}); detach", random_changes(rng, 60)));
        pair.write_alone(&random_changes(rng, 40));
        Resync::new(&pair, Compare::All).assert_copies();
    });
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn what_a_crash_has_left_without_a_name_or_a_handle_is_mended() {
    let pair = Pair::start();
    pair.write("echo new | tee nameless bare linked; ln linked twice; sleep 1");
    let checkpoint = pair.sh("date +%s").parse().unwrap();
    pair.on_brick("node02", "echo old 1<>nameless; rm nameless; find .glusterfs -samefile bare -delete");
    pair.sh("sync -f /srv/node02; cut node02");
    Resync::new(&pair, Compare::Since(checkpoint)).assert_copies();
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_checkpoint_covers_only_the_contents_of_older_files() {
    let pair = Pair::start();
    pair.write("echo good | tee older newer owned; sleep 1");
    let checkpoint = pair.sh("date +%s").parse().unwrap();
    pair.write("echo fine >newer");
    pair.on_brick("node02", "echo evil 1<>older; echo evil 1<>newer; chown 7 owned");
    Resync::new(&pair, Compare::Since(checkpoint)).run();
    assert_eq!(pair.on_brick("node02", "echo $(cat older newer; stat -c %u owned)"), "evil fine 0");
    Resync::new(&pair, Compare::All).assert_copies();
}

/// The cases are a rename that fails, a parent that becomes a child, more links than a brick allows at a time, a capability
/// that a write removes, and a mark that a full disk has kept out of the index.
#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn tangled_names_and_an_incomplete_index_are_copied() {
    let pair = Pair::start();
    pair.write(
        "mkdir -p kept/sub occupied/sub; echo old | tee linked unlisted kept/sub/gone
        for n in {1..8}; do mkdir -p a$n/b; done
        for n in {1..60}; do mkdir old$n; ln linked old$n; done",
    );
    pair.write_alone(
        "if mv -T kept occupied; then exit 1; fi; mv kept/sub/gone kept/sub/renamed; echo new >kept/sub/new
        for n in {1..8}; do mv a$n/b b$n; mv a$n b$n/a; done
        for n in {1..60}; do rm -r old$n; mkdir new$n; ln linked new$n; done
        cp /bin/true capable; echo new >>unlisted
        getfattr --only-values -n glusterfs.gfid.string unlisted >/run/unlisted",
    );
    // Only a mount with `selinux` or `capability` would pass the attribute on.
    pair.on_brick("node01", "setfattr -n security.capability -v 0x0100000200200000000000000000000000000000 capable");
    pair.on_brick("node01", "rm .glusterfs/indices/xattrop/$(</run/unlisted)");
    Resync::new(&pair, Compare::Nothing).assert_copies();
    pair.on_brick("node02", "getfattr -n security.capability capable");
}

/// The healer's path depends on the order in which it meets the old and the new name, so this renames many files.
#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_rename_in_each_of_two_outages_leaves_equal_replicas() {
    let (pair, each) = (Pair::start(), |command| format!("for n in {{1..8}}; do {command}; done"));
    pair.write(&each("echo $n >a$n"));
    for rename in ["mv a$n b$n", "mv b$n c$n"] {
        pair.write_alone(&each(rename));
        Resync::new(&pair, Compare::Nothing).assert_copies();
    }
    pair.write(&each("echo other >b$n"));
    assert_eq!(pair.on_brick("node02", "cat c? | xargs"), "1 2 3 4 5 6 7 8");
}

/// The healer creates them again as root. The client needs both bricks long before their data is healed.
#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn large_files_that_a_power_cut_has_lost_have_their_owner_when_the_client_resumes() {
    let pair = Pair::start();
    let write = "for n in {1..20}; do head -c 2M /dev/urandom >file$n; chown 7 file$n; done";
    pair.sh(&format!("attach; (cd /mnt; {write}); detach"));
    pair.on_brick("node02", "for file in file*; do find . -samefile $file -delete; done");
    Resync::new(&pair, Compare::All).mark().heal_before_pause().pause();
    assert_eq!(pair.on_brick("node02", "find file* -user 7 | wc -l"), "20");
}

mod soak {
    use super::*;

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn the_holes_of_a_terabyte_stay_holes() {
        let pair = Pair::start();
        pair.write_alone(
            "truncate -s 1T large; for at in 0 7G 1023G; do echo data | dd of=large bs=1 seek=$at conv=notrunc; done",
        );
        Resync::new(&pair, Compare::Nothing).assert_copies();
        assert!(pair.on_brick("node02", "du -k large | awk '{ print $1 }'").parse::<u32>().unwrap() < 1024);
    }
}
