//! Compares and repairs real bricks while programs write to the volume.

use std::time::Duration;

use super::power::TunedCluster;
use crate::lab::harness::{Lab, Release};
use crate::lab::timing::failover::{SERVICE, VIP};
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::with_image::deploy_with_image;

const FILES: &str = "mkdir -p s/lost && cd s && ln -s new link && for name in new rot owner lost/file; do \
                     echo good >$name; done && sync new rot owner lost/file";
/// Changes a brick behind the back of `GlusterFS`.
const DAMAGE: &str =
    "cd /glvol00/brick/s && echo evil >rot && chown 7 owner && rm -r lost && ln new older && sync -f .";
const HAS_RESULT: &str = "test -e /var/lib/bricklayer/verify/data00/result";

#[track_caller]
fn assert_repaired(lab: &Lab, source: &str, damaged: &str) {
    for node in [source, damaged] {
        let found = lab.sh(node, "cd /glvol00/brick/s && echo * $(cat new rot lost/file) $(stat -c %u owner)");
        assert_eq!(found.trim(), "link lost new owner rot good good good 0");
    }
    let files = format!("*/set1/{source}*/s/rot */set1/{damaged}*/s/rot */set1/*/s/older");
    let saved = format!(
        "cd /var/lib/bricklayer/saved && echo $(for it in '{}'; do cat $it | uniq; done)",
        files.replace(' ', "' '")
    );
    assert_eq!(lab.sh(source, &saved).trim(), "good evil good");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn replicas_in_lockstep_are_compared_and_repaired_beside_a_database() {
    let cluster = Cluster::deploy();
    let Cluster { lab, spec } = &cluster;
    let verify = |flags: &[&str]| lab.bricklayer(&[&["volume", "verify", "data00", spec], flags].concat());
    let (active, standby) = cluster.active_and_standby();
    lab.sh(active, &format!("cd /gldata00 && {FILES}"));
    let client = cluster.start_client();
    verify(&[]).exits(0).prints("no differences");

    lab.sh(standby, DAMAGE);
    lab.sh(active, "cd /glvol00/brick/s && ln new old");
    verify(&[]).exits(2).prints("5 differences").prints(&format!("only on {active}, as a hard link"));
    lab.bricklayer(&["status", spec]).exits(2).prints("the replicas of volume data00 differ");
    verify(&["--repair"]).exits(2).prints("5 differences");
    verify(&["--repair", "--from", active]).exits(0).prints("no differences");
    assert_repaired(lab, active, standby);

    lab.sh(active, "echo evil >/glvol00/brick/s/rot");
    verify(&["--repair", "--from", standby]).exits(0);
    assert_eq!(lab.sh(active, "cat /glvol00/brick/s/rot").trim(), "good");
    assert_eq!(cluster.assert_intact(client), 1, "the client had to connect again");

    // A job must not keep the service's mount alive.
    let (active, _) = cluster.active_and_standby();
    lab.sh(active, "/usr/local/lib/bricklayer/verify start data00 full 100000");
    lab.bricklayer(&["service", "relocate", SERVICE, spec]).exits(0);
    lab.sh(active, "systemctl is-active bricklayer-compare-data00 && ! grep -qs ' /gldata00 ' /proc/[0-9]*/mounts");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_corrupt_page_in_an_image_is_named_and_never_replaces_the_good_one() {
    let cluster = deploy_with_image(&[]);
    let Cluster { lab, spec } = &cluster;
    let verify = |flags: &[&str]| lab.bricklayer(&[&["volume", "verify", "data00", spec], flags].concat());
    let (good, damaged) = cluster.active_and_standby();
    lab.wait_until_within(Duration::from_secs(300), "node01", HAS_RESULT);
    lab.psql(VIP, "CREATE TABLE precious AS SELECT 'only' || 'here' AS word FROM generate_series(1, 900)");
    lab.psql(VIP, "VACUUM FREEZE precious");
    let file = lab.psql(VIP, "SELECT current_setting('data_directory') || '/' || pg_relation_filepath('precious')");
    let file = file.trim();
    lab.psql(VIP, "CHECKPOINT");
    let spoil = format!(
        "set -e; at=$(($(xfs_bmap {file} | sed -n '2s/.*: \\([0-9]*\\)\\.\\..*/\\1/p') * 512 + 8184)); \
         dd of=$(echo /glvol00/brick/.shard/*.$((at / 16777216 + 1))) bs=1 seek=$((at % 16777216)) conv=notrunc,fsync <<EOF\ngarbage\nEOF"
    );
    lab.bricklayer(&["service", "relocate", SERVICE, "--to", damaged, spec]).exits(0);
    lab.sh(damaged, &spoil);
    // The service keeps writing to the same shard.
    let write = format!("dd if={file} of={file} bs=8k skip=2 seek=2 count=1 conv=notrunc,fsync status=none");
    lab.sh(damaged, &format!("systemd-run -u writer sh -c 'while {write}; do sleep 0.5; done'"));

    verify(&[]).exits(2).prints(&format!("in {file}")).prints("--save");
    verify(&["--repair"]).exits(2).prints("nothing shows which version is right");
    verify(&["--save"]).exits(2).prints(&format!("{damaged}:/var/lib/bricklayer/saved/data00-"));
    let copy = |node| format!("/var/lib/bricklayer/saved/*/image/{node}*{file}");
    lab.sh(damaged, &format!("grep -q onlyhere {} && grep -q garbage {}", copy(good), copy(damaged)));
    verify(&["--repair", "--from", good]).exits(0).prints("no differences");
    lab.sh(damaged, "systemctl stop writer");
    lab.bricklayer(&["service", "restart", SERVICE, spec]).exits(0);
    assert_eq!(lab.psql(VIP, "SELECT DISTINCT word FROM precious").trim(), "onlyhere");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn three_replicas_are_compared_on_schedule_and_the_result_survives_a_power_cut() {
    compare_three_bricks("replica: 3");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_volume_with_an_arbiter_is_compared_and_repaired() {
    compare_three_bricks("replica: 3, arbiter: 1");
}

/// Follows `docs/failures.md`.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn with_an_arbiter_a_node_that_is_put_back_to_a_snapshot_is_repaired() {
    let cluster = TunedCluster::with_arbiter(Release::Bookworm);
    let lab = &cluster.lab;
    lab.sh("node01", "cd /gldata00 && echo old | tee changed deleted moved && sync changed deleted moved .");
    // Both commands cut the power. A node that boots before it is fenced would be lost again during `apply`.
    let restart_node02 = |command| {
        let last_fencing = "stonith_admin --last node02";
        lab.sh("node01", &format!("{last_fencing} >/run/fenced || :"));
        lab.run(&[command, "node02"]).exits(0);
        lab.wait_until("node01", &format!("{last_fencing} | grep 'fenced at' | grep -vxFf /run/fenced"));
        lab.boot_all();
        cluster.run("apply --yes").exits(0);
    };
    restart_node02("snapshot");
    lab.sh("node01", "cd /gldata00 && echo new | tee changed added && rm deleted && mv moved renamed");
    cluster.run(&format!("service disable {SERVICE}")).exits(0);
    restart_node02("restore");

    cluster.run("volume verify data00").exits(2).prints("/changed");
    assert!((0..3).any(|_| cluster.run("volume verify data00 --repair --from node01").code == 0));
    assert!(lab.compare_bricks(["node01", "node02"], &[], || !lab.gluster("volume heal data00").is_empty()));
    let found = lab.sh("node02", "cd /glvol00/brick && echo * $(cat added changed renamed)");
    assert_eq!(found, "added changed pgsql renamed new new old\n");
}

fn compare_three_bricks(shape: &str) {
    let nodes = ["node01", "node02", "node03"];
    let lab = Lab::up(&nodes);
    let bricks = nodes.map(|node| format!("{node}:/glvol00/brick")).join(", ");
    let write = |keys| lab.spec(&nodes, &format!("volumes: {{data00: {{{shape}, bricks: [{bricks}], {keys}}}}}\n"));
    let spec = write("");
    let verify = |flags: &[&str]| lab.bricklayer(&[&["volume", "verify", "data00", &spec], flags].concat());
    lab.apply(&spec).exits(0);
    lab.sh("node02", &format!("mount -t glusterfs localhost:data00 /mnt && cd /mnt && {FILES}"));
    lab.sh("node01", DAMAGE);
    lab.wait_until_within(Duration::from_secs(120), "node01", HAS_RESULT);
    lab.sync_configuration(&nodes);
    verify(&[]).exits(2).prints("4 differences");
    let result = verify(&["--last"]).stdout;

    lab.gluster("volume heal data00 disable");
    lab.run(&["cut", "node01"]).exits(0);
    lab.sh("node02", "touch /mnt/meanwhile && umount /mnt");
    lab.run(&["boot", "node01"]).exits(0);
    lab.wait_until("node01", "pgrep -x glusterfsd");
    verify(&[]).exits(1).prints("a heal is due");
    assert_eq!(verify(&["--last"]).stdout, result);
    lab.gluster("volume heal data00 enable");
    lab.apply(&spec).exits(0);

    // An arbiter has no contents, so it is evidence only for the other three differences.
    if shape.contains("arbiter") {
        verify(&["--repair"]).exits(2).prints("1 difference");
        verify(&["--repair", "--from", "node02"]).exits(0);
    } else {
        verify(&["--repair"]).exits(0);
    }
    assert_repaired(&lab, "node02", "node01");
    lab.bricklayer(&["status", "-v", &spec]).exits(0).prints("no differences");
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive,destructive", &write("state: absent")]).exits(0);
    assert_eq!(lab.sh("node01", "find /etc/systemd /var/lib/bricklayer /run/bricklayer -path '*verify?data00*'"), "");
}
