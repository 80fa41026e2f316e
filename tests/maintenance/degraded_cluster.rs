//! Tests maintenance while another part of the simulated cluster has failed.

use std::fs;

use crate::binary::{QUICKSTART, run, stdout_on_one_line};

const RECOVER: [&str; 7] = ["service", "recover", "db", "--from", "node01", "--off", "node02"];

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn if_the_other_node_is_lost_only_service_recover_starts_a_drained_node_and_node_replace_adds_a_replica() {
    recover_drained_node("");
    let journal = recover_drained_node("    lockstep: false\n");
    let last = |word: &str| journal.rfind(word).unwrap_or_else(|| panic!("{word}: {journal}"));
    assert!(last("remove-brick") < last("standby"), "the service could have started beside the newer replica");
}

/// Adds `setting` to the volume of the quickstart. Returns the journal up to the recovery.
fn recover_drained_node(setting: &str) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (spec, text) = (folder.path().join("spec.yaml"), fs::read_to_string(QUICKSTART).expect("it exists"));
    fs::write(&spec, text.replace("    profile:", &format!("{setting}    profile:"))).expect("it is written");
    let bricklayer = |code: i32, args: &[&str]| stdout_on_one_line(&run(&spec, folder.path(), args), code);
    bricklayer(0, &["apply", "--yes"]);
    bricklayer(0, &["node", "drain", "node01"]);
    let refused = bricklayer(3, &RECOVER);
    assert!(refused.contains("service db runs on node02") && refused.contains("no steps done"), "{refused}");
    bricklayer(0, &["simulate", "cut", "node02"]);

    let refused = bricklayer(3, &["node", "resume", "node01"]);
    let recover = format!("`bricklayer service recover db --from node01 --state-dir {}", folder.path().display());
    assert!(refused.contains("the replica on node01 may be stale") && refused.contains(&recover), "{refused}");
    assert!(bricklayer(2, &["status"]).contains("node01 is drained"));
    assert!(bricklayer(3, &["cluster", "recover"]).contains(&recover));

    assert!(bricklayer(0, &RECOVER).contains("service db: started on node01"));
    assert!(!bricklayer(2, &["status"]).contains("drained"));
    let journal = fs::read_to_string(folder.path().join("quickstart/journal")).expect("a journal");

    bricklayer(0, &["simulate", "reinstall", "node02"]);
    bricklayer(0, &["simulate", "pass", "60s"]);
    bricklayer(0, &["node", "replace", "node02", "--lost", "node02"]);
    bricklayer(0, &["plan"]);
    bricklayer(0, &["service", "relocate", "db", "--to", "node02"]);
    journal
}

#[test]
fn apply_does_not_wait_for_a_service_whose_volume_is_blocked() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let text = fs::read_to_string(QUICKSTART).expect("the quickstart exists");
    let (without_database, _) = text.split_once("- postgresql").expect("it has a database");
    let on_blank_disk = "{node: node02, path: /bricks/data/brick, device: /dev/vdb}";
    let spec = folder.path().join("spec.yaml");
    fs::write(&spec, without_database.replace("node02:/bricks/data/brick", on_blank_disk)).expect("it is written");
    let output = stdout_on_one_line(&run(&spec, folder.path(), &["apply", "--yes"]), 3);
    assert!(output.contains("format /dev/vdb") && !output.contains("remaining:"), "{output}");
    stdout_on_one_line(&run(&spec, folder.path(), &["apply", "--yes", "--allow", "destructive"]), 0);
}

#[test]
fn a_new_service_is_not_started_while_the_state_of_its_volume_is_unknown() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let spec = folder.path().join("spec.yaml");
    let bricklayer = |code: i32, args: &[&str]| stdout_on_one_line(&run(&spec, folder.path(), args), code);
    let text = fs::read_to_string(QUICKSTART)
        .expect("the quickstart exists")
        .replace("\nvolumes:\n", "\nvolumes:\n  files: {bricks: [node02:/bricks/files/brick]}\n");
    fs::write(&spec, &text).expect("it is written");
    bricklayer(0, &["apply", "--yes"]);
    // After `cut`, fencing would boot the node while the next commands run.
    bricklayer(0, &["simulate", "unplug", "node02"]);
    bricklayer(0, &["simulate", "pass", "9s"]);
    let with_web = text
        .replace("\nmounts:\n", "\nmounts:\n  files: {volume: files, path: /files}\n")
        .replace("\nservices:\n", "\nservices:\n  web: {healGate: off, resources: [{mount: files}]}\n");
    fs::write(&spec, with_web).expect("it is written");
    let output = bricklayer(3, &["apply", "--yes"]);
    assert!(output.contains("it is not known whether volume files is ready for use"), "{output}");
    assert!(!output.contains("web-mount failed"), "{output}");
    bricklayer(0, &["simulate", "boot", "node02"]);
    bricklayer(0, &["simulate", "pass", "60s"]);
    bricklayer(0, &["apply", "--yes"]);
}

#[test]
fn recovering_one_service_does_not_start_another_one_on_its_stale_replica() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let bricks = "[node01:/bricks/files/brick, node02:/bricks/files/brick]";
    let text = fs::read_to_string(QUICKSTART)
        .expect("the quickstart exists")
        .replace("\nvolumes:\n", &format!("\nvolumes:\n  files: {{replica: 2, lockstep: false, bricks: {bricks}}}\n"))
        .replace("\nmounts:\n", "\nmounts:\n  files: {volume: files, path: /files}\n")
        .replace("\nservices:\n", "\nservices:\n  web: {healGate: off, resources: [{mount: files}]}\n");
    let spec = folder.path().join("spec.yaml");
    let bricklayer = |code: i32, args: &[&str]| stdout_on_one_line(&run(&spec, folder.path(), args), code);
    fs::write(&spec, text).expect("it is written");
    bricklayer(0, &["apply", "--yes"]);
    bricklayer(0, &["node", "drain", "node01"]);
    bricklayer(0, &["simulate", "cut", "node02"]);

    let refused = bricklayer(3, &RECOVER);
    assert!(refused.contains("bricklayer service recover web --from node01"), "{refused}");
    assert!(bricklayer(2, &["status"]).contains("node01 is drained"));
    bricklayer(0, &RECOVER.map(|word| if word == "db" { "web" } else { word }));
    bricklayer(0, &["simulate", "pass", "60s"]);
    let status = bricklayer(2, &["status", "-v"]);
    assert!(status.contains("db node01 started") && status.contains("web node01 started"), "{status}");
}
