//! Tests decisions of the script `backup` that real nodes reach only after days, or with a second cluster.

use std::process::Output;

use bricklayer::model::Script;

use super::sandbox::Sandbox;
use super::{catalog, stderr};

const FOLDER: &str = "etc/bricklayer/backups/nightly";
const STATE: &str = "var/lib/bricklayer/backups/nightly";
const RUN: &str = "run/bricklayer-backup/nightly";
const DAY: u64 = 86_400;
const NOW: u64 = 100 * DAY;

/// A node that has mounted the volume. `listing` is its last view of the repository.
fn node(settings: &str, listing: &str) -> Sandbox {
    let (live, secrets) = (format!("{FOLDER}/live"), format!("{FOLDER}/secrets"));
    let node = Sandbox::with_folders(&[&live, &secrets, STATE, RUN, "etc/systemd/system", "volume/data"]);
    let (root, scratch) = (node.path("volume"), node.path("scratch"));
    let common = format!("root={root}\ndata={root}/data\nscratch={scratch}\nperiod={DAY}\noffset=0\ndelay=0");
    node.write(&format!("{FOLDER}/backup.settings"), &format!("{common}\n{settings}\n"));
    node.write(&format!("{STATE}/catalog"), &format!("repository\tready\nsource\t7\n{listing}"));
    node.fake_program("findmnt", "");
    node.fake_program("systemctl", "");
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
    format!("backup\tlabel\tfull\t{at}\t{at}\t1\t{timeline}\n")
}

#[test]
fn a_host_key_keeps_its_padding() {
    for key in ["ssh-ed25519 AAAA", "ecdsa-sha2-nistp256 AAA=", "ssh-rsa AA=="] {
        let node = node(&format!("type=ssh\nhost_key={key}"), "");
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
        printed(&node, &format!("{source}\nscheduled() {{ echo \"$@\"; }}\ntick"))
    };
    assert_eq!([tick("0000000A"), tick("0000000B"), tick("00000009")], ["backup\n", "backup full\n", ""]);
    assert!(node.read(&format!("{STATE}/failed-backup")).contains("a restored copy of the database writes"));
    // A cancelled restore also leaves a later timeline.
    node.write("volume/data/bricklayer-archive-gap", "cancelled\n");
    assert_eq!(tick("00000009"), "backup full\n");
}

#[test]
fn files_keep_the_new_backup_those_within_keep_and_the_last_one_before() {
    for (ages, kept) in [(&[60, 40][..], 2), (&[28, 21, 15, 8, 1], 4)] {
        let node = node("kind=files\nkeep_days=14", &ages.iter().map(|age| backup(*age, "-")).collect::<String>());
        node.write(&format!("{FOLDER}/live/restic.env"), "");
        node.fake_program("restic", "");
        node.fake_program("jq", "echo id");
        printed(&node, "files_backup");
        let calls = node.read("calls");
        assert!(calls.contains(&format!("restic tag --add complete,ended={NOW} id\n")), "{calls}");
        assert!(calls.contains(&format!("--tag complete --keep-last {kept}\n")), "{calls}");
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
        node.fake_program("jq", "echo current");
        let lines = format!(
            r#"logged_backrest() {{ mkdir -p "$root/new/data" && echo {version} >"$root/new/data/PG_VERSION"; }}
               start_server() {{ echo "$@"; }}
               recover copy "$root/new" time"#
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
