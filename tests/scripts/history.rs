//! Tests the scripts that read logs.

use std::fs::File;

use super::catalog;
use super::sandbox::Sandbox;

#[test]
fn the_summary_of_a_repeated_message_is_skipped() {
    let node = Sandbox::with_folders(&["var/log/glusterfs"]);
    node.fake_program("journalctl", "");
    let at = "[2026-01-04 02:21:07.100000 +0000]";
    let message = "I [MSGID: 108026] [afr-self-heal-common.c:1758:afr_log_selfheal] 0-files-replicate-0: \
                   Completed data selfheal on 6d1c. sources=[0] 2  sinks=1 ";
    let log = format!("{at} {message}\nThe message \"{message}\" repeated 2 times between {at} and {at}\n");
    node.write("var/log/glusterfs/glustershd.log", &log);
    let output = node.stdout(catalog::script("query-history"), &[]);
    let heals: Vec<&str> = output.lines().filter(|line| line.starts_with("healed")).collect();
    assert_eq!(heals, ["healed\tfiles\t2026-01-04T02:21:07.100000Z\t2026-01-04T02:21:07.100000Z\t1"]);
}

#[test]
fn the_files_of_a_pass_before_the_pause_count_too() {
    let node = Sandbox::with_folders(&["var/log/glusterfs"]);
    node.fake_program("journalctl", "");
    let line = |healed| {
        format!("[2026-01-04 02:21:07.000000 +0000] I 0-db-replicate-0: Completed data selfheal on {healed}.\n")
    };
    node.write("var/log/glusterfs/lockstep-db.log", &["12 files", "12 files", "6d1c"].map(line).concat());
    assert!(node.stdout(catalog::script("query-history"), &[]).ends_with("Z\t25\n"));
}

#[test]
fn only_successful_fencings_since_the_last_removal_are_printed() {
    let node = Sandbox::new();
    let fencing = |target, outcome| {
        format!("Operation 'reboot' targeting {target} by node02 for pacemaker-controld.981@node02: {outcome}\n")
    };
    let [old, failed, new] =
        [fencing("old", "OK (complete)"), fencing("failed", "Error occurred"), fencing("new", "OK (complete)")];
    let removal = catalog::script("remove-traces").text.split_once("bricklayer-removal '").unwrap().1;
    let removal = removal.split_once('\'').unwrap().0;
    let journal = node.write("journal", &format!(" notice: {old}{removal}\n error: {failed} notice: {new}"));
    node.fake_program("journalctl", &format!("cat {journal}"));
    assert_eq!(node.stdout(catalog::script("query-fencings"), &[]), new);
    node.fake_program("journalctl", "exit 1");
    assert_eq!(node.status(catalog::script("query-fencings"), &[], ""), 1);
}

#[test]
fn the_open_logs_of_a_unit_are_printed_without_those_of_accesses() {
    let node = Sandbox::with_folders(&["var/log"]);
    let names = ["var/log/error.log", "var/log/error.log", "var/log/access.log", "var/log/rotated", "var/data"];
    let _open = names.map(|name| File::create(node.path(name)).unwrap());
    std::fs::remove_file(node.path("var/log/rotated")).unwrap();
    node.fake_program("systemctl", &format!("echo {}", std::process::id()));
    assert_eq!(node.stdout(catalog::script("query-open-logs"), &["web"]), node.path("var/log/error.log") + "\n");
    node.fake_program("systemctl", "echo 0");
    assert_eq!(node.stdout(catalog::script("query-open-logs"), &["web"]), "");
}
