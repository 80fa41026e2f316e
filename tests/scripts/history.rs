//! Tests how `query-history` reads the log of the self-heal.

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
