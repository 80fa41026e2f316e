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
