//! Tests quota, bitrot detection and the options of the pool on real nodes.

use crate::lab::harness::{Lab, Release};

const NODES: [&str; 2] = ["node01", "node02"];

/// The lines that `import` writes for a volume. With other ones, the imported spec would not match the cluster.
const AS_IMPORTED: &str = "    clients: ['*']\n    verify: never\ntls: false\n";

fn body(volume: &str) -> String {
    format!(
        "poolOptions: {{cluster.server-quorum-ratio: 60%, cluster.brick-multiplex: on, \
         cluster.max-bricks-per-process: 10}}
mounts:
  data: {{volume: data, path: /data, options: ['xlator-option=*client*.ping-timeout=15']}}
volumes:
  data:
    replica: 2
    lockstep: false
    bricks: [node01:/glvol00/brick, node02:/glvol00/brick]
{volume}"
    )
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn quota_bitrot_and_pool_options_are_applied_imported_and_turned_off() {
    let lab = Lab::up_bare(Release::Bookworm, &NODES);
    for node in NODES {
        lab.sh(node, "printf '192.168.9.11 node01m\\n192.168.9.12 node02m\\n' >>/etc/hosts");
    }
    let options = "    options: {features.bitrot: on, features.scrub-freq: daily, cluster.granular-entry-heal: off}\n";
    let spec = lab.spec(&NODES, &body(&format!("{options}    quota: {{/: 1GB, /web site: 10MB}}\n{AS_IMPORTED}")));
    lab.apply(&spec).exits(3).prints("the volume has no directory /web site");
    lab.sh("node01", "mkdir '/data/web site'");
    lab.apply(&spec).exits(0);
    assert_eq!(lab.plan(&spec).code, 0);
    assert!(lab.gluster("volume quota data list").contains("10.0MB"));
    assert!(lab.gluster("volume bitrot data scrub status").contains("Scrub frequency: daily"));
    assert!(lab.sh("node02", "cat /var/lib/glusterd/options").contains("cluster.server-quorum-ratio=60%"));
    lab.wait_until("node02", "! dd if=/dev/zero of=\"/data/web site/$(date +%N)\" bs=1M count=8 conv=fsync");

    // Otherwise `import` would return the stored spec.
    for node in NODES {
        lab.sh(node, "rm -r /etc/bricklayer/controls");
    }
    let imported = lab.path("imported.yaml");
    let [key, known_hosts] = ["id_ed25519", "known_hosts"].map(|file| lab.ssh_dir().join(file).display().to_string());
    let login = ["--identity-file", &key, "--known-hosts", &known_hosts];
    lab.bricklayer(&[&["import", "--live", "root@node01", "--out", &imported], &login[..]].concat());
    let text = std::fs::read_to_string(&imported).unwrap();
    let unquoted = text.replace(['"', '\''], "");
    for part in ["/: 1GB", "/web site: 10MB", "features.bitrot: on", "scrub-freq: daily", "poolOptions:", "ratio: 60%"]
    {
        assert!(unquoted.contains(part), "{part}\n{text}");
    }
    assert_eq!(lab.plan(&imported).code, 0, "{text}");

    let spec = lab.spec(&NODES, &body(AS_IMPORTED));
    lab.apply(&spec).exits(3).prints("all limits of the volume are deleted");
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec]).exits(0);
    assert_eq!(lab.plan(&spec).code, 0);
    let info = lab.gluster("volume info data");
    assert!(info.contains("features.quota: off") && info.contains("features.bitrot: off"), "{info}");

    let spec = lab.spec(&NODES, &body("    clients: ['*']\n    options: {client.ssl: on, server.ssl: on}\n"));
    lab.apply(&spec).exits(3).prints("/usr/lib/ssl/glusterfs.key");
}

/// The daemons of quota and bitrot are clients of the volume.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn quota_and_bitrot_work_on_an_encrypted_and_closed_volume() {
    let lab = Lab::up(&NODES);
    let spec = lab.spec(&NODES, &body("    options: {features.bitrot: on}\n    quota: {/: 10MB}\n"));
    lab.apply(&spec).exits(0);
    assert_eq!(lab.plan(&spec).code, 0);
    assert!(lab.gluster("volume quota data list").contains("10.0MB"));
    lab.gluster("volume bitrot data scrub status");
    lab.sh("node02", "echo fits | dd of=/data/small conv=fsync");
    lab.wait_until(
        "node02",
        "dd if=/dev/zero of=/data/$(date +%N) bs=1M count=8 conv=fsync 2>&1 | grep 'quota exceeded'",
    );
}
