//! An image with btrfs, its snapshots and their keeper.

use serde_json::Value;

use crate::harness::Pair;
use crate::images::in_image;

const SIZE: u32 = 512 << 20;
/// Mounts the image as a service does, until the script ends.
const SERVICE: &str = "mkdir -p /mnt/files; export OCF_RESKEY_device=localhost:/data OCF_RESKEY_directory=/mnt/files
    trap 'cd /; image agent stop' EXIT
    snapshots() { image snapshots data \"$@\"; }
    status() { \"$@\" >&2 && echo 0 || echo $?; }
    fill() { for name in \"${@:2}\"; do head -c \"$1\" /dev/urandom >\"/mnt/files/$name\" || :; done; sync -f /mnt/files; }
    is_free() { sync -f /mnt/files; (( $(stat -f -c '%a * 100 / %b' /mnt/files) >= $1 )); }
    run=/run/bricklayer/image-data
    # The last keeper can have ended its round after the stop.
    rm -f $run/snapshots.json; image agent start; await test -e $run/snapshots.json";

/// Without a schedule. The snapshot of a full hour would keep the files that a test deletes afterwards.
pub fn with_btrfs() -> Pair {
    with_schedule("0,0,0")
}

fn with_schedule(counts: &str) -> Pair {
    let pair = Pair::start();
    pair.sh(&format!("image job data create live --snapshots {counts} {SIZE}"));
    pair
}

#[track_caller]
pub fn in_service(pair: &Pair, script: &str) -> String {
    pair.sh(&format!("{SERVICE}\n{script}"))
}

/// Without the probes. The full hour can add a scheduled one at any time.
fn listed(pair: &Pair, reason: &str) -> Vec<Value> {
    let report: Value = serde_json::from_str(&pair.sh("image snapshots data list")).unwrap();
    report["snapshots"].as_array().unwrap().iter().filter(|it| it["reason"] == reason).cloned().collect()
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_rollback_brings_the_files_back_and_can_be_undone() {
    let pair = with_schedule("24,7,4");
    let script = "cd /mnt/files; chown nobody .; echo old >file; mkdir .bricklayer-samba; echo a >.bricklayer-samba/passwords
        printf 1 | snapshots before-update; printf 1 | snapshots before-update; name=$(printf 2 | snapshots before-update)
        echo new >file; echo b >.bricklayer-samba/passwords
        as_owner() { setpriv --reuid nobody \"$@\"; }
        status as_owner btrfs property set $run/snapshots/$name ro false; status as_owner ls $run/top
        status snapshots rollback $name; status snapshots remove 2020-01-01T00.00.00Z; status snapshots remove ../..";
    assert_eq!(in_service(&pair, script), "1\n2\n75\n3\n3");
    let [before] = &listed(&pair, "update")[..] else { panic!("only the second settings are an update") };
    assert_eq!((&before["settings"], &before["replaced"]["files"]), (&"1".into(), &2.into()));
    let undo = pair.sh(&format!("image snapshots data rollback {}", before["name"]));
    assert_eq!(in_image(&pair, "cat file .bricklayer-samba/passwords"), "old\nb");
    pair.sh(&format!("image snapshots data rollback {undo}"));
    let left = in_service(&pair, "cat /mnt/files/file; cd $run/top; echo bricklayer-files.*");
    assert_eq!(left, "new\nbricklayer-files.3");
    pair.sh("image check data");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn a_flood_fills_the_storage_but_leaves_the_state_before_it() {
    let pair = with_btrfs();
    let script = "fill 20M {1..16}; (cd /mnt/files; md5sum * >/run/sums); snapshots take manual
        fill 20M {1..16} 2>/dev/null; await grep -q '\"held\":true' $run/snapshots.json";
    let good = in_service(&pair, script);
    assert_eq!(listed(&pair, "manual")[0]["held"], true);
    pair.sh(&format!("image snapshots data rollback {good}"));
    let script = "cd /mnt/files; md5sum --quiet -c /run/sums; head -c 10M /dev/urandom >more; sync more
        has_room() { (($(df --output=avail -m . | tail -n 1) > 100)); }
        snapshots release; await has_room; ls $run/snapshots";
    assert!(in_service(&pair, script).contains(&good));
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn the_mount_grows_and_stops_under_any_name_of_its_device() {
    let (pair, larger) = (with_btrfs(), SIZE + (64 << 20));
    // On Linux 6.1, a scan by udev gives the mounts that name.
    let script = format!(
        "device=/dev/loop$(stat -c %Lr /dev/bricklayer/data); rm $run/keeper; flock $run/keeper.lock umount /mnt/files $run/{{snapshots,top}}
        mount -o subvol=/ $device $run/top; mount -o subvol=snapshots $device $run/snapshots
        mount -o subvol=bricklayer-files.1 $device /mnt/files; findmnt -n -o SOURCE /mnt/files | grep -c ^/dev/loop
        image agent monitor; image job data adjust --snapshots 1,0,0 {larger}; df --output=size -B 1 /mnt/files | tail -n 1
        (cd $run/snapshots; exec sleep 100) & image agent stop; status wait $!; status image agent monitor"
    );
    assert_eq!(in_service(&pair, &script), format!("1\n{larger}\n143\n7"));
    assert!(pair.on_brick("node02", "head -n 1 .bricklayer-image/disk").contains(r#""hourly":1,"#));
    pair.on_brick("node02", "xfs_io -c 'pwrite -q 66000 1' -c fsync .shard/*.1");
    assert_eq!(pair.sh("for node in node01 node02; do image damage /srv/$node/brick; done"), "superblock");
}

#[test]
#[ignore = "needs root and GlusterFS, see README.md"]
fn deleting_the_file_that_has_filled_the_storage_frees_its_space() {
    // `list` stands for the keeper's own probe. The next one would be due only after minutes.
    let script = "snapshots take manual >/dev/null
        fill 600M large; snapshots list >/dev/null; sleep 3; rm /mnt/files/large
        await is_free 51; snapshots list";
    assert!(!in_service(&with_btrfs(), script).contains(r#""held":true"#));
}

mod soak {
    use super::*;
    use crate::images::with_image;

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn a_scheduled_snapshot_that_has_made_room_is_not_taken_again() {
        // The full hour must not come in between.
        let script =
            "is_early() { (( $(date +%s) % 3600 < 3500 )); }; await is_early; snapshots list >/dev/null; sleep 2
            for size in 8M 8M 8M 8M 30M 1M; do fill $size hot; snapshots take manual >/dev/null; done; snapshots release
            fill 600M large; await grep -q 'evictedLately.:true' $run/snapshots.json; sleep 5; snapshots list";
        let report = in_service(&with_schedule("24,7,4"), script);
        assert!(!report.contains("schedule"), "{report}");
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn a_probe_keeps_no_space_while_the_snapshots_make_room() {
        // The lock stops the keeper until the probe is all that has the large file.
        let script = "for _ in {1..5}; do fill 12M hot; snapshots take manual >/dev/null; done
            exec 7>$run/upkeep.lock; flock 7; fill 380M large
            snapshots list 7>&- >/dev/null & has_probe() { (( $(ls $run/snapshots | wc -l) > 5 )); }; await has_probe
            rm /mnt/files/large; flock -u 7; wait $!
            await is_free 51; snapshots list";
        assert_eq!(in_service(&with_btrfs(), script).matches("manual").count(), 5);
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn an_image_changes_its_file_system_although_the_job_is_killed() {
        let (pair, list) = (with_image(), "getfacl -R . | sort; getfattr -Rd .; stat -c '%n %h %s %Y' */*; md5sum */*");
        in_image(
            &pair,
            "mkdir a; seq 300000 | split -l 9000 - a/; ln a/aa a/link; setfacl -m u:7:r a/ab; setfattr -n user.a a/ac",
        );
        let (before, convert) = (in_image(&pair, list), format!("job data convert 0.1 --snapshots 1,1,1 {SIZE}"));
        // The namespace ends with all that the job has started.
        for tenths in (5..90).step_by(9) {
            pair.try_sh(&format!(
                "timeout -s KILL {tenths}e-1 unshare -pf --kill-child --mount-proc $AGENT image {convert}"
            ));
            pair.sh("await image release data");
        }
        pair.sh(&format!("image {convert}"));
        let kind = in_service(&pair, "image job data remove-files; findmnt -no FSTYPE /mnt/files");
        assert_eq!((&*kind, in_image(&pair, list)), ("btrfs", before.clone()));
        pair.sh(&format!("image job data convert 0.2 {SIZE}"));
        assert_eq!((&*in_image(&pair, "stat -f -c %T ."), in_image(&pair, list)), ("xfs", before));
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn steady_changes_push_old_snapshots_out_and_never_fill_the_storage() {
        // The writer waits for the keeper, because the spare room of this small image lasts only for seconds.
        let script = "fill 20M {1..8}; snapshots release
            for round in {1..16}; do head -c 25M /dev/urandom >/mnt/files/hot; snapshots take manual >/dev/null; await is_free 12; done
            for _ in {1..10}; do head -c 10M /dev/urandom >>/mnt/files/more; await is_free 12; done
             stat -c %s /mnt/files/more; sleep 5; cat $run/snapshots.json";
        let output = in_service(&with_btrfs(), script);
        let (size, report) = output.split_once('\n').unwrap();
        assert_eq!(size, (100 << 20).to_string());
        assert!(report.contains(r#""evictedLately":true"#) && !report.contains(r#""held":true"#), "{report}");
    }

    #[test]
    #[ignore = "needs root and GlusterFS, see README.md"]
    fn many_overwritten_files_are_a_flood_although_there_is_room() {
        let pair = with_btrfs();
        in_service(
            &pair,
            "fill 9K {1..300}; snapshots take manual; for _ in 1 2; do fill 9K {1..60}; snapshots take manual; done",
        );
        assert!(listed(&pair, "manual").iter().all(|it| it["held"] == false));
        in_service(&pair, "snapshots release; cd /mnt/files; fill 9K {1..180}.locked; rm {1..180}");
        let last = listed(&pair, "manual").pop().unwrap();
        assert_eq!((&last["held"], &last["replaced"]["files"]), (&true.into(), &180.into()));
    }
}
