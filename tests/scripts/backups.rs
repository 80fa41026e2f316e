//! Tests decisions of the script `backup` that real nodes reach only after days, or with a second cluster.

use std::process::Output;

use bricklayer::model::Script;

use super::sandbox::Sandbox;
use super::{catalog, stderr};

const FOLDER: &str = "etc/bricklayer/backups/nightly";
const STATE: &str = "var/lib/bricklayer/backups/nightly";
const RUN: &str = "run/bricklayer-backup/nightly";
const SAVED: &str = "echo snapshot 0123abcd saved";
const DAY: u64 = 86_400;
const NOW: u64 = 100 * DAY;

/// A node that has mounted the volume. `listing` is its last view of the repository.
fn node(settings: &str, listing: &str) -> Sandbox {
    let (live, secrets) = (format!("{FOLDER}/live"), format!("{FOLDER}/secrets"));
    let node = Sandbox::with_folders(&[&live, &secrets, STATE, RUN, "etc/systemd/system", "volume/data"]);
    let (root, scratch) = (node.path("volume"), node.path("scratch"));
    let common = format!("root={root}\ndata={root}/data\nscratch={scratch}\ntype=s3\nperiod={DAY}\noffset=0\ndelay=0");
    node.write(&format!("{FOLDER}/backup.settings"), &format!("{common}\n{settings}\n"));
    node.write(&format!("{STATE}/catalog"), &format!("repository\tready\nsource\t7\n{listing}"));
    node.fake_program("findmnt", "echo fuse.glusterfs localhost:/data");
    node.fake_program("systemctl", "");
    let attribute = node.write("attribute", "");
    node.fake_program("setfattr", &format!("echo \"$@\" >{attribute}"));
    node.fake_program("getfattr", &format!("case $* in *exchange*) cat {attribute} ;; esac"));
    node.fake_program("cibadmin", "exit 105");
    node.fake_program("date", &format!("echo {NOW}"));
    node
}

/// Runs `lines` with the settings and the functions of the script.
fn call(node: &Sandbox, lines: &str) -> Output {
    let (functions, _) = catalog::script("backup").text.split_once("\ncase $command in").unwrap();
    let text = format!("{functions}\nrefresh_catalog() {{ :; }}\n{lines}").leak();
    node.run(Script { name: "backup", text }, &["nightly", "-"], "")
}

#[track_caller]
fn printed(node: &Sandbox, lines: &str) -> String {
    let output = call(node, lines);
    assert!(output.status.success(), "{}", stderr(&output));
    String::from_utf8(output.stdout).unwrap()
}

fn backup(days_ago: u64, timeline: &str) -> String {
    let at = NOW - days_ago * DAY;
    format!("backup\tlabel\tfull\t{at}\t{at}\t1\t{timeline}\t-\t15-1\t0/1\n")
}

#[test]
fn a_record_is_synced_before_and_after_it_replaces_the_old_one() {
    let node = node("kind=files", "");
    let file = node.write(&format!("{STATE}/verified"), "old\n");
    node.fake_program("sync", &format!("if [ -f \"$2\" ]; then cat \"$2\"; fi; cat {file}"));
    assert_eq!(printed(&node, "record \"$state/verified\" new"), "new\nold\nnew\n");
}

#[test]
fn files_that_a_power_cut_has_emptied_count_as_missing() {
    let node = node(&format!("kind=files\nverify_period={DAY}\nverify_offset=0"), &backup(0, "-"));
    let lines = "volume_id() { echo 7; }\nattempt() { echo \"$@\"; }\nquery\ntick";
    let expected = printed(&node, lines);
    assert!(expected.ends_with("\nverify\n"), "{expected}");
    for file in ["verified", "failed-repository", "failed-backup", "failed-verify", "restore", "found"] {
        node.write(&format!("{STATE}/{file}"), "");
    }
    assert_eq!(printed(&node, lines), expected);
}

