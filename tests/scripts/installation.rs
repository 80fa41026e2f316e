//! Tests the scripts that install the Python package, and that remove what a feature owns.

use std::fs;
use std::process::Command;

use bricklayer::model::Stdin;
use bricklayer::tools::node::runtime;

use super::sandbox::Sandbox;
use super::{catalog, names_in, stderr};

#[test]
#[ignore = "needs Python 3.9"]
fn the_package_is_installed_whole_repaired_and_replaces_the_versions_that_nothing_names() {
    let node = Sandbox::with_folders(&["lib/python/named", "lib/python/running", "lib/python/unused"]);
    node.fake_program("sync", "");
    node.write("lib/backup", &node.path("lib/python/named"));
    let running = fs::File::open(node.path("lib/python/running")).unwrap();
    running.lock_shared().unwrap();
    let command = runtime::install();
    let (bundle, version) = (Stdin::PACKAGE, command.args[0].rsplit_once('/').unwrap().1);
    let folder = node.path(&format!("lib/python/{version}"));
    let install = |text: &str| node.status(catalog::script("install-runtime"), &[&folder], text);
    let state = || node.stdout(catalog::script("query-runtime"), &[&folder]);

    assert_eq!((install(bundle.trim_end()), state().as_str()), (75, ""));
    assert_eq!((install(bundle), state().as_str()), (0, "complete\n"));
    fs::write(format!("{folder}/bricklayer_node/files.py"), "").unwrap();
    assert_eq!(state(), "");
    assert_eq!((install(bundle), state().as_str()), (0, "complete\n"));
    assert_eq!(names_in(&node.path("lib/python")), [version, "named", "running"]);

    let usage = Command::new("python3").args(["-ISB", &folder, "image"]).output().unwrap();
    assert!(stderr(&usage).starts_with("usage: image"), "{}", stderr(&usage));
    node.fake_program("readlink", "echo /usr/bin/python4");
    assert_eq!(state(), "uncompiled\n");
}

#[test]
fn the_units_of_a_feature_stop_and_only_its_files_go() {
    let node = Sandbox::with_folders(&["own/state"]);
    node.fake_program("systemctl", "");
    for file in ["own/state/ledger", "own/a.timer", "own/other"] {
        node.write(file, "");
    }
    let list = format!("unit a.timer*\npath {0}/*.timer\npath {0}/missing\npath {0}/state\n", node.path("own"));
    assert_eq!(node.status(catalog::script("remove-notify"), &[], &list), 0);
    assert_eq!(names_in(&node.path("own")), ["other"]);
    assert_eq!(node.read("calls"), "systemctl stop -- a.timer*\nsystemctl daemon-reload\n");
}
