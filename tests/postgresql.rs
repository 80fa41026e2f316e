//! Tests how changes to a service's database are applied on the embedded simulated cluster.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use crate::binary::run;

/// Runs `bricklayer` on the spec in `folder`, asserts its exit code, and returns its output on one line.
#[track_caller]
fn bricklayer(folder: &Path, code: i32, args: &[&str]) -> String {
    let output = run(&folder.join("cluster.yaml"), &folder.join("state"), args);
    let text = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    assert_eq!(output.status.code(), Some(code), "{args:?}\n{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Writes the quickstart's spec with `additions` in its `postgresql` section.
fn write_spec(folder: &Path, additions: &str) {
    let spec = include_str!("specs/quickstart.yaml");
    let with = spec.replace("{dataDir: /data/pgsql}", &format!("{{dataDir: /data/pgsql{additions}}}"));
    assert!(additions.is_empty() || with != spec);
    fs::write(folder.join("cluster.yaml"), with).expect("the spec is written");
}

#[test]
fn a_setting_that_needs_a_restart_is_reported_until_a_restart_is_allowed() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    write_spec(folder, "");
    bricklayer(folder, 0, &["apply", "--yes"]);
    write_spec(folder, ", settings: {shared_buffers: 1GB, work_mem: 64MB}");

    let output = bricklayer(folder, 2, &["plan"]);
    let restart = "restart the database on node01 [disruptive]";
    assert!(output.contains(&format!("{restart} * shared_buffers: 2GB → 1GB")), "{output}");
    for _ in 0..2 {
        let output = bricklayer(folder, 3, &["apply", "--yes"]);
        assert!(output.contains("restart the database of service db"), "{output}");
        let output = bricklayer(folder, 2, &["plan"]);
        assert!(output.contains(&format!("{restart} shared_buffers: 2GB → 1GB")), "{output}");
        assert!(output.contains("1 change; 1 needs `--allow disruptive`") && !output.contains("work_mem"), "{output}");
        let output = bricklayer(folder, 2, &["status"]);
        assert!(output.contains("shared_buffers of the database of service db is 2GB, not 1GB"), "{output}");
    }

    bricklayer(folder, 0, &["apply", "--yes", "--allow", "disruptive"]);
    assert!(bricklayer(folder, 0, &["plan"]).contains("no changes"));
    let output = bricklayer(folder, 0, &["status", "-v"]);
    assert!(output.contains("db node01 started") && !output.contains("shared_buffers"), "{output}");

    // Removing the line restores the default, which needs a restart, too.
    write_spec(folder, "");
    let output = bricklayer(folder, 3, &["apply", "--yes"]);
    assert!(output.contains("restart the database"), "{output}");
    assert!(bricklayer(folder, 2, &["plan"]).contains("shared_buffers: 1GB → 2GB"));
}

#[test]
fn a_setting_that_postgresql_rejects_is_never_written() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    write_spec(folder, "");
    bricklayer(folder, 0, &["apply", "--yes"]);
    write_spec(folder, ", settings: {shared_bufers: much}");
    let reason =
        "PostgreSQL rejects the settings of service db: unrecognized configuration parameter \"shared_bufers\"";
    for args in [&["plan"][..], &["apply", "--yes", "--allow", "disruptive"]] {
        let output = bricklayer(folder, 3, args);
        assert!(output.contains(reason), "{output}");
    }
    let world = fs::read_to_string(folder.join("state/quickstart/world.json")).expect("the simulated cluster");
    assert!(!world.contains("'much'"));
    write_spec(folder, "");
    assert!(bricklayer(folder, 0, &["plan"]).contains("no changes"));
}

#[test]
fn a_new_database_is_tuned_and_an_existing_one_only_gets_suggestions() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    write_spec(folder, "");
    assert!(bricklayer(folder, 2, &["plan"]).contains("shared_buffers: 2GB (8GB of memory on node01 / 4)"));
    bricklayer(folder, 0, &["apply", "--yes"]);
    assert!(!bricklayer(folder, 0, &["status", "-v"]).contains("not tuned"));

    // Turn the database into one that an earlier version has created.
    let world = folder.join("state/quickstart/world.json");
    let tuned = fs::read_to_string(&world).expect("the simulated cluster");
    fs::write(&world, tuned.replace("shared_buffers = '2GB'", "")).expect("the test owns the file");
    assert!(bricklayer(folder, 0, &["plan"]).contains("no changes"));
    assert!(bricklayer(folder, 0, &["status", "-v"]).contains("add to its `settings`: {shared_buffers: 2GB}"));

    write_spec(folder, ", settings: {shared_buffers: 128MB}");
    assert!(!bricklayer(folder, 0, &["status", "-v"]).contains("not tuned"), "the user has chosen the size");
}