#[test]
fn a_host_key_keeps_its_padding() {
    for key in ["ssh-ed25519 AAAA", "ecdsa-sha2-nistp256 AAA=", "ssh-rsa AA=="] {
        let node = node(&format!("kind=files\ntype=ssh\nhost_key={key}"), "");
        node.write(&format!("{FOLDER}/secrets/ssh-key"), "key");
        node.fake_program("sftp", "");
        printed(&node, "configure_ssh");
        assert_eq!(node.read(&format!("{FOLDER}/live/known_hosts")), format!("repository {key}\n"));
    }
}

#[test]
fn the_original_database_stops_its_backups_when_a_rehearsal_writes_to_its_repository() {
    let node = node("kind=database", &backup(2, "0000000A"));
    let tick = |timeline: &str| {
        let source = format!("database_source() {{ printf 'active\\t7\\t{timeline}\\t0\\tno\\n'; }}");
        printed(&node, &format!("{source}\ndatabase_is_archiving() {{ :; }}\nscheduled() {{ echo \"$@\"; }}\ntick"))
    };
    assert_eq!([tick("0000000A"), tick("0000000B"), tick("00000009")], ["backup\n", "backup full\n", ""]);
    assert!(node.read(&format!("{STATE}/failed-backup")).contains("a restored copy of the database writes"));
    // A cancelled restore also leaves a later timeline.
    node.write("volume/data/bricklayer-archive-gap", "cancelled\n");
    assert_eq!(tick("00000009"), "backup full\n");
}

/// The first letter of each backup's fate. A backup is `DAY[d][:CHECK[:TIMELINE]]`, with `d` for a differential one.
fn fates(settings: &str, backups: &str) -> String {
    let line = |backup: &str| {
        let parts: Vec<&str> = backup.split(':').collect();
        let at = parts[0].trim_end_matches('d').parse::<u64>().unwrap() * DAY;
        let kind = if parts[0].ends_with('d') { "diff" } else { "full" };
        let (check, timeline) = (parts.get(1).unwrap_or(&"-"), parts.get(2).unwrap_or(&"1"));
        format!("backup\t{}\t{kind}\t{at}\t{at}\t1\t0000000{timeline}\t{check}\t15-1\n", parts[0])
    };
    let node = node(&format!("kind=database\n{settings}"), &backups.split(' ').map(line).collect::<String>());
    let lines = printed(&node, "fates <\"$state/catalog\"");
    lines.lines().map(|line| line.strip_prefix("good\t").unwrap_or(&line[..1])).collect()
}

#[test]
fn a_retention_keeps_all_that_its_times_need() {
    for (settings, backups, expected) in [
        ("keep_days=14", "1 20 60", "err"),
        ("keep_days=14", "1 8 9d 15 22 24d", "errrrr"),
        ("keep_days=14", "1 2d 2d 3d 9d 9d", "rerrrr"),
        ("keep_days=1\nkeep_daily=3", "1 2d 3d 8 9d", "sesrr"),
        // Day 4 was a Monday, and day 789 was the leap day of 1972.
        ("keep_days=1\nkeep_weekly=3", "2 3 4 9 10d 11 12", "eseserr"),
        ("keep_days=1\nkeep_monthly=3", "729 760 761 789 790 800 801", "eseserr"),
        ("keep_days=1", "1 2 3:-:2 9", "errr"),
    ] {
        assert_eq!(fates(settings, backups), expected, "{settings}: {backups}");
    }
}

#[test]
fn the_last_good_backup_outlasts_damaged_ones() {
    for (backups, expected) in [
        ("1 2 10:damaged 20:damaged", "errr2"),
        ("1 2 10:damaged 20 30", "eeerr"),
        ("1 2:verified 5 10:failed 20 30", "errrrr2"),
        ("1 5 10:failed 20", "rrrr-"),
        ("1 10:failed 20:verified 30 40", "eesrr"),
    ] {
        assert_eq!(fates("keep_days=1\nverify_period=1", backups), expected, "{backups}");
    }
}

