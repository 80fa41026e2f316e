//! The nodes get a new bricklayer only if its id differs, so each change of the binary must change the id.

use std::fs;

#[expect(dead_code, clippy::print_stdout, reason = "only cargo calls its `main`")]
#[path = "../../build.rs"]
mod build_script;

#[test]
fn a_dependency_and_each_type_of_embedded_file_change_the_id() {
    let root = tempfile::tempdir().unwrap();
    let changes_id = |name: &str| {
        let (path, before) = (root.path().join(name), build_script::build_id(root.path()).unwrap());
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "changed").unwrap();
        build_script::build_id(root.path()).unwrap() != before
    };
    for name in ["Cargo.lock", "Cargo.toml", "build.rs", "schemas/plan.json", "src/page.js", "src/a/template.yaml"] {
        assert!(changes_id(name), "{name}");
    }
    for name in ["src/README.md", "node/bricklayer_node/__pycache__/cib.pyc", "tests/main.rs"] {
        assert!(!changes_id(name), "{name}");
    }
}

#[test]
fn the_version_of_the_agent_changes_only_with_its_own_sources_and_changes_the_id() {
    let root = tempfile::tempdir().unwrap();
    let both = || [build_script::agent_version, build_script::build_id].map(|of| of(root.path()).unwrap());
    let changes = |name: &str| {
        let (path, before) = (root.path().join(name), both());
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "changed").unwrap();
        [0, 1].map(|index| both()[index] != before[index])
    };
    for name in ["agent", "brick", "lockstep"] {
        assert_eq!(changes(&format!("crates/{name}/Cargo.toml")), [true, true], "{name}");
        assert_eq!(changes(&format!("crates/{name}/src/a/b.rs")), [true, true], "{name}");
        assert_eq!(changes(&format!("crates/{name}/src/README.md")), [false, false], "{name}");
    }
    assert_eq!([changes("Cargo.lock"), changes("src/lib.rs")], [[true, true], [false, true]]);
}
