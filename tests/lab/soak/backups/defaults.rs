//! Tests the scheduled test of a backup without room for a copy, and the refusal of a local repository.

use crate::lab::functional::backups::{BackedUp, NODES, SCHEDULED_WITHIN};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_local_repository_is_refused_and_a_backup_is_tested_also_without_room() {
    let cluster = BackedUp::with_database("ssh");
    let lab = &cluster.lab;
    for node in NODES {
        lab.sh(node, "mkdir -p /mnt/nas /mnt/small && mount -t tmpfs -o size=100m small /mnt/small");
    }
    let write_spec = |repository: &str| {
        let keys = format!("scratch: /mnt/small, password: {{file: ./password}}, repository: {repository}");
        let backups =
            format!("\nbackups: {{nightly: {{service: service01, {keys}}}, files: {{volume: data00, {keys}}}}}");
        lab.spec_from("lockstep.yaml", &[("\nservices:", &format!("{backups}\nservices:"))]);
    };
    write_spec("{directory: /mnt/nas}");
    cluster.run("apply --yes").exits(3).prints("/mnt/nas is on a disk of node01");
    write_spec(&cluster.repository);
    cluster.run("apply --yes").exits(0);
    let node = cluster.nodes().0;
    for name in ["nightly", "files"] {
        let is_tested = format!("test -e /var/lib/bricklayer/backups/{name}/partly-tested");
        lab.wait_until_within(2 * SCHEDULED_WITHIN, node, &is_tested);
        lab.sh(node, &format!("test ! -e /var/lib/bricklayer/backups/{name}/verified"));
    }
    cluster.run("status").exits(0).prints("nothing was restored");

    for (name, place) in [("nightly", "*/bundle/*"), ("files", "*/data/*")] {
        let folder = format!("/run/bricklayer-backup/{name}.repository/*/{name}");
        let spoil = "do chmod u+w $it; echo garbage | dd of=$it bs=1 seek=40 conv=notrunc; done";
        lab.sh(node, &format!("for it in $(find {folder} -type f -path '{place}'); {spoil}"));
        cluster.run(&format!("backup verify {name}")).exits(1);
    }
    cluster.run("status").exits(2).prints("backup nightly: the last verification has failed").prints("is damaged");
}