#[test]
fn only_a_requested_backup_frees_a_repository_in_which_no_backup_has_succeeded_for_long() {
    let node = node("kind=files\nkeep_days=1", &(backup(9, "-").replace("label", "old") + &backup(9, "-")));
    let expire = |now: &str| {
        let lines = r#"sha256sum "$folder/backup.settings" >"$state/checksums"; files_expire() { echo $expired; }"#;
        printed(&node, &format!("{lines}; expire before {now}"))
    };
    assert_eq!([expire("0"), expire(&NOW.to_string())], ["", "old\n"]);
    assert_eq!(printed(&node, "attempt() { echo \"$@\"; said=; }; job 1 backup full"), format!("backup full {NOW}\n"));
    printed(&node, "mkdir \"$staging\"; enter staging latest 1");
    assert_eq!(expire(&NOW.to_string()), "");
}

#[test]
fn a_repository_that_is_new_to_the_node_expires_nothing_that_is_already_beyond_keep() {
    let listing = [40, 20, 0].map(|days_ago| backup(days_ago, "-")).concat();
    for (keep_days, found, expected) in [(1, "other", "surplus\t1\n"), (99, "other", ""), (1, "$identity", "expires\n")]
    {
        let node = node(&format!("kind=files\nkeep_days={keep_days}"), &listing);
        let lines = format!(
            r#"echo "{found}" >"$state/found"; list() {{ cat "$state/catalog"; }}; self=list
               files_config() {{ :; }}; put() {{ cat >"$1"; }}; files_expire() {{ echo expires; }}
               checksums() {{ sha256sum "$folder/backup.settings"; }}; volume_id() {{ :; }}
               configure; expire before 0; query | grep surplus || :"#
        );
        assert_eq!(printed(&node, &lines), expected, "{keep_days} {found}");
    }
}

#[test]
fn a_snapshot_does_not_count_without_the_volume_or_with_a_file_that_stays_unreadable() {
    let error = r#"echo "error: lstat $root/a: b: stale file handle" >&2; return 3"#;
    for (before, meanwhile, expected) in [
        (":", "touch \"$run/unmounted\"", "is not mounted"),
        (":", error, ""),
        ("touch \"$root/a: b\"", error, ""),
        ("ls() { echo 'a: b'; }", error, "/a: b cannot be read: stale file handle"),
    ] {
        let node = node("kind=files", "");
        node.fake_program("sleep", "");
        let lines = format!(
            r#"{before}; is_mounted() {{ [ ! -e "$run/unmounted" ]; }}; volume_id() {{ :; }}
               run_restic() {{ case $1 in backup) {SAVED}; {meanwhile} ;; tag) touch "$root/tagged" ;; esac; }}
               files_backup"#
        );
        let output = call(&node, &lines);
        assert!(stderr(&output).contains(expected), "{}", stderr(&output));
        assert_eq!(in_use(&node).contains("tagged"), expected.is_empty(), "{before}: {}", stderr(&output));
    }
}

#[test]
fn a_monthly_backup_is_due_on_the_first_of_each_month() {
    let node = node("kind=files", "");
    std::fs::remove_file(node.path("bin/date")).unwrap();
    let is_due = |now: u64| call(&node, &format!("now() {{ echo {now}; }}; is_due {} 2678400 60 0", 32 * DAY));
    assert_eq!([59, 60].map(|second| is_due(59 * DAY + second).status.success()), [false, true]);
}

#[test]
fn a_restore_follows_the_timeline_that_the_service_had_from_a_backup_before_its_fork() {
    // Timeline 3 was cancelled. Timeline 2 has forked before the second backup, and timeline 4 after it.
    let second = backup(8, "00000001").replace("label", "second").replace("0/1", "1/0");
    let node = node("kind=database", &(backup(9, "00000001") + &second));
    printed(&node, "mkdir \"$data/pg_wal\"");
    for (line, fork, days_ago, previous) in [(2, "0/FF", 6, 1), (3, "2/0", 5, 2), (4, "2/0", 3, 2)] {
        let stamp = format!("# bricklayer: 0000000{line} since {} after 0000000{previous}", NOW - days_ago * DAY);
        node.write(&format!("volume/data/pg_wal/0000000{line}.history"), &format!("1\t{fork}\twhy\n{stamp}\n"));
    }
    node.fake_program("setpriv", "");
    node.fake_program("jq", "");
    let start = |days_ago: u64| {
        node.fake_program("date", &format!("echo {}", NOW - days_ago * DAY));
        printed(
            &node,
            r#"source=$data; choose_backup time; find_timeline time; read_backup "$(ancestors)"; echo $line $label"#,
        )
    };
    assert_eq!([7, 4, 2].map(start), ["00000001 second\n", "00000002 label\n", "00000004 second\n"]);
}

