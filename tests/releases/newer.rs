//! Checks that files and records of a newer bricklayer are refused with advice, and stay as they are.

use std::fs;

use super::fixtures::Fixture;

const RELEASE: &str = "3e0d9c3";
const WORLD: &str = "state/service/world.json";
const JOURNAL: &str = "state/service/journal";

#[track_caller]
fn assert_advice(text: &str) {
    assert!(text.contains("format version 99") && text.contains("upgrade bricklayer"), "{text}");
}

/// Asserts that commands refuse the state folder, and change none of `files`.
#[track_caller]
fn assert_state_is_refused(fixture: &Fixture, files: &[&str]) {
    let contents = || files.iter().map(|file| fixture.read(file)).collect::<Vec<_>>();
    let before = contents();
    for command in ["status", "apply --yes", "simulate cut node01"] {
        assert_advice(&fixture.refusal(command, "changed.yaml"));
    }
    assert!(contents() == before, "one of {files:?} has changed");
}

#[test]
fn a_newer_state_folder_is_refused() {
    let fixture = Fixture::of(RELEASE);
    fs::write(fixture.path("state/service/format-version"), "99\n").unwrap();
    assert_state_is_refused(&fixture, &[WORLD, JOURNAL, "state/service/format-version"]);
}

#[test]
fn a_newer_simulated_cluster_is_refused() {
    let fixture = Fixture::of(RELEASE);
    fixture.expect(0, "simulate pass 1s", "service.yaml");
    fixture.replace(WORLD, r#""formatVersion":2"#, r#""formatVersion":99"#);
    assert_state_is_refused(&fixture, &[WORLD, JOURNAL]);
}

#[test]
fn a_newer_saved_plan_is_refused() {
    let fixture = Fixture::of(RELEASE);
    let journal = fixture.read(JOURNAL);
    fixture.expect(2, "plan --out newer.plan", "changed.yaml");
    fixture.replace("newer.plan", r#""formatVersion": 2"#, r#""formatVersion": 99"#);
    assert_advice(&fixture.refusal("apply --yes --plan newer.plan", "changed.yaml"));
    assert_eq!(fixture.read(JOURNAL), journal);
}

#[test]
fn a_newer_spec_in_the_cib_blocks_all_changes() {
    let fixture = Fixture::of(RELEASE);
    let journal = fixture.read(JOURNAL);
    fixture.replace(WORLD, r#"{\"cluster\":"#, r#"{\"formatVersion\":99,\"cluster\":"#);
    assert_advice(&fixture.expect(3, "apply --yes", "changed.yaml"));
    assert_eq!(fixture.read(JOURNAL), journal);
}

#[test]
fn a_newer_spec_gets_no_advice_to_delete_its_new_keys() {
    let fixture = Fixture::of(RELEASE);
    fixture.replace("service.yaml", "bricklayer/v1", "bricklayer/v2\nbackups: {}");
    let findings = fixture.expect(1, "validate", "service.yaml");
    assert!(findings.contains("upgrade bricklayer") && !findings.contains("unknown key"), "{findings}");
}
