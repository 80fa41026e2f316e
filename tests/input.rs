//! Runs commands on files and folders as other programs save them.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Command;

use crate::import::CLUSTER_CONF;

const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: c1
transport: simulated
nodes: {n1: {id: 1}, n2: {id: 2}}
fenceDevices:
  hv:
    agent: fence_virsh
    options: {ip: 192.0.2.1, username: root}
    secrets: {password: {file: ./hv.link}}
    plugs: {n1: vm1, n2: vm2}
";

/// Runs `bricklayer` in `folder`, asserts its exit code, and returns all its output on one line.
#[track_caller]
fn run(folder: &Path, code: i32, args: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_bricklayer"));
    let output = command.args(args.split(' ')).current_dir(folder).env_remove("STATE_DIRECTORY").output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// What `>` writes in PowerShell 5.
fn as_powershell(text: &str) -> Vec<u8> {
    format!("\u{feff}{}", text.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// A folder with `a.yaml`, whose secret is a link to a file with a byte order mark.
fn folder() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    fs::write(at("a.yaml"), as_powershell(SPEC)).unwrap();
    fs::write(at("hv.pw"), "\u{feff}hunter2\n").unwrap();
    fs::set_permissions(at("hv.pw"), fs::Permissions::from_mode(0o400)).unwrap();
    symlink("hv.pw", at("hv.link")).unwrap();
    folder
}

#[test]
fn a_mark_that_an_earlier_release_wrote_to_the_nodes_is_removed_without_a_restart() {
    let folder = folder();
    let (path, world) = (folder.path(), folder.path().join(".bricklayer/c1/world.json"));
    run(path, 0, "apply --yes a.yaml");
    let clean = fs::read_to_string(&world).unwrap();
    assert!(clean.contains("\"hunter2\\n\"") && !clean.contains('\u{feff}'));
    fs::write(&world, clean.replace("\"hunter2", "\"\u{feff}hunter2")).unwrap();
    let plan = run(path, 2, "plan --out saved.json a.yaml");
    assert!(plan.contains("write the secret") && plan.contains("Plan: 2 changes. To apply"), "{plan}");
    fs::write(path.join("saved.json"), as_powershell(&fs::read_to_string(path.join("saved.json")).unwrap())).unwrap();
    run(path, 0, "apply --plan saved.json --yes a.yaml");
    assert!(!fs::read_to_string(&world).unwrap().contains('\u{feff}'));
}

#[test]
fn a_pasted_configuration_in_utf16_is_imported_like_the_clean_file() {
    let [clean, pasted] =
        [CLUSTER_CONF.into(), as_powershell(&format!("# cat cluster.conf\n{CLUSTER_CONF}# "))].map(|file| {
            let folder = tempfile::tempdir().unwrap();
            fs::write(folder.path().join("cluster.conf"), file).unwrap();
            run(folder.path(), 2, "import cluster.conf");
            let rendered = run(folder.path(), 0, "render --format cluster.conf --previous cluster.conf");
            assert!(rendered.contains("config_version=\"42\""), "{rendered}");
            rendered
        });
    assert_eq!(clean, pasted);
}

#[test]
fn a_rendered_password_has_no_mark_and_no_white_space_at_its_end() {
    let folder = folder();
    let password = folder.path().join("hv.pw");
    fs::set_permissions(&password, fs::Permissions::from_mode(0o600)).unwrap();
    fs::write(password, as_powershell("hunter2 \n \n")).unwrap();
    run(folder.path(), 0, "render --format cluster.conf --out new.conf a.yaml");
    assert!(fs::read_to_string(folder.path().join("new.conf")).unwrap().contains("passwd=\"hunter2\""));
}

#[test]
fn every_command_refuses_an_endless_file() {
    let folder = folder();
    for (args, limit) in [
        ("validate /dev/zero", 1),
        ("import /dev/zero", 16),
        ("render --format cluster.conf --previous /dev/zero a.yaml", 16),
        ("apply --plan /dev/zero a.yaml", 128),
    ] {
        assert!(run(folder.path(), 1, args).contains(&format!("is larger than {limit} MiB")), "{args}");
    }
}

#[test]
fn an_endless_file_in_the_state_folder_is_refused() {
    for (file, args, limit) in [
        ("format-version", "plan a.yaml", "1 MiB"),
        ("world.json", "plan a.yaml", "1 GiB"),
        ("procedure-fence-test-n1.json", "fence test n1 --yes a.yaml", "1 MiB"),
    ] {
        let folder = folder();
        run(folder.path(), 0, "apply --yes a.yaml");
        let path = folder.path().join(".bricklayer/c1").join(file);
        let _ = fs::remove_file(&path);
        symlink("/dev/zero", path).unwrap();
        assert!(run(folder.path(), 1, args).contains(&format!("is larger than {limit}")), "{file}");
    }
}

#[test]
fn each_command_names_the_skipped_files_of_a_folder_once() {
    let folder = folder();
    for name in [".gitlab-ci.yml", "B.YAML"] {
        fs::write(folder.path().join(name), "stages: [test]\n").unwrap();
    }
    for (code, args) in [(0, "validate ."), (2, "plan --out plan ."), (0, "runbook ."), (0, "apply --yes .")] {
        let text = run(folder.path(), code, args);
        for warning in ["./.gitlab-ci.yml is skipped: its name starts with a dot", "./B.YAML is skipped"] {
            assert_eq!(text.matches(warning).count(), 1, "{args}: {text}");
        }
    }
}

#[test]
fn of_two_files_for_one_cluster_apply_uses_neither() {
    let folder = folder();
    fs::write(folder.path().join("a - Copy.yaml"), SPEC).unwrap();
    let text = run(folder.path(), 1, "apply --yes --keep-going .");
    assert_eq!(text.matches("is refused: cluster c1 is also defined in").count(), 2, "{text}");
    assert!(!folder.path().join(".bricklayer").exists(), "{text}");
}
