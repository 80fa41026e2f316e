//! Checks that the published JSON Schema accepts and rejects the same specs as the loader, so editors show the same
//! errors.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use crate::docs::{page, root};

/// The errors that an independent validator finds in a YAML or JSON document, one per line.
#[track_caller]
fn errors(schema: &str, document: &str) -> String {
    let mut validator = Command::new(root().join("tests/schemas/validate.py"));
    validator.arg(root().join(format!("schemas/{schema}.json"))).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut validator = validator.spawn().expect("Python is installed");
    validator.stdin.take().unwrap().write_all(document.as_bytes()).unwrap();
    let output = validator.wait_with_output().unwrap();
    assert!(output.status.success(), "the validator failed");
    String::from_utf8(output.stdout).unwrap()
}

fn bricklayer(folder: &Path, args: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_bricklayer")).current_dir(folder).args(args).output().unwrap()
}

/// The spec that `init` writes.
fn starter() -> String {
    let folder = tempfile::tempdir().unwrap();
    assert!(bricklayer(folder.path(), &["init", "shop.yaml"]).status.success());
    fs::read_to_string(folder.path().join("shop.yaml")).unwrap()
}

/// Whether `validate` fails with an error at a line of the spec.
fn is_rejected(spec: &str) -> bool {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("bricklayer.yaml"), spec).unwrap();
    let output = bricklayer(folder.path(), &["validate"]);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    output.status.code() == Some(1) && text.contains("--> bricklayer.yaml:")
}

#[test]
fn the_schema_command_prints_each_published_schema() {
    for file in fs::read_dir(root().join("schemas")).unwrap().map(|entry| entry.unwrap().path()) {
        let format = file.file_stem().unwrap().to_str().unwrap();
        assert!(bricklayer(root(), &["schema", format]).stdout == fs::read(&file).unwrap(), "{format}");
    }
}

#[test]
#[ignore = "needs a validator, see CONTRIBUTING.md"]
fn the_schema_accepts_every_shipped_spec() {
    let files = fs::read_dir(root().join("specs")).unwrap().map(|entry| entry.unwrap().path());
    let specs: Vec<_> = files.filter(|file| file.extension().is_some_and(|extension| extension == "yaml")).collect();
    assert!(specs.len() >= 4, "{specs:?}");
    for file in specs {
        assert_eq!(errors("cluster", &fs::read_to_string(&file).unwrap()), "", "{}", file.display());
    }
    assert_eq!(errors("cluster", &starter()), "");
}

#[test]
#[ignore = "needs a validator, see CONTRIBUTING.md"]
fn the_schema_and_the_loader_reject_the_same_malformed_specs() {
    let good = include_str!("../specs/three-nodes.yaml").replace("my-cluster", "shop");
    assert!(!is_rejected(&good));
    for (from, to) in [
        ("transport: simulated", "transport: telnet"),
        ("cluster: shop", "cluster: a/b"),
        ("replica: 3", "replcia: 3"),
        ("replica: 3", "replica: three"),
        ("node01:/bricks", "node01:bricks"),
        ("path: /data", "path: data"),
        ("  node01: {}", "  -node01: {}"),
    ] {
        assert!(good.contains(from), "{from}");
        let text = good.replace(from, to);
        assert_ne!(errors("cluster", &text), "", "{to}");
        assert!(is_rejected(&text), "{to}");
    }
}

#[test]
#[ignore = "needs a validator, see CONTRIBUTING.md"]
fn the_output_schemas_accept_documents_with_every_variant() {
    for name in [
        "plan",
        "report",
        "outcome",
        "history",
        "services",
        "status",
        "import",
        "bench",
        "drill",
        "backups",
        "backup-files",
        "file-history",
        "backup-outcome",
        "verify",
    ] {
        let snapshot = page(&format!("src/view/snapshots/bricklayer__view__json__tests__{name}.snap"));
        assert_eq!(errors(name, snapshot.splitn(3, "---\n").nth(2).unwrap()), "", "{name}");
    }
}
