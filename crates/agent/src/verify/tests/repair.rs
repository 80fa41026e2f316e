use std::path::Path;

use brick::Counters;
use serde_json::json;

use super::{EQUAL, NONE, Replicas, blocks, kinds};
use crate::verify::pace::BLOCK;
use crate::verify::repair::{HIGH, blame, remove_names, repairable};
use crate::verify::request::Authority;

#[test]
fn a_repair_blames_the_unreadable_replicas_and_saves_the_others() {
    let all = Replicas::new();
    all.damage('b', EQUAL, &[2]);
    all.damage('c', EQUAL, &[0]);
    let job = all.act("overwrite", "a");
    assert_eq!(job["blamed"], json!(["/directory/equal b", "/directory/equal c"]));
    assert_eq!(job["unreadable"], json!(["b", "c"]));
    let saved = Path::new(job["saved"].as_str().unwrap()).join("set1");
    assert_eq!(["a", "b", "c"].map(|it| saved.join(it).join(EQUAL).exists()), [true, false, false]);
    let job = all.act("overwrite", "b");
    assert_eq!([&job["blamed"], &job["skipped"]], [&json!([]), &json!({"path": "/directory/equal", "readers": ["a"]})]);
}

#[test]
fn two_readable_versions_are_repaired_only_from_a_chosen_node() {
    let mut all = Replicas::new();
    all.trees.pop();
    for name in ["contents", "mode", "missing"] {
        all.write(name, b"data");
    }
    all.spoil('a', "contents", 0);
    all.on('a').file("mode").entry.mode = 0o700;
    all.on('a').remove("missing");
    all.on('b').link(EQUAL, "link");
    let intact: Vec<_> =
        all.verify()["differences"].as_array().unwrap().iter().map(|it| it["intact"].clone()).collect();
    assert_eq!(json!(intact), json!([[], [], [], []]));
    assert_eq!(["a", "b"].map(|it| all.blamed("repair", it)), [NONE; 2]);
    assert!(all.on('b').has("link"));
    assert_eq!(all.blamed("overwrite", "b"), ["/ a", "/contents a", "/mode a"]);
}

#[test]
fn a_read_error_is_evidence_only_if_the_rest_of_the_file_is_equal() {
    let mut all = Replicas::new();
    all.trees.pop();
    for name in ["equal", "other"] {
        all.write(name, &blocks(b'x', 2));
        all.damage('b', name, &[0]);
    }
    all.spoil('a', "other", BLOCK);
    assert_eq!(all.blamed("repair", "a"), ["/equal b"]);
}

#[test]
fn a_majority_must_hold_for_every_block() {
    let all = Replicas::new();
    all.write("image", &blocks(b'x', 3));
    all.spoil('b', "image", 0);
    all.spoil('a', "image", 2 * BLOCK);
    assert_eq!(all.verify()["differences"][0]["intact"], json!(["c"]));
    for action in ["repair", "overwrite"] {
        assert_eq!(all.blamed(action, "a"), NONE);
        assert_eq!(all.blamed(action, "c"), ["/image a", "/image b"]);
    }
    all.spoil('c', "image", BLOCK);
    assert_eq!(["a", "b", "c"].map(|it| all.blamed("repair", it)), [NONE; 3]);
}

#[test]
fn an_arbiter_is_evidence_for_names_but_not_for_contents() {
    let mut all = Replicas::new();
    all.write("name", b"data");
    all.trees[2].has_data = false;
    all.on('b').remove("name");
    all.spoil('b', EQUAL, 0);
    assert_eq!(all.blamed("repair", "a"), ["/ b"]);
}

#[test]
fn a_read_error_does_not_let_the_source_overrule_a_majority() {
    let all = Replicas::new();
    all.write("image", &blocks(b'x', 2));
    all.on('a').file("image").replace(&blocks(b'y', 2));
    all.damage('b', "image", &[0]);
    assert_eq!(all.blamed("overwrite", "a"), NONE);
    assert_eq!(all.blamed("overwrite", "c"), ["/image a", "/image b"]);
}

#[test]
fn a_source_with_a_read_error_overwrites_nothing_whatever_the_difference() {
    let all = Replicas::new();
    for name in ["size", "directory/id", "fine"] {
        all.write(name, b"data");
    }
    for name in ["size", "fine", "directory/more"] {
        all.on('b').add(name, b"longer");
    }
    all.on('b').change_id("directory/id");
    all.damage('a', "size", &[2]);
    all.damage('a', "directory/id", &[2]);
    let job = all.act("overwrite", "a");
    assert_eq!([&job["blamed"], &job["skipped"]["readers"]], [&json!(["/fine b"]), &json!(["b", "c"])]);
}

#[test]
fn the_only_version_of_a_file_stays_if_it_cannot_be_saved() {
    let all = Replicas::new();
    all.on('b').add("only/file", b"data");
    all.damage('b', "only/file", &[2]);
    let job = all.act("overwrite", "a");
    assert_eq!([&job["blamed"], &job["skipped"]], [&json!([]), &json!({"path": "/only/file", "readers": []})]);
}

#[test]
fn a_repair_removes_an_extra_link_of_the_source_and_never_overrules_a_majority() {
    let all = Replicas::new();
    all.on('a').link(EQUAL, "old");
    all.write("lost", b"data");
    all.on('a').remove("lost");
    all.on('b').add("beside", b"");
    let found = all.compare();
    let differences = repairable(&found.differences, 0, [], Authority::Chosen);
    assert_eq!(differences.iter().map(|it| it.path.to_string()).collect::<Vec<_>>(), ["/old"]);
    remove_names(&all.set(), &differences, 0).unwrap();
    let found = all.compare();
    assert_eq!(kinds(&found), ["/beside missing", "/lost missing"]);
    assert_eq!(repairable(&found.differences, 2, [], Authority::Chosen).len(), 2);
}

#[test]
fn an_extra_link_stays_if_it_has_become_the_last_name() {
    let all = Replicas::new();
    all.on('a').link(EQUAL, "old");
    let found = all.compare();
    all.on_all(|it| _ = it.remove(EQUAL));
    remove_names(&all.set(), &[&found.differences[0]], 0).unwrap();
    assert!(all.on('a').has("old"));
}

#[test]
fn a_directory_is_not_repaired_while_a_busy_name_in_it_differs() {
    let all = Replicas::new();
    all.on('b').add("directory/more", b"");
    all.on('b').change_id(EQUAL);
    all.meanwhile(|[_, b, _]| b.disk().file(EQUAL).touch());
    let found = all.compare();
    assert_eq!(kinds(&found), ["/directory/more missing"]);
    assert!(repairable(&found.differences, 0, &found.unsettled, Authority::Chosen).is_empty());
}

#[test]
fn each_kind_raises_its_counters_once() {
    let all = Replicas::new();
    all.write("mode", b"data");
    all.on('b').file("mode").entry.mode = 0o700;
    all.on('b').add("first", b"");
    all.on('b').add("second", b"");
    all.spoil('b', EQUAL, 0);
    blame(&all.set(), &all.compare().differences.iter().collect::<Vec<_>>(), 0).unwrap();
    let expected =
        [(HIGH, 0, HIGH), (HIGH, 0, 0), (0, HIGH, 0)].map(|(data, metadata, names)| Counters { data, metadata, names });
    assert_eq!(["/", EQUAL, "mode"].map(|it| all.on('a').file(it).marks["b"]), expected);
}
