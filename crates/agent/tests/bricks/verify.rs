//! `volume verify` finds each kind of difference, and repairs only with evidence or on request.

use std::thread;

use serde_json::Value;

use crate::harness::{Compare, Pair, Resync, for_each_seed, random_changes};

const FILES: &str = "mkdir lost; ln -s rot link; echo good | tee rot owner mode size key linked lost/file";
const DAMAGE: &str = "echo evil 1<>rot; chown 7 owner; chmod 600 mode; echo more >>size; setfattr -n user.a -v b key
    rm -r lost; ln linked extra";
/// The end of an ACL, as the kernel encodes it.
const MASK_AND_OTHERS: &str = "10000400ffffffff20000400ffffffff";
const JOB: &str = "/run/bricklayer/verify-data/job";

/// Compares the bricks, and returns the path and the kind of each difference.
#[track_caller]
fn differences(pair: &Pair, depth: &str) -> Vec<String> {
    let job = pair.sh(&format!("verify {depth} >&2; cat {JOB}"));
    assert!(job.contains(r#""phase":"done""#), "{job}");
    let result = pair.sh("cat /var/lib/bricklayer/verify/data/result");
    let result: Value = serde_json::from_str(&result).unwrap();
    let describe = |it: &Value| format!("{} {}", it["path"].as_str().unwrap(), it["kind"].as_str().unwrap());
    result["differences"].as_array().unwrap().iter().map(describe).collect()
}

/// Runs a repair, and the resync with which the daemon answers its marks.
pub fn repair_with_resync(pair: &Pair, arguments: &str) {
    thread::scope(|scope| {
        let repair = scope.spawn(|| pair.sh(&format!("verify full {arguments}")));
        while pair.sh("marks node01").is_empty() {
            assert!(!repair.is_finished(), "the repair has marked nothing");
        }
        // The marks are all there when the job has had the time to ask for a heal.
        pair.sh("await grep -qs 'volume heal' /var/log/glusterfs/cmd_history.log");
        Resync::new(pair, Compare::Nothing).run();
    });
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn each_kind_of_difference_is_found_and_only_a_full_comparison_reads_contents() {
    let pair = Pair::start();
    pair.write(FILES);
    pair.on_brick("node02", DAMAGE);
    let mut expected =
        vec!["/extra extraLink", "/key attributes", "/lost missing", "/mode mode", "/owner owner", "/size size"];
    assert_eq!(differences(&pair, "quick"), expected);
    expected.insert(5, "/rot contents");
    assert_eq!(differences(&pair, "full"), expected);
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn acls_link_targets_and_sparse_files_are_compared_saved_and_repaired() {
    let pair = Pair::start();
    pair.write(
        "mkdir folder; echo good >acl; ln -s good link; truncate -s 64M sparse; head -c 60K <(yes) >small
        echo good | dd of=sparse bs=1M seek=30 conv=notrunc status=none; setfattr -n user.empty small",
    );
    let acl = |user: u8| format!("0x0200000001000600ffffffff02000400{user:02x}00000004000400ffffffff{MASK_AND_OTHERS}");
    let allow = |user| {
        let acl = acl(user);
        format!(
            "setfattr -n system.posix_acl_access -v {acl} acl; setfattr -n system.posix_acl_default -v {acl} folder"
        )
    };
    pair.on_brick("node01", &allow(7));
    pair.on_brick("node02", &allow(7));
    assert_eq!(differences(&pair, "full"), [""; 0]);
    let result: Value = serde_json::from_str(&pair.sh("cat /var/lib/bricklayer/verify/data/result")).unwrap();
    assert_eq!(result["bytes"], (1 << 20) + (60 << 10) + 5);

    pair.on_brick("node02", &allow(8));
    // The link gets another target under the same id, and the new data is in a hole of the other replica.
    pair.on_brick(
        "node02",
        r#"setfattr -x user.empty small
        echo evil | dd of=sparse bs=1M seek=50 conv=notrunc status=none
        id=$(getfattr -h -e hex -n trusted.gfid link | sed -n 's/.*=//p'); handle=$(find .glusterfs -samefile link)
        rm link "$handle"; ln -s evil link; setfattr -h -n trusted.gfid -v "$id" link; ln -P link "$handle""#,
    );
    let expected = ["/acl attributes", "/folder attributes", "/link target", "/small attributes", "/sparse contents"];
    assert_eq!(differences(&pair, "full"), expected);

    repair_with_resync(&pair, "overwrite /run/saved node01");
    assert_eq!(differences(&pair, "full"), [""; 0]);
    let saved = "cd /run/saved/*/set1/node02; readlink link; getfattr -de hex -m posix_acl acl folder | grep -o '0x.*'
        stat -c %s sparse; test $(stat -c %b sparse) -lt 20000; stat -c %a ../..";
    assert_eq!(pair.sh(saved), format!("evil\n{0}\n{0}\n67108864\n700", acl(8)));
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn the_changes_of_a_client_are_no_differences() {
    for_each_seed(|rng| {
        let pair = Pair::start();
        pair.write(&random_changes(rng, 80));
        let changes = random_changes(rng, 400);
        thread::scope(|scope| {
            let client = scope.spawn(|| pair.write(&changes));
            while !client.is_finished() {
                assert_eq!(differences(&pair, "full"), [""; 0]);
            }
        });
    });
}

/// A brick makes a name first, and then sets its id. On node02, each new name has no id for two seconds.
#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_comparison_does_not_disturb_the_creation_of_a_name() {
    let pair = Pair::start();
    pair.sh(r#"attach
        strace -f -o /dev/null -p "$(brick_pid node02)" -e trace=/^mk -e inject=/^mk:delay_exit=2s &>/run/slow &
        tracer=$!
        await grep -qs attached /run/slow
        for command in mkdir mkfifo; do
            $command /mnt/$command &
            await test -e /srv/node02/brick/$command
            verify quick
            wait $!
        done
        kill $tracer; detach"#);
    assert_eq!(differences(&pair, "quick"), [""; 0]);
    pair.assert_both_have(&pair.manifest("node01"));
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn there_is_no_result_while_a_brick_is_stale() {
    let pair = Pair::start();
    pair.write_alone("echo new >file");
    assert_eq!(pair.sh("verify full"), "no result: a heal is due or under way");
    pair.sh("test ! -e /var/lib/bricklayer/verify/data/result");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn two_readable_versions_are_repaired_only_from_the_chosen_node_and_both_are_saved() {
    let pair = Pair::start();
    pair.write(FILES);
    pair.on_brick("node02", DAMAGE);
    let before = ["node01", "node02"].map(|node| pair.manifest(node));
    pair.sh("for node in node01 node02; do verify full repair /run/saved $node; done");
    assert_eq!(["node01", "node02"].map(|node| pair.manifest(node)), before);
    assert_eq!(pair.sh("marks node01; marks node02"), "");

    repair_with_resync(&pair, "overwrite /run/saved node01");
    pair.assert_both_have(&before[0]);
    assert_eq!(pair.sh("cat /run/saved/*/set1/node0[12]*/rot"), "good\nevil");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_node_that_cannot_read_a_file_never_becomes_its_source() {
    let pair = Pair::with_faulty_disks();
    pair.write("head -c 1M <(yes good) >file");
    pair.sh("spoil node02 unreadable file 4096");
    pair.sh("verify full overwrite /run/saved node02");
    assert!(pair.sh(&format!("cat {JOB}")).contains(r#""skipped":{"path":"/file","readers":["node01"]}"#));
    assert_eq!(pair.sh("marks node01; marks node02; uniq /srv/node01/brick/file | head -n 1"), "good");
}
