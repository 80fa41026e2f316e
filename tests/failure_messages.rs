//! Checks that `apply`, `service enable` and `status` report the cause of a failure.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::binary::{QUICKSTART, run, stdout_on_one_line};

/// Writes the quickstart's spec to `folder`, with `from` replaced by `to`, and returns its path.
fn quickstart_with(folder: &Path, from: &str, to: &str) -> PathBuf {
    let quickstart = include_str!("specs/quickstart.yaml");
    assert!(quickstart.contains(from), "the quickstart does not contain `{from}`");
    let file = folder.join("a spec.yaml");
    std::fs::write(&file, quickstart.replace(from, to)).expect("the folder can be written");
    file
}

#[test]
fn a_blocked_run_prints_the_reason_and_a_command_that_works_when_pasted() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let spec = quickstart_with(folder.path(), "postgresql: {dataDir: /data/pgsql}", "systemd: nginx");
    let bricklayer = |args: &[&str]| stdout_on_one_line(&run(&spec, folder.path(), args), 3);
    let reason = "start of db-nginx failed on node01: not installed";
    let remedy = format!("`bricklayer service enable db --state-dir {} '{}'`", folder.path().display(), spec.display());
    for args in [&["apply", "--yes"][..], &["apply"], &["service", "enable", "db"]] {
        let output = bricklayer(args);
        assert!(output.contains(&format!("blocked: {reason}")) && output.contains(&remedy), "{args:?}: {output}");
    }
    let json = bricklayer(&["apply", "-o", "json"]);
    assert!(json.contains(r#""verdict": "blocked""#) && json.contains(reason) && json.contains(&remedy), "{json}");
}

#[test]
fn status_says_why_a_service_does_not_start() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let spec = quickstart_with(folder.path(), "postgresql: {dataDir: /data/pgsql}", "systemd: nginx");
    run(&spec, folder.path(), &["apply", "--yes"]);
    let output = stdout_on_one_line(&run(&spec, folder.path(), &["status"]), 2);
    assert!(output.contains("service db has failed: start of db-nginx failed on node01: not installed"), "{output}");
}

#[test]
fn a_missing_fence_device_secret_is_reported_as_the_cause() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let spec = folder.path().join("www.yaml");
    let (volumes, _) = WEB_CLUSTER.split_once("mounts:").expect("it has mounts");
    std::fs::write(&spec, format!("{volumes}corosync: {{}}\nfencing: {{none: a test}}\n"))
        .expect("the folder can be written");
    stdout_on_one_line(&run(&spec, folder.path(), &["apply", "--yes"]), 0);

    std::fs::write(&spec, WEB_CLUSTER).expect("the folder can be written");
    let cause = "the secret file missing.key cannot be read: No such file or directory";
    let output = stdout_on_one_line(&run(&spec, folder.path(), &["plan"]), 2);
    assert!(output.contains(cause) && !output.contains("too few bricks"), "{output}");
    let output = stdout_on_one_line(&run(&spec, folder.path(), &["status"]), 2);
    assert!(output.contains(&format!("service web is not configured: {cause}")), "{output}");
    assert!(output.contains(&format!("fence device ipmi does not run: {cause}")), "{output}");
}

#[test]
fn the_first_apply_suggests_commands_that_work_when_pasted() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let spec = quickstart_with(folder.path(), "cluster: quickstart", "cluster: first");
    let shell = |command: &str| {
        let bricklayer = format!("'{}'", env!("CARGO_BIN_EXE_bricklayer"));
        let command = command.replacen("bricklayer", &bricklayer, 1);
        let output = Command::new("sh").args(["-c", &command]).env_remove("STATE_DIRECTORY").output().expect("sh runs");
        String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
    };
    let apply = format!("bricklayer apply --yes '{}'", spec.display());
    let output = shell(&apply);
    let commands: Vec<&str> = output.lines().map(str::trim).filter(|line| line.starts_with("bricklayer ")).collect();
    let [cut, pass, status, relocate] = commands[..] else { panic!("{output}") };
    assert!(!output.contains("warning"), "{output}");
    assert!(shell(cut).contains("node01 has no power"));
    shell(pass);
    assert!(shell(status).contains("db: running on node02"));
    assert!(shell(relocate).contains("service db: started on node01"));
    assert!(!shell(&apply).contains("Try next"));
}

/// A spec with an arbiter volume and a fence device whose secret file is missing. Its unconfigured heal gate must not
/// be reported as "too few bricks".
const WEB_CLUSTER: &str = "\
apiVersion: bricklayer/v1
cluster: www
transport: simulated
nodes: {web1: {id: 1}, web2: {id: 2}, arb1: {id: 3}}
volumes:
  www: {replica: 3, arbiter: 1, bricks: ['web1:/bricks/www/brick', 'web2:/bricks/www/brick', 'arb1:/bricks/www/brick']}
mounts: {www: {volume: www, path: /srv/www, image: false}}
fenceDevices:
  ipmi:
    agent: fence_apc
    options: {ip: 192.168.8.1, username: root}
    secrets: {password: {file: missing.key}}
    plugs: {web1: vm01, web2: vm02, arb1: vm03}
services:
  web: {resources: [{ip: {address: 192.168.7.99/24}}, {mount: www}]}
";

#[test]
fn the_progress_of_the_quickstart_repeats_no_step_and_no_node_name() {
    let state = tempfile::tempdir().unwrap();
    for args in [&["apply", "--yes"][..], &["service", "relocate", "db", "--to", "node02"]] {
        let output = run(QUICKSTART.as_ref(), state.path(), args);
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let steps: Vec<&str> = text.lines().filter(|line| line.starts_with('✓')).collect();
        assert!(steps.len() > 1, "{text}");
        for (index, step) in steps.iter().enumerate() {
            assert!(!steps[..index].contains(step), "{text}");
            for node in ["node01", "node02"] {
                assert!(step.split_whitespace().filter(|word| *word == node).count() <= 1, "{step}");
            }
        }
    }
}

#[test]
fn the_plan_shows_settings_and_lines_that_are_new_in_a_file() {
    let state = tempfile::tempdir().unwrap();
    stdout_on_one_line(&run(QUICKSTART.as_ref(), state.path(), &["apply", "--yes"]), 0);
    let added = "dataDir: /data/pgsql, settings: {work_mem: 16MB}, access: [host all all 10.0.0.0/8 scram-sha-256]";
    let spec = quickstart_with(state.path(), "dataDir: /data/pgsql", added);
    let plan = stdout_on_one_line(&run(&spec, state.path(), &["plan"]), 2);
    for (file, change) in [("postgresql.conf", "work_mem: 16MB"), ("pg_hba.conf", "line: host all all 10.0.0.0/8")] {
        let line = format!("~ write /etc/bricklayer/postgresql/db/{file} on node01, node02 {change}");
        assert!(plan.contains(&line), "{plan}");
    }
}
