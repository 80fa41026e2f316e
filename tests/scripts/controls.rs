//! The scripts that store the spec, and that change `authorized_keys`.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use base64::prelude::{BASE64_STANDARD, Engine};

use super::catalog::script;
use super::sandbox::Sandbox;

const FOLDER: &str = "etc/bricklayer/controls";

fn store(sandbox: &Sandbox, name: &str, files: &[(&str, &str)]) {
    let file =
        |(path, text): &(&str, &str)| format!("{} {}", BASE64_STANDARD.encode(path), BASE64_STANDARD.encode(text));
    let files = files.iter().map(file).collect::<Vec<_>>().join("\t");
    let line = format!("1\t{name}\t\tc1\t0.2.1\tf00\t2027-01-02T10:00:00Z\tann@laptop\t0{}\t{files}\n", &name[..1]);
    assert_eq!(sandbox.status(script("store-spec"), &[name], &line), 0);
}

#[test]
fn a_new_version_updates_the_copy_of_a_node_and_loses_no_edit() {
    let sandbox = Sandbox::new();
    let copy = |path: &str| format!("{FOLDER}/spec/{path}");
    let odd = "-a b/$(id)'.pw";
    store(&sandbox, "1-aaaaaa", &[("bricklayer.yaml", "one\n"), (odd, "x\r\n"), ("gone.pw", "y")]);
    let mode = |path: &str| fs::metadata(sandbox.path(path)).unwrap().permissions().mode() & 0o777;
    assert_eq!((sandbox.read(&copy(odd)), mode(&copy(odd)), mode(FOLDER)), ("x\r\n".to_owned(), 0o600, 0o700));
    assert_ne!(mode("etc/bricklayer") & 0o005, 0, "other users read their settings there");

    sandbox.write(&copy("bricklayer.yaml"), "mine\n");
    store(&sandbox, "2-aaaaaa", &[("bricklayer.yaml", "one\n"), (odd, "z")]);
    assert_eq!([copy("bricklayer.yaml"), copy(odd)].map(|it| sandbox.read(&it)), ["mine\n", "z"]);
    assert!(!fs::exists(sandbox.path(&copy("gone.pw"))).unwrap());

    store(&sandbox, "3-aaaaaa", &[("bricklayer.yaml", "three\n")]);
    let texts =
        [copy("bricklayer.yaml"), copy("bricklayer.yaml.unapplied"), format!("{FOLDER}/current/bricklayer.yaml")];
    assert_eq!(texts.map(|it| sandbox.read(&it)), ["three\n", "mine\n", "three\n"]);
    assert_eq!(sandbox.run(script("check-spec"), &[], "02").stdout, b"2-aaaaaa\n");
    assert_eq!(sandbox.run(script("check-spec"), &[], "2").stdout, b"", "a checksum is no number");

    assert!(fs::exists(sandbox.path(&format!("{FOLDER}/unpacked/2-aaaaaa"))).unwrap());
    let without_secrets = "1\t2-aaaaaa\t\tc1\t0.2.1\tf00\t2027-01-02T10:00:00Z\tann@laptop\t-\teA== -\n";
    assert_eq!(sandbox.status(script("store-spec"), &[], without_secrets), 0);
    assert_eq!(fs::read_dir(sandbox.path(&format!("{FOLDER}/unpacked"))).unwrap().count(), 1);
    let rows = sandbox.stdout(script("query-controls"), &[]);
    let with_secrets: Vec<&str> = rows.lines().filter_map(|row| row.strip_prefix("secrets\t")).collect();
    assert_eq!(with_secrets, ["1-aaaaaa", "3-aaaaaa"]);
}

#[test]
fn the_keys_of_the_nodes_replace_no_other_line_and_follow_a_link() {
    let sandbox = Sandbox::with_folders(&[FOLDER, "home/.ssh"]);
    sandbox.fake_program("getent", &format!("echo root:x:0:0::{}:/bin/sh", sandbox.path("home")));
    sandbox.fake_program("chown", "");
    sandbox.write(&format!("{FOLDER}/site"), "node01 root 22\n");
    let shared = sandbox.write("shared", "# mine\nssh-rsa OLD bricklayer-node:node03\nssh-rsa AAAA ann@laptop");
    std::os::unix::fs::symlink(shared, sandbox.path("home/.ssh/authorized_keys")).unwrap();
    let rows = "knows\tnode02 ssh-ed25519 HOST\ntrusts\trestrict ssh-ed25519 NEW bricklayer-node:node02\n";
    for _ in 0..2 {
        assert_eq!(sandbox.status(script("trust-nodes"), &[], rows), 0);
    }
    assert_eq!(
        sandbox.read("shared"),
        "# mine\nssh-rsa AAAA ann@laptop\nrestrict ssh-ed25519 NEW bricklayer-node:node02\n"
    );
    assert_eq!(sandbox.read(&format!("{FOLDER}/known_hosts")), "node02 ssh-ed25519 HOST\n");
}
