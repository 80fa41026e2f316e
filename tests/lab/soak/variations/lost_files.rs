//! Tests the heal of new files that a power cut has lost on one replica. Self-heal alone never restores them.

use crate::lab::harness::Lab;

const NODES: [&str; 3] = ["node01", "node02", "node03"];
const VOLUMES: [&str; 3] = ["two", "three", "arbited"];

/// There is no cluster manager, so only `apply` can restore the files.
const BODY: &str = "\
volumes:
  two:
    replica: 2
    bricks: [node01:/glvol00/two, node02:/glvol00/two]
    options: {network.ping-timeout: 7}
  three:
    replica: 3
    bricks: [node01:/glvol00/three, node02:/glvol00/three, node03:/glvol00/three]
    options: {network.ping-timeout: 7}
  arbited:
    replica: 3
    arbiter: 1
    bricks: [node01:/glvol00/arbited, node02:/glvol00/arbited, node03:/glvol00/arbited]
    options: {network.ping-timeout: 7}
mounts:
  two: {volume: two, path: /mnt/two, nodes: [node01]}
  three: {volume: three, path: /mnt/three, nodes: [node01]}
  arbited: {volume: arbited, path: /mnt/arbited, nodes: [node01]}
";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn apply_restores_new_files_that_a_power_cut_lost_on_one_replica() {
    let lab = Lab::up(&NODES);
    // With `dirsync`, the brick would keep the names of the new files.
    lab.sh("node02", "umount /glvol00 && mount /dev/vdb /glvol00 && ! findmnt -O dirsync /glvol00");
    let spec = lab.spec(&NODES, BODY);
    lab.apply(&spec).exits(0);
    let in_each_volume = |command: &str| {
        lab.sh("node01", &format!("for name in {}; do (cd /mnt/$name && {command}) & done; wait", VOLUMES.join(" ")))
    };

    in_each_volume("mkdir -p new/folder && echo before | tee 'a file' new/folder/file");
    lab.run(&["cut", "node02"]).exits(0);
    in_each_volume("echo after | tee -a 'a file' new/folder/file");
    lab.run(&["boot", "node02"]).exits(0);

    lab.bricklayer(&["apply", "--yes", "--timeout", "2m", &spec]).exits(0);
    for volume in VOLUMES {
        lab.assert_healed(volume);
        let content = lab.sh("node02", &format!("cd /glvol00/{volume} && cat 'a file' new/folder/file"));
        assert_eq!(content, "before\nafter\n".repeat(2), "{volume}");
    }
}
