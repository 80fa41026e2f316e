//! Checks that the published JSON Schema accepts and rejects the same specs as the loader, so editors show the same
//! errors.
#![allow(clippy::unwrap_used, missing_docs)]

use std::fs;
use std::path::Path;

use jsonschema::Validator;
use schema_and_browser_tests::bricklayer;
use serde_json::Value;

fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

fn validator(schema: &str) -> Validator {
    let schema = fs::read_to_string(root().join(format!("schemas/{schema}.json"))).unwrap();
    jsonschema::draft202012::new(&serde_json::from_str(&schema).unwrap()).unwrap()
}

fn json(yaml: &str) -> Value {
    serde_saphyr::from_str(yaml).unwrap()
}

/// The spec that `init` writes.
fn starter() -> String {
    let folder = tempfile::tempdir().unwrap();
    assert!(bricklayer(folder.path()).args(["init", "shop.yaml"]).output().unwrap().status.success());
    fs::read_to_string(folder.path().join("shop.yaml")).unwrap()
}

/// Whether `validate` fails with an error at a line of the spec.
fn is_rejected(spec: &str) -> bool {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("bricklayer.yaml"), spec).unwrap();
    let output = bricklayer(folder.path()).arg("validate").output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    output.status.code() == Some(1) && text.contains("--> bricklayer.yaml:")
}

#[track_caller]
fn assert_valid(validator: &Validator, document: &Value, file: &Path) {
    let errors: Vec<String> =
        validator.iter_errors(document).map(|error| format!("{error} at {}", error.instance_path())).collect();
    assert_eq!(errors, Vec::<String>::new(), "{}", file.display());
}

#[test]
fn the_schema_accepts_every_shipped_spec() {
    let validator = validator("cluster");
    let files = fs::read_dir(root().join("specs")).unwrap().map(|entry| entry.unwrap().path());
    let specs: Vec<_> = files.filter(|file| file.extension().is_some_and(|extension| extension == "yaml")).collect();
    assert!(specs.len() >= 4, "{specs:?}");
    for file in specs {
        let spec = json(&fs::read_to_string(&file).unwrap());
        assert_valid(&validator, &spec, &file);
    }
    assert!(validator.is_valid(&json(&starter())));
}

#[test]
fn the_schema_and_the_loader_reject_the_same_malformed_specs() {
    let validator = validator("cluster");
    let good = starter();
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
        assert!(!validator.is_valid(&json(&text)), "{to}");
        assert!(is_rejected(&text), "{to}");
    }
}

#[test]
fn the_output_schemas_accept_documents_with_every_variant() {
    for name in ["plan", "report", "history", "services", "status", "import", "bench"] {
        let file = root().join(format!("src/view/snapshots/bricklayer__view__json__tests__{name}.snap"));
        let snapshot = fs::read_to_string(&file).unwrap();
        let document = snapshot.splitn(3, "---\n").nth(2).unwrap();
        assert_valid(&validator(name), &serde_json::from_str(document).unwrap(), &file);
    }
}