#[test]
fn the_profile_postgresql_differs_from_db_workload_in_one_option() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    write_spec(folder, "");
    bricklayer(folder, 0, &["apply", "--yes"]);
    let spec = include_str!("specs/quickstart.yaml").replace("profile: postgresql", "profile: db-workload");
    fs::write(folder.join("cluster.yaml"), spec).expect("the spec is written");
    let output = bricklayer(folder, 2, &["plan"]);
    assert!(output.contains("volume data - features.ctime: off → (removed) ~ update the list of options"), "{output}");
    assert!(bricklayer(folder, 1, &["bench", "db"]).contains("its speed cannot be measured"));
}

#[test]
fn a_saved_plan_comes_with_its_command_and_is_not_mistaken_for_a_spec() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    write_spec(folder, "");
    let saved = folder.join("saved").to_string_lossy().into_owned();
    assert!(bricklayer(folder, 2, &["plan", "--out", &saved]).contains(&format!("bricklayer apply --plan {saved}")));
    fs::rename(saved, folder.join("cluster.yaml")).expect("the test owns the files");
    assert!(bricklayer(folder, 1, &["apply"]).contains("is a saved plan, not a spec"));
}

const ROLES: &str = ", roles: {app: {password: {file: app.password}}}, databases: {shop: {owner: app}}";

fn write_password(folder: &Path, password: &str) {
    let file = folder.join("app.password");
    fs::write(&file, password).expect("the password is written");
    fs::set_permissions(file, fs::Permissions::from_mode(0o600)).expect("the test owns the file");
}

#[test]
fn an_application_can_log_in_after_the_first_apply_and_a_new_password_is_a_change() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    write_spec(folder, ROLES);
    let output = bricklayer(folder, 2, &["plan"]);
    assert!(output.contains("the secret file app.password cannot be read"), "{output}");

    write_password(folder, "hunter2-very-secret\n");
    let mut printed = bricklayer(folder, 2, &["plan", "-v"]);
    for step in ["role app of service db", "database shop of service db"] {
        assert!(printed.contains(&format!("+ create {step} on node01 (provisional)")), "{printed}");
    }
    printed += &bricklayer(folder, 0, &["apply", "--yes", "-vv"]);
    assert!(printed.contains("✓ node01 create role app") && printed.contains("✓ node01 create database shop"));
    assert!(bricklayer(folder, 0, &["plan"]).contains("no changes"));

    write_password(folder, "correct horse, another secret");
    printed += &bricklayer(folder, 2, &["plan", "-o", "json", "--out", &folder.join("saved").to_string_lossy()]);
    let output = bricklayer(folder, 0, &["apply", "--yes", "--allow", "disruptive", "-vv"]);
    assert!(
        output.contains("✓ node01 change the password of role app") && !output.contains("database shop"),
        "{output}"
    );
    assert!(bricklayer(folder, 0, &["plan"]).contains("no changes"));

    // Even the simulated nodes store only a hash of the password.
    let kept = ["saved", "state/quickstart/journal", "state/quickstart/world.json"];
    let kept = kept.map(|file| fs::read_to_string(folder.join(file)).expect(file));
    assert!(kept[2].contains("SCRAM-SHA-256$4096:"), "the nodes do not have the hash");
    for text in [&printed, &output].into_iter().chain(&kept) {
        assert!(!text.contains("very-secret") && !text.contains("another secret"));
    }
    let stored = kept[2].split("SCRAM-SHA-256$").nth(1).and_then(|text| text.split('"').next()).expect("a verifier");
    assert!(
        [&kept[0], &kept[1], &output].iter().all(|text| !text.contains(stored)),
        "the hash is stored outside of the nodes"
    );

    // A database that is removed from the spec is kept, and a role loses its password.
    write_spec(folder, "");
    assert!(bricklayer(folder, 3, &["apply", "--yes"]).contains("remove the login of role app"));
    bricklayer(folder, 0, &["apply", "--yes", "--allow", "disruptive"]);
    let world = fs::read_to_string(folder.join("state/quickstart/world.json")).expect("the simulated cluster");
    assert!(world.contains("\"shop\":\"app\"") && !world.contains(stored));
}

/// The simulated commands of this deployment take longer than a lease lasts.
#[test]
fn the_first_apply_of_the_template_repeats_no_step() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    let mut init = Command::new(env!("CARGO_BIN_EXE_bricklayer"));
    let created = init.args(["init", "--template", "postgresql"]).arg(folder.join("cluster.yaml")).output();
    assert!(created.expect("bricklayer runs").status.success());
    let output = bricklayer(folder, 0, &["apply", "--yes"]);
    assert!(output.contains("create role app") && !output.contains("next try"), "{output}");
}