#[test]
fn a_restore_tries_the_last_good_backup_first_and_another_full_one_last() {
    for (good, usable, expected) in
        [("", "C- B- A-", "C B"), ("", "Cdamaged B- A-", "B C"), ("good\tA\n", "C- Bfailed A-", "A C B")]
    {
        let line = |it: &str| format!("backup {} full 1 1 1 1 {}", &it[..1], &it[1..]);
        let usable = usable.split(' ').map(line).collect::<Vec<_>>().join("\n");
        assert_eq!(printed(&node("kind=database", good), &format!("usable='{usable}'; best_starts")).trim(), expected);
    }
}

#[test]
fn a_replay_is_ended_before_it_fills_the_disk() {
    let node = node("kind=database", "");
    node.write("volume/data/PG_VERSION", "15");
    node.fake_program("install", "");
    node.fake_program("systemd-run", "");
    // Each check finds 100 MiB less.
    node.fake_program("df", &format!("echo $((400 - 100 * $(grep -c ^df {})))", node.path("calls")));
    let output = call(&node, "start_server copy \"$root\"");
    assert_eq!(output.status.code(), Some(1));
    assert!(stderr(&output).contains("replaying the archive would fill the disk"), "{}", stderr(&output));
    assert_eq!(node.read("calls").matches("\ndf ").count(), 3);
    assert!(node.read("calls").ends_with("systemctl kill --signal=SIGQUIT copy\n"));
}

#[test]
fn the_server_syncs_each_file_of_a_continued_restore() {
    for (version, first) in [(15, true), (13, false)] {
        let node = node("kind=database", &backup(1, "00000001"));
        node.fake_program("install", &format!("mkdir -p {}", node.path("volume/new")));
        node.fake_program("setpriv", "");
        node.fake_program("sync", "");
        let lines = format!(
            r#"logged_backrest() {{ mkdir -p "$root/new/data" && echo {version} >"$root/new/data/PG_VERSION"; }}
               replay() {{ echo "$sync_method"; }}
               read_last_backup
               restore_and_replay copy "$root/new" time"#
        );
        let skips_the_sync = || printed(&node, &lines).contains("syncfs");
        assert_eq!([skips_the_sync(), skips_the_sync()], [first, false]);
    }
}

#[test]
fn a_job_that_ends_during_a_query_is_reported_as_done() {
    let node = node("kind=files", "");
    assert_eq!(printed(&node, "job_state 1"), "running\t-\n");
    let end = |id: u8| format!("echo done >{}/result.{id}", node.path(RUN));
    node.fake_program("flock", &end(1));
    assert_eq!(printed(&node, "job_state 1"), "done\n");
    node.fake_program("systemctl", &format!("{}; exit 3", end(2)));
    assert_eq!([printed(&node, "job_state 2"), printed(&node, "job_state 3")], ["done\n", ""]);
}

/// A node with a staged restore of `files` or of a `database`.
fn staged(kind: &str) -> Sandbox {
    let node = node(&format!("kind={kind}"), "");
    node.fake_program("pg_isready", "exit 2");
    node.fake_program("setpriv", "");
    node.fake_program("sync", "");
    let lines = r#"mkdir -p "$staging/new/data" && chmod 750 "$staging/new/data" && chmod 755 "$root"
                   touch "$data/old" "$root/.other" "$staging/new/data/new" "$staging/new/data/.new"
                   enter staged latest 1"#;
    printed(&node, lines);
    node
}

