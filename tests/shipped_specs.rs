//! Applies the specs in `specs/` to simulated clusters.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::binary::{run, stdout_on_one_line};

#[test]
#[ignore = "a sweep; `tests/gate` runs it"]
fn every_shipped_spec_can_be_applied() {
    let specs = Path::new(env!("CARGO_MANIFEST_DIR")).join("specs");
    let folder = tempfile::tempdir().unwrap();
    // A spec refers to this secret.
    let key = folder.path().join("fence_virsh_key");
    fs::write(&key, "a simulated key\n").unwrap();
    fs::set_permissions(key, fs::Permissions::from_mode(0o600)).unwrap();
    // The folder also has the state of clusters that the README's commands have simulated.
    for path in fs::read_dir(specs).unwrap().map(|entry| entry.unwrap().path()).filter(|path| path.is_file()) {
        let text = fs::read_to_string(&path).unwrap();
        let simulate = |line: &str| {
            if line.starts_with("transport:") { "transport: simulated\n".to_owned() } else { format!("{line}\n") }
        };
        let spec = folder.path().join(path.file_name().unwrap());
        fs::write(&spec, text.lines().map(simulate).collect::<String>()).unwrap();
        let output = stdout_on_one_line(
            &run(&spec, folder.path(), &["apply", "--yes", "--allow", "destructive", "--timeout", "1h"]),
            0,
        );
        assert!(output.contains("up to date"), "{}: {output}", spec.display());
    }
}
