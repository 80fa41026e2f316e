//! Follows the manual to a bucket that the key of the nodes cannot erase.

use std::thread::sleep;
use std::time::Duration;

use crate::docs::page;
use crate::lab::functional::backups::{BackedUp, NODES, text_of};
use crate::lab::harness::{code_blocks, now};

/// The first block of code in that language in the section of the manual.
fn from_manual(language: &str) -> String {
    let manual = page("docs/backups.md");
    let (_, section) = manual.split_once("### A repository that the nodes cannot erase").unwrap();
    code_blocks(section).find(|(_, it, _)| *it == language).unwrap().2.to_owned()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_key_of_the_nodes_cannot_erase_a_bucket_with_versions() {
    let cluster = BackedUp::with_database("minio");
    let lab = &cluster.lab;
    let server = lab.ssh_dir().with_file_name("repository/minio");
    let admin = |command: &str| lab.shell(&format!(". {}/clients.env; {command}", server.display()));
    std::fs::write(lab.path("policy.json"), from_manual("json")).unwrap();
    admin("mc admin policy create owner nodes policy.json; mc admin policy attach owner nodes --user lab-key").exits(0);
    admin("mc version enable owner/backups; mc mb owner/recovered").exits(0);
    let files =
        format!("volume: data00, verify: never, password: {{file: ./password}}, repository: {}", cluster.repository);
    cluster.edit("backups:\n", &format!("backups:\n  files: {{{files}}}\n"));
    cluster.run("apply --yes").exits(0);
    cluster.insert(1);
    lab.sh(cluster.nodes().0, "echo kept >/gldata00/letter");
    cluster.run("backup run nightly").exits(0);
    cluster.run("backup run files").exits(0);
    sleep(Duration::from_secs(1));
    let before = text_of(now());
    lab.run_for_all("destroy").exits(0);

    admin("echo junk | mc pipe nodes/backups/$(mc find nodes/backups --name config | cut -d/ -f3-)").exits(0);
    admin("mc rm --recursive --force nodes/backups; test -z \"$(mc find nodes/backups)\"").exits(0);
    for refused in ["rm --recursive --versions --force", "version suspend", "ilm rule add --noncurrent-expire-days 1"] {
        admin(&format!("! mc {refused} nodes/backups 2>&1")).exits(0).prints("Access Denied");
    }

    admin(&from_manual("sh").replace("2030-01-31T14:00:00Z", &before)).exits(0);
    admin("sed -i s/backups/recovered/g policy.json; mc admin policy create owner nodes policy.json").exits(0);
    for _ in ["nightly", "files"] {
        cluster.edit("bucket: backups", "bucket: recovered");
    }
    lab.run(&["up", "--bare", NODES[0], NODES[1]]).exits(0);
    lab.add_host_names();
    cluster.run("apply --yes").exits(3).prints("--to latest");
    cluster.restore("latest").exits(0);
    cluster.run("backup restore files --to latest --allow destructive").exits(0);
    assert_eq!(cluster.numbers(), [1].into());
    assert_eq!(lab.sh(cluster.nodes().0, "cat /gldata00/letter"), "kept\n");
}