/// The mode of the volume, and its files without those of a restore.
fn in_use(node: &Sandbox) -> String {
    printed(
        node,
        r#"echo $(stat -c %a "$root") $(find "$root" -path "$staging" -prune -o -type f -printf '%P\n' | sort)"#,
    )
}

/// Runs `command`, of which only the first `renames` succeed. Returns whether that has completed it.
fn interrupt(node: &Sandbox, command: &str, renames: usize) -> bool {
    node.write("calls", "");
    let count = format!("echo rename >>{0}; [ $(grep -c ^rename {0}) -le {renames} ] || exit 1", node.path("calls"));
    let one_by_one = format!(r#"to=$2; shift 3; for file; do {count}; command -p mv -t "$to" "$file"; done"#);
    node.fake_program("mv", &format!(r#"if [ "$1" = -t ]; then {one_by_one}; else {count}; command -p mv "$@"; fi"#));
    let is_complete = call(node, command).status.success();
    std::fs::remove_file(node.path("bin/mv")).unwrap();
    is_complete
}

#[test]
#[ignore = "a sweep; `tests/gate` runs it"]
fn an_exchange_that_stops_at_any_rename_can_be_continued_or_cancelled() {
    let old = "755 .other data/old\n";
    for (kind, new) in [("files", "750 .new new\n"), ("database", "755 .other data/.new data/new\n")] {
        for (before, interrupted, after, expected) in
            [(":", "swap", "swap", new), (":", "swap", "swap_back", old), ("swap", "swap_back", "swap_back", old)]
        {
            let needed = (0..20).position(|renames| {
                let node = staged(kind);
                printed(&node, before);
                let is_complete = interrupt(&node, interrupted, renames);
                if ![old, new].contains(&in_use(&node).as_str()) {
                    for refused in ["finish", "remove", "task backup"] {
                        assert!(stderr(&call(&node, refused)).contains("only a part"), "{refused} after {renames}");
                    }
                }
                printed(&node, after);
                assert_eq!(in_use(&node), expected, "{kind}: {after} after {renames} renames of {interrupted}");
                is_complete
            });
            assert!(needed > Some(4), "{needed:?}");
        }
    }
}

#[test]
fn a_cancellation_spares_old_data_that_was_moved_back_by_hand() {
    for before in ["swap", "swap; enter unfilling"] {
        let node = staged("files");
        printed(&node, &format!(r#"{before}; mv "$staging/old/data/data" "$root""#));
        assert!(stderr(&call(&node, "swap_back")).contains("end the restore by hand"));
        assert!(in_use(&node).contains("data/old"));
    }
}

/// A staged restore of a database that has not archived `file`. Without an `identifier`, it has lost its control file.
fn with_waiting(file: &str, identifier: Option<u64>) -> Sandbox {
    let node = staged("database");
    printed(&node, r#"mkdir -p "$data/global" "$data/pg_wal/archive_status""#);
    node.write(&format!("volume/data/pg_wal/{file}"), "");
    node.write(&format!("volume/data/pg_wal/archive_status/{file}.ready"), "");
    if let Some(identifier) = identifier {
        std::fs::write(node.path("volume/data/global/pg_control"), identifier.to_ne_bytes()).unwrap();
    }
    node
}

#[test]
fn a_timeline_of_the_old_database_does_not_replace_that_of_the_restored_one() {
    let node = with_waiting("00000002.history", Some(7));
    let lines = r#"swap; cp -r "$staging/old/data/pg_wal" "$data"; finish"#;
    assert!(stderr(&call(&node, lines)).contains("has the same timeline"));
    assert!(!node.read("calls").contains("archive-push"));
}

#[test]
fn the_old_database_stays_until_its_last_changes_are_archived() {
    for (identifier, is_kept) in [(Some(7), true), (Some(6), false), (None, true)] {
        let node = with_waiting("01", identifier);
        node.fake_program("setpriv", "exit 1");
        assert_eq!(stderr(&call(&node, "swap; finish")).contains("cannot be archived"), is_kept);
        assert_eq!(printed(&node, "self=false; attempt finish || query").contains("restore\tswapped"), is_kept);
        node.fake_program("setpriv", "");
        assert_eq!(printed(&node, "finish; phase"), "none\n");
    }
}

#[test]
fn a_node_reports_an_unfinished_restore_without_its_repository() {
    let node = staged("database");
    call(&node, "rm \"$state/restore\"; refresh_catalog() { fail unreachable; }; tick");
    assert!(printed(&node, "query").contains("restore\tstaged\tlatest"));
}

#[test]
fn a_snapshot_does_not_count_if_another_node_has_exchanged_the_files_meanwhile() {
    for (before, meanwhile, error) in [
        (":", "swap", "a restore has changed the volume"),
        (":", "swap; swap_back; enter staged", "a restore has changed the volume"),
        (":", "enter clearing", "only a part"),
        ("swap", "remove_staging", ""),
    ] {
        let node = staged("files");
        let restic = format!(
            "run_restic() {{ case $1 in backup) {meanwhile}; {SAVED} ;; tag) touch \"$root/tagged\" ;; esac; }}"
        );
        let output = call(&node, &format!("{before}; {restic}; files_backup"));
        assert!(stderr(&output).contains(error), "{}", stderr(&output));
        assert_eq!(in_use(&node).contains("tagged"), error.is_empty(), "{meanwhile}");
    }
}

#[test]
fn a_restore_spares_the_repository_of_a_backup_that_the_spec_omits() {
    for (kind, base, is_refused) in [("directory", "", true), ("directory", "2", false), ("ssh", "", false)] {
        let lines = format!(
            r#"mkdir "$folder/../other"
               printf '%s\n' type={kind} "base=${{root}}{base}" below=/c/other >"$folder/../other/backup.settings"
               files_stage "$staging/new" latest"#
        );
        let error = stderr(&call(&node("kind=files", ""), &lines));
        assert!(error.contains(if is_refused { "would delete the repository" } else { "no backup yet" }), "{error}");
    }
}

#[test]
fn a_link_to_the_mount_point_is_followed() {
    let node = staged("files");
    node.write(&format!("{FOLDER}/live/restic.env"), "");
    node.fake_program("restic", &format!("if [ $1 = backup ]; then {SAVED}; fi"));
    printed(&node, r#"ln -s "$root" "$root.link"; root=$root.link; files_backup; swap"#);
    assert!(node.read("calls").contains(&format!(".trashcan {}\n", node.path("volume"))));
    assert_eq!(in_use(&node), "750 .new new\n");
}

#[test]
fn a_file_is_found_by_its_saved_its_current_and_its_relative_path() {
    let node = node("kind=files", &backup(1, "-"));
    node.fake_program("jq", "if [ \"$1\" = -r ]; then echo /old; fi");
    for (typed, searched) in [("/old/a", "/old/a"), ("$root/a", "/old/a"), ("a", "/old/a"), ("", "/old")] {
        let error = stderr(&call(&node, &format!("run_restic() {{ :; }}; extract \"$scratch\" latest \"{typed}\"")));
        assert!(error.trim_end().ends_with(&format!("does not contain {searched}")), "{error}");
    }
}

#[test]
fn a_restore_waits_until_new_files_inherit_no_acl() {
    let node = node("kind=files", "");
    node.fake_program("sleep", "");
    node.fake_program(
        "getfattr",
        &format!("[ $(grep -c ^sleep {}) = 2 ] || echo system.posix_acl_default=0x02", node.path("calls")),
    );
    assert_eq!(printed(&node, "make_tree \"$staging\"; ls \"$staging\""), "tree\n");
    assert_eq!(node.read("calls").matches("\nsleep ").count(), 2);
}

#[test]
fn ending_a_backup_spares_a_repository_below_its_scratch_folder() {
    let lines = r#"mkdir -p "$scratch/cache" "$scratch/nightly"; remove; ls "$scratch""#;
    assert_eq!(printed(&node("kind=files", ""), lines), "nightly\n");
}
