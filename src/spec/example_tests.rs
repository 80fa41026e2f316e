//! Tests that the specs in `specs/` and the examples in the doc comments of `src/desired/` are valid.

use std::fs;
use std::path::{Path, PathBuf};

use walkdir::WalkDir;

use super::*;

fn project(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn specs() -> Vec<PathBuf> {
    let all = list(&project("specs")).unwrap().specs;
    assert!(all.len() >= 4, "{all:?}");
    all
}

#[test]
fn every_example_spec_is_valid() {
    for file in specs() {
        let loaded = load(&file).unwrap();
        assert!(loaded.spec.is_some(), "{}: {:?}", file.display(), loaded.findings);
    }
}

#[test]
fn every_example_spec_refers_to_the_json_schema() {
    for file in specs() {
        let text = fs::read_to_string(&file).unwrap();
        assert!(text.starts_with("# yaml-language-server: $schema=../schemas/cluster.json\n"), "{}", file.display());
    }
}

#[test]
fn examples_in_doc_comments_are_valid() {
    let mut count = 0;
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("photos")).unwrap();
    fs::write(folder.path().join("photos/compose.yaml"), "services: {web: {image: nginx}}").unwrap();
    let entries = ["src/desired", "src/features"].into_iter().flat_map(|folder| WalkDir::new(project(folder)));
    for file in entries.map(|entry| entry.unwrap().into_path()).filter(|path| path.is_file()) {
        let name = file.display().to_string();
        let source = fs::read_to_string(&file).unwrap();
        for example in examples_in(&source) {
            count += 1;
            let loaded =
                super::in_folder(&name, complete(&example).into_bytes(), super::SpecFolder::OnDisk(folder.path()));
            assert!(loaded.spec.is_some(), "{name}: {:?}\n{}", loaded.findings, loaded.source.text);
        }
    }
    assert!(count >= 5, "only {count} examples were found");
}

/// The YAML blocks in the doc comments of a source file.
fn examples_in(source: &str) -> Vec<String> {
    let lines = |block: &str| {
        let lines = block.lines().map(str::trim_start).take_while(|line| *line != "/// ```");
        lines.map(|line| line.strip_prefix("/// ").unwrap_or_default()).collect::<Vec<_>>().join("\n") + "\n"
    };
    source.split("/// ```yaml\n").skip(1).map(lines).collect()
}

/// Completes an example, which is a section or a part of an entry, to a minimal spec.
fn complete(example: &str) -> String {
    let section = example.split(':').next().unwrap_or_default();
    let indented = |indent: &str| format!("{indent}{}\n", example.trim_end().replace('\n', &format!("\n{indent}")));
    let bricks = "bricks: [node01:/bricks/data00/brick, node02:/bricks/data00/brick]";
    let pacemaker_sections = [
        "corosync",
        "quorumDevice",
        "smartPlugs",
        "fenceDevices",
        "fencing",
        "watchdog",
        "witness",
        "failoverDomains",
        "services",
    ];
    let needs_pacemaker =
        ["resources", "backups", "notify"].contains(&section) || pacemaker_sections.contains(&section);
    let has_image = section == "resources" && example.contains("mount: gldata00");
    let (replica, image) = if has_image { ("replica: 2, ", ", image: {size: 1GiB}") } else { ("", "") };
    let mut parts = vec![
        ("transport", "transport: simulated\n".to_owned()),
        ("nodes", "nodes: {node01: {id: 1}, node02: {id: 2}}\n".to_owned()),
        ("volumes", format!("volumes: {{data00: {{{replica}{bricks}}}}}\n")),
    ];
    if section == "watchdog" {
        parts.push(("quorumDevice", "quorumDevice: {host: qd1, tls: off}\n".to_owned()));
    }
    if needs_pacemaker {
        parts.push(("mounts", format!("mounts: {{gldata00: {{volume: data00, path: /gldata00{image}}}}}\n")));
        parts.push(("accounts", "accounts: {ann: {uid: 3001}}\n".to_owned()));
        parts.push(("failoverDomains", "failoverDomains: {dom01: {nodes: {node01: 1, node02: 2}}}\n".to_owned()));
        parts.push(("services", "services: {service01: {resources: [{mount: gldata00}]}}\n".to_owned()));
        if section != "fencing" {
            let device = "{agent: fence_virsh, plugs: {node01: one, node02: two}}";
            parts.push(("fenceDevices", format!("fenceDevices: {{device01: {device}}}\n")));
        }
    }
    let mut text = "apiVersion: bricklayer/v1\ncluster: example\n".to_owned();
    let mut is_inserted = false;
    for (name, part) in parts {
        let part = match (name, section) {
            (name, section) if name == section => example.to_owned(),
            ("nodes", "storage") => {
                format!("nodes:\n  node02: {{}}\n  node01:\n    addresses:\n{}", indented("      "))
            }
            ("volumes", "bricks") => format!("volumes:\n  data00:\n{}", indented("    ")),
            ("services", "resources") => format!("services:\n  service01:\n{}", indented("    ")),
            _ => {
                text.push_str(&part);
                continue;
            }
        };
        is_inserted = true;
        text.push_str(&part);
    }
    if !is_inserted {
        text.push_str(example);
    }
    text
}
