//! Tests the heal of files that one replica lacks, and that self-heal alone never restores.

use crate::lab::harness::{Lab, Release};

const NODES: [&str; 3] = ["node01", "node02", "node03"];
const VOLUMES: [&str; 3] = ["two", "three", "arbited"];

/// There is no cluster manager, so only `apply` can restore the files.
const BODY: &str = "\
volumes:
  two:
    replica: 2
    lockstep: false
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

const WITHOUT_DIRSYNC: &str = "\
systemctl stop glusterd && kill $(cat /run/gluster/vols/*/*glvol00*.pid) && sync
until umount /glvol00; do sleep 0.2; done
mount /dev/vdb /glvol00 && ! findmnt -O dirsync /glvol00 && systemctl start glusterd";

fn in_each_volume(lab: &Lab, command: &str) {
    lab.sh("node01", &format!("for name in {}; do (cd /mnt/$name && {command}) & done; wait", VOLUMES.join(" ")));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn apply_restores_new_files_that_a_power_cut_lost_on_one_replica() {
    let lab = Lab::up(&NODES);
    let spec = lab.spec(&NODES, BODY);
    lab.apply(&spec).exits(0);
    // With `dirsync`, the brick would keep the names of the new files. The next boot restores the option.
    lab.sh("node02", WITHOUT_DIRSYNC);
    lab.apply(&spec).exits(0);

    in_each_volume(&lab, "mkdir -p new/folder && echo before | tee 'a file' new/folder/file");
    lab.run(&["cut", "node02"]).exits(0);
    in_each_volume(&lab, "echo after | tee -a 'a file' new/folder/file");
    lab.run(&["boot", "node02"]).exits(0);

    lab.bricklayer(&["apply", "--yes", "--timeout", "2m", &spec]).exits(0);
    for volume in VOLUMES {
        lab.assert_healed(volume);
        let content = lab.sh("node02", &format!("cd /glvol00/{volume} && cat 'a file' new/folder/file"));
        assert_eq!(content, "before\nafter\n".repeat(2), "{volume}");
    }
}

/// The stale replica has the link `old`, which therefore needs its mark.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn apply_heals_symbolic_links_that_got_an_owner_during_an_outage() {
    for release in [Release::Bookworm, Release::Trixie] {
        let lab = Lab::up_with(release, &NODES);
        let spec = lab.spec(&NODES, BODY);
        lab.apply(&spec).exits(0);
        in_each_volume(&lab, "ln -s target old");
        lab.sh("node01", "kill -KILL $(cat /run/gluster/vols/*/*.pid)");
        in_each_volume(
            &lab,
            "mkdir new && ln -s target 'new/a\nlink' && ln -s target link && chown -h 7 old link new/*",
        );

        lab.bricklayer(&["apply", "--yes", "--timeout", "3m", &spec]).exits(0);
        for volume in VOLUMES {
            lab.assert_healed(volume);
            let links = lab.sh("node01", &format!("cd /glvol00/{volume} && find old link new/* -printf '%U %l,'"));
            assert_eq!(links, "7 target,".repeat(3), "{volume}");
        }
    }
}
