//! Tests how the daemon reads the errors of its disk from the log of a brick.

use super::run;
use crate::scripts::sandbox::Sandbox;

const ID: &str = "a2ddad4b-281c-4ac1-abdd-07ca59441370";
const RECORDINGS: [&str; 2] = [
    include_str!("../../samples/brick-errors/glusterfs-10.3.log"),
    include_str!("../../samples/brick-errors/glusterfs-11.1.log"),
];

/// The recorded line in which the server reports this failure.
fn line(recording: &'static str, operation: &str, errno: u8) -> &'static str {
    let (start, end) = (format!("-server: {operation} info"), format!("{{errno={errno}}}"));
    recording.lines().find(|line| line.contains(&start) && line.contains(&end)).expect("it was recorded")
}

fn defects(volume: &str, log: &str) -> String {
    run(&Sandbox::new(), &format!("volume={volume}; print_defects <<'LOG'\n{log}\nLOG"))
}

#[test]
fn each_recorded_error_of_the_disk_is_the_right_defect() {
    for recording in RECORDINGS {
        for (operation, kind) in [("READ", "read"), ("CHKSUM", "read"), ("WRITE", "write"), ("SYNC", "write")] {
            let of = |errno| defects("vol", line(recording, operation, errno));
            for errno in [5, 61] {
                let id = &line(recording, operation, errno).split_once("uuid_utoa=").unwrap().1[..ID.len()];
                assert_eq!(of(errno), format!("{kind}.{id}\n"), "{operation} {errno}");
            }
            assert_eq!(of(28), if kind == "write" { "../refused\n" } else { "" }, "{operation}");
            assert_eq!(of(9), "", "{operation}");
        }
        assert_eq!(defects("vol", line(recording, "LOOKUP", 5)), "other\n");
    }
}

#[test]
fn other_volumes_and_other_translators_cause_no_defect() {
    for recording in RECORDINGS {
        assert_eq!(defects("ol", recording), "");
        let others: Vec<_> = recording.lines().filter(|line| !line.contains("-server: ")).collect();
        assert_eq!(defects("vol", &others.join("\n")), "");
    }
}

#[test]
fn each_error_since_the_first_round_is_read_once_across_each_kind_of_rotation() {
    let lines = [("SYNC", 5), ("READ", 61), ("WRITE", 61), ("LOOKUP", 5)];
    let [old, seen, unseen, new] = lines.map(|(operation, errno)| line(RECORDINGS[0], operation, errno));
    for rotation in [
        r#"mv "$log" "$log.1""#,
        // These are `copytruncate` of logrotate, and the supervisor, which copies only the end.
        r#"cp "$log" "$log.1"; : >"$log""#,
        r#"tail -c 500 "$log" >"$log.1"; : >"$log""#,
    ] {
        let commands = format!(
            r#"brick_logs=$stored log=$stored/brick.log && mkdir -p "$volatile/defects"
            round() {{ read_logs; echo $(ls "$volatile/defects" | cut -d . -f 1); rm -f "$volatile"/defects/*; }}
            rotate() {{ rm -f "$log.1"; {rotation}; }}
            echo '{old}' >"$log"; round
            echo '{seen}' >>"$log"; round; round
            echo '{unseen}' >>"$log"; rotate; echo '{new}' >>"$log"; round
            head -c 360 "$log" >"$log.1"; round
            rotate; : >>"$log"; round; round"#
        );
        assert_eq!(run(&Sandbox::new(), &commands), "\nread\n\nother write\n\n\n\n", "{rotation}");
    }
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
fn a_node_is_untouched_only_from_a_record_with_both_replicas_until_it_may_write() {
    let commands = r#"mkdir -p "$volatile/defects" && has_guest=false current=me
        show() { read_trial; printf '%s ' "$untouched"; }
        leave() { holder=$1 client=$2; note_new_holder; }
        leave both waiting; show; begin_trial; show
        leave both mounted; show; leave both none; show; leave a@1 none; show; leave none none; show
        leave both none; has_guest=true; show; has_guest=false; show
        leave both none; : >"$volatile/defects/gaps"; show"#;
    assert_eq!(run(&Sandbox::new(), commands), "true false false true false false false false false ");
}

#[test]
fn older_data_is_accepted_only_for_the_defects_that_wait() {
    let commands = r#"mkdir -p "$volatile/defects"; accept_older 2>/dev/null || echo refused
        echo 'damaged,read.1 why' >"$volatile/undecided"; accept_older >/dev/null
        cat "$volatile/accepted"; ls "$volatile/defects"; accept_older 2>/dev/null || echo refused"#;
    assert_eq!(run(&Sandbox::new(), commands), "refused\ndamaged,read.1 why\ndamaged\nread.1\nrefused\n");
}

#[test]
fn the_dirty_marks_of_a_crash_do_not_ask_for_a_second_resync() {
    let commands = format!(
        r#"bricks=$stored holder=both && mkdir -p "$stored/.glusterfs/indices/dirty/{ID}"
        for unclean in true false; do may_have_leftovers && echo "looks if unclean is $unclean"; done"#
    );
    assert_eq!(run(&Sandbox::new(), &commands), "looks if unclean is false\n");
}
