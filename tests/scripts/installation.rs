//! Tests the scripts that install the agent and the Python package, and that remove what a feature owns.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use bricklayer::model::{AGENT_VERSION, EMBEDDED_AGENT, Stdin, hash};
use bricklayer::tools::node::runtime;

use super::sandbox::Sandbox;
use super::{catalog, names_in, stderr};

fn agent_input(program: &[u8]) -> String {
    format!("{}\n{}", hash(program), BASE64.encode(program))
}

#[test]
fn the_agent_is_installed_repaired_and_replaces_the_versions_that_nothing_names() {
    let node = Sandbox::with_folders(&["lib/agent/named", "lib/agent/running", "lib/agent/unused"]);
    node.fake_program("sync", "");
    node.fake_program("uname", "echo aarch64");
    node.write("lib/verify", &node.path("lib/agent/named"));
    let running = fs::File::open(node.path("lib/agent/running")).unwrap();
    running.lock_shared().unwrap();
    let (folder, input) = (node.path(&format!("lib/agent/{AGENT_VERSION}")), agent_input(EMBEDDED_AGENT));
    let agent = format!("{folder}/bricklayer-agent");
    let install = || node.status(catalog::script("install-node-agent"), &[&folder], &input);
    let state = || node.stdout(catalog::script("query-node-agent"), &[&folder]);
    let damages: [fn(&str); 4] = [
        |_| (),
        |agent| fs::write(agent, vec![0; EMBEDDED_AGENT.len()]).unwrap(),
        |agent| fs::set_permissions(agent, PermissionsExt::from_mode(0o644)).unwrap(),
        |agent| fs::write(agent.replace("/bricklayer-agent", "/CKSUM"), "").unwrap(),
    ];
    for damage in damages {
        damage(&agent);
        assert_eq!(state(), "machine\taarch64\n");
        assert_eq!((install(), state().as_str()), (0, "machine\taarch64\ncomplete\n"));
    }
    let mut kept = [AGENT_VERSION, "named", "running"];
    kept.sort_unstable();
    assert_eq!(names_in(&node.path("lib/agent")), kept);
    assert!(fs::read(agent).unwrap() == EMBEDDED_AGENT);
}

#[test]
fn an_agent_that_is_cut_off_does_not_run_or_has_another_version_is_not_installed() {
    let node = Sandbox::with_folders(&["lib/agent"]);
    let good = agent_input(b"#!/bin/sh\necho 1a\n# the end");
    for (input, status, message) in [
        (&good[..good.len() - 4], 75, "cut off"),
        (&good[..good.len() - 1], 75, "cut off"),
        ("", 75, "cut off"),
        (&agent_input(b"#!/bin/sh\nexit 1"), 1, "does not run on this node"),
        (&agent_input(b"#!/bin/sh\necho 2b"), 1, "has the version 2b instead of 1a"),
    ] {
        let output = node.run(catalog::script("install-node-agent"), &[&node.path("lib/agent/1a")], input);
        assert!(output.status.code() == Some(status) && stderr(&output).contains(message), "{}", stderr(&output));
        assert!(names_in(&node.path("lib/agent")).is_empty());
    }
}

#[test]
#[ignore = "needs Python 3.9"]
fn the_package_is_installed_whole_repaired_and_replaces_the_versions_that_nothing_names() {
    let node = Sandbox::with_folders(&["lib/python/named", "lib/python/running", "lib/python/unused"]);
    node.fake_program("sync", "");
    node.write("lib/backup", &node.path("lib/python/named"));
    let running = fs::File::open(node.path("lib/python/running")).unwrap();
    running.lock_shared().unwrap();
    let command = runtime::install_python();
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

    let output = Command::new("python3").args(["-ISB", &folder, "supervisor", "unknown"]).output().unwrap();
    assert!(stderr(&output).contains("KeyError: 'unknown'"), "{}", stderr(&output));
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
