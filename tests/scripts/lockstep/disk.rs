//! Tests how the daemon reads the errors of its disk from the log of a brick.

use super::run;
use crate::scripts::sandbox::Sandbox;

const ID: &str = "a2ddad4b-281c-4ac1-abdd-07ca59441370";

/// A line as GlusterFS 10 and 11 write it.
fn line(operation: &str, translator: &str, errno: u8) -> String {
    format!(
        "[2027-01-02 06:50:38.758500 +0000] E [MSGID: 115068] [server-rpc-fops_v2.c:1369:server4_cbk] 0-vol-server: \
         {operation} info [{{frame=23099}}, {{fd_no=14}}, {{uuid_utoa={ID}}}, {{client=CTX_ID:d7-PID:4850}}, \
         {{error-xlator{translator}}}, {{errno={errno}}}, {{error=Some error}}] \n"
    )
}

#[test]
fn only_an_error_of_this_volumes_disk_is_a_defect() {
    for (line, defect) in [
        (line("READ", "=vol-posix", 5), format!("read.{ID}\n")),
        (line("RCHECKSUM", "=vol-posix", 61), format!("read.{ID}\n")),
        (line("WRITE", "=vol-posix", 121), format!("write.{ID}\n")),
        (line("FSYNC", ": vol-posix", 5), format!("write.{ID}\n")),
        (line("WRITE", "=vol-posix", 28), "../refused\n".to_owned()),
        (line("LOOKUP", "=vol-posix", 117), "other\n".to_owned()),
        (line("GETXATTR", "=vol-posix", 61), String::new()),
        (line("WRITE", "=vol-posix", 9), String::new()),
        (line("WRITE", "=other-vol-posix", 5), String::new()),
    ] {
        assert_eq!(run(&Sandbox::new(), &format!("printf '%s' '{line}' | print_defects")), defect, "{line}");
    }
}

#[test]
fn each_error_since_the_first_round_is_read_once_also_across_a_rotation() {
    let (write, read) = (line("WRITE", "=vol-posix", 5), line("READ", "=vol-posix", 5));
    let commands = format!(
        r#"brick_logs=$stored log=$stored/brick.log && mkdir -p "$volatile/defects"
        round() {{ read_logs; echo $(ls "$volatile/defects" | cut -d . -f 1); rm -f "$volatile"/defects/*; }}
        printf '{write}' >"$log"; round
        printf '{read}' >>"$log"; round; round
        printf '{write}' >>"$log"; mv "$log" "$log.1"; printf '{read}' >"$log"; round"#
    );
    assert_eq!(run(&Sandbox::new(), &commands), "\nread\n\nread write\n");
}

#[test]
fn only_a_replica_that_counts_as_current_is_down_with_a_gap() {
    let commands = r#"mkdir -p "$volatile/defects" && replica=a@1 && read_logs() { :; }
        show() { for holder in both a@1 b@2; do brick=up; read_disk; printf '%s ' "$brick"; done; }
        show; echo taken >"$volatile/defects/gaps~"; show
        mv "$volatile/defects/gaps~" "$volatile/defects/other~"; show"#;
    assert_eq!(run(&Sandbox::new(), commands), "up up up down down up failing failing failing ");
}

#[test]
fn the_dirty_marks_of_a_crash_do_not_ask_for_a_second_resync() {
    let commands = format!(
        r#"bricks=$stored holder=both && mkdir -p "$stored/.glusterfs/indices/dirty/{ID}"
        for unclean in true false; do may_have_leftovers && echo "looks if unclean is $unclean"; done"#
    );
    assert_eq!(run(&Sandbox::new(), &commands), "looks if unclean is false\n");
}
