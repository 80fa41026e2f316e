//! Tests disaster recovery on the embedded simulated cluster: all nodes lose power, one does not come back, and an
//! administrator continues with the other. `tests/lab/functional/recovery.rs` does the same with real daemons.

use crate::binary::{QUICKSTART, quickstart_arguments, run, run_quickstart, stdout_on_one_line};

#[test]
fn service_recover_starts_a_service_from_the_only_remaining_replica() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["apply", "--yes"]);
    let refused = bricklayer(3, &["node", "confirm-off", "node02", "--off", "node02"]);
    assert!(refused.contains("node02 answers, so it is not off"), "{refused}");
    let recover = ["service", "recover", "db", "--from", "node01", "--off", "node02"];
    let refused = bricklayer(3, &recover);
    assert!(refused.contains("service db runs on node01"), "{refused}");

    // With power at its controller, fencing would boot node02 between two of the later commands.
    bricklayer(0, &["simulate", "unplug", "node02"]);
    bricklayer(0, &["simulate", "cut", "node01"]);
    bricklayer(0, &["simulate", "boot", "node01"]);
    bricklayer(0, &["simulate", "pass", "60s"]);
    let status = bricklayer(2, &["status"]);
    assert!(
        status.contains(&format!("asks first: bricklayer cluster recover {}", quickstart_arguments(folder.path()))),
        "{status}"
    );
    // Without a terminal, nobody can confirm the node's name.
    bricklayer(1, &["node", "confirm-off", "node02"]);
    let output = bricklayer(0, &["node", "confirm-off", "node02", "--off", "node02"]);
    assert!(output.contains("the cluster goes on without node02"), "{output}");
    let status = bricklayer(2, &["status", "-v"]);
    assert!(status.contains("service db is waiting") && status.contains("has started without node02"), "{status}");

    let output = bricklayer(0, &recover);
    assert!(output.contains("service db: started on node01"), "{output}");
    assert!(bricklayer(0, &recover).contains("service db: started on node01"), "a second `service recover` fails");
}

#[test]
fn cluster_recover_finds_the_dead_node_shows_the_loss_and_needs_its_name() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let expect = |code: i32, line: &str, part: &str| {
        let output = run(QUICKSTART.as_ref(), folder.path(), &line.split(' ').collect::<Vec<_>>());
        let text = stdout_on_one_line(&output, code) + " " + &String::from_utf8_lossy(&output.stderr);
        assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains(part), "{line}: {text}");
    };
    let simulate = |lines: &[&str]| lines.iter().for_each(|line| expect(0, &format!("simulate {line}"), ""));
    expect(0, "apply --yes", "");
    expect(0, "cluster recover", "there is nothing to recover: all nodes answer");
    expect(3, "cluster recover --off node02", "node02 answers, so it is not off");
    expect(1, "cluster recover --off node2", "did you mean `node02`?");

    simulate(&["cut node01", "unplug node02"]);
    expect(3, "cluster recover", "no quorum without node01, node02");
    simulate(&["boot node01", "pass 60s"]);
    expect(2, "cluster recover --dry-run", "Any writes that node02 has acknowledged while node01 was offline are lost");
    for line in ["cluster recover", "cluster recover --yes"] {
        expect(1, line, "add `--off node02`");
    }
    expect(2, "status -v", "node01 waits for node02");
    expect(0, "cluster recover --off node02", "the cluster goes on without node02: db runs on node01");
    expect(0, "cluster recover", "there is nothing to recover: no service waits for node02");
}

#[test]
fn a_service_fails_over_after_fencing_was_tested_as_status_advises() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["apply", "--yes"]);
    for node in ["node01", "node02"] {
        let output = bricklayer(0, &["fence", "test", node, "--yes"]);
        assert!(output.contains("was fenced in") && !output.contains("in 0.0 s"), "{output}");
    }
    bricklayer(0, &["apply", "--yes"]);
    bricklayer(0, &["service", "relocate", "db", "--to", "node01"]);
    bricklayer(0, &["simulate", "cut", "node01"]);
    bricklayer(0, &["simulate", "pass", "60s"]);
    let status = bricklayer(0, &["status", "-v"]);
    assert!(status.contains("db node02 started"), "{status}");
}

#[test]
fn an_interrupted_fence_test_continues_without_fencing_the_node_again() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["apply", "--yes"]);
    // The node needs longer than that to boot.
    bricklayer(2, &["fence", "test", "node02", "--yes", "--timeout", "8s"]);
    // Without `--yes` and without a terminal, a new test would be refused.
    let output = bricklayer(0, &["fence", "test", "node02"]);
    assert!(output.contains("node02 was fenced in"), "{output}");
    bricklayer(1, &["fence", "test", "node02"]);
}

#[test]
fn a_fence_test_that_ended_before_the_fencing_is_not_continued() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricklayer = |code: i32, args: &[&str]| run_quickstart(folder.path(), code, args);
    bricklayer(0, &["apply", "--yes"]);
    bricklayer(2, &["fence", "test", "node02", "--yes", "--timeout", "1ms"]);
    bricklayer(0, &["simulate", "cut", "node02"]);
    bricklayer(0, &["simulate", "pass", "2m"]);
    let output = bricklayer(0, &["fence", "test", "node02", "--yes"]);
    assert!(output.contains("node02 was fenced in"), "{output}");
}
