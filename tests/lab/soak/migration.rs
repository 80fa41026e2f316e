//! Removes and moves bricks while clients write. No acknowledged row or file may be lost.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::Duration;

use super::power::TunedCluster;
use crate::lab::functional::add_bricks::{FILL, SUMS};
use crate::lab::harness::{Client, FinishedCommand, Lab, Release, TUNED_SPEC, now, report};
use crate::lab::timing::failover::{STEADY_TIME, VIP};

fn apply(lab: &Lab, spec: &str, timeout: &str) -> FinishedCommand {
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive,destructive", "--timeout", timeout, spec])
}

/// On a busy machine, a heal can take longer than a command of a test may.
#[track_caller]
fn converge(lab: &Lab, spec: &str) {
    let mut runs = (0..4).map(|_| apply(lab, spec, "200s"));
    runs.find(|run| run.code != 2).expect("the change ends").exits(0);
}

fn database_spec(lab: &Lab, volume: &str, first_node: &str) -> String {
    std::fs::copy(lab.ssh_dir().join("fence_key"), lab.path("fence_key")).unwrap();
    let node = |n, state| {
        format!("  node0{n}: {{{state}id: {n}, addresses: {{management: 192.168.8.1{n}, storage: node0{n}m}}}}\n")
    };
    let nodes = [node(1, first_node), node(2, ""), node(3, "")].concat();
    lab.spec_from_body(&format!(
        "nodes:\n{nodes}corosync: {{token: 10s}}
volumes:
  data: {{profile: postgresql, {volume}}}
mounts:
  data: {{volume: data, path: /data, image: false}}
fenceDevices:
  hv:
    agent: fence_virsh
    options: {{ip: 192.168.8.1, username: root}}
    secrets: {{identity_file: {{file: ./fence_key}}}}
    plugs: {{node01: RHCSvm01-gluster, node02: RHCSvm02-gluster, node03: RHCSvm03-gluster}}
services:
  db:
    resources:
      - ip: {{address: {VIP}/24}}
      - mount: data
      - postgresql: {{dataDir: /data/pgsql, access: [host all all 192.168.7.0/24 trust]}}
"
    ))
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_bricks_of_a_database_move_and_shrink_without_losing_a_row() {
    const OTHER_DISK: &str = "{node: node02, path: /disk/brick, device: /dev/vdc}";
    let lab = Lab::up(&["node01", "node02", "node03"]);
    let pair = |bricks: &str| format!("replica: 2, lockstep: true, bricks: [{bricks}]");
    converge(&lab, &database_spec(&lab, &pair("node01:/glvol00/a, node02:/glvol00/a"), ""));
    let client = Client::start(&lab, VIP);
    let (moved, kept) = ("node03:/glvol00/a, node02:/glvol00/a", format!("node03:/glvol00/a, {OTHER_DISK}"));
    let arbiter = format!("replica: 3, arbiter: 1, bricks: [{kept}, node01:/glvol00/c]");
    let mut periods = Vec::new();
    for (name, volume, first_node) in [
        ("move to another node", format!("{}, absentBricks: [node01:/glvol00/a]", pair(moved)), ""),
        ("move to another disk", format!("{}, absentBricks: [node02:/glvol00/a]", pair(&kept)), ""),
        ("add a third replica", format!("replica: 3, bricks: [{kept}, node01:/glvol00/b]"), ""),
        ("turn it into an arbiter", format!("{arbiter}, absentBricks: [node01:/glvol00/b]"), ""),
        ("retire the arbiter", pair(&kept), "state: absent, "),
    ] {
        let began = now();
        converge(&lab, &database_spec(&lab, &volume, first_node));
        sleep(STEADY_TIME);
        periods.push((name, began, now()));
    }
    lab.run(&["cut", "node01", "node02", "node03"]).exits(0);
    lab.run(&["boot", "node02", "node03"]).exits(0);
    let spec = database_spec(&lab, &pair(&kept), "state: absent, ");
    lab.wait_until_within(Duration::from_secs(400), "node02", &format!("pg_isready -h {VIP}"));
    converge(&lab, &spec);
    lab.bricklayer(&["status", &spec]).exits(0);
    let is_second_active = lab.owner("node02", "db").as_deref() == Some("node02");
    let (active, standby) = if is_second_active { ("node02", "node03") } else { ("node03", "node02") };
    lab.set_hypervisor_mode("only-off");
    lab.run(&["cut", active]).exits(0);
    lab.wait_for_service_on(standby, "db");
    sleep(STEADY_TIME);
    let log = client.stop();
    log.assert_no_rows_lost(&lab, VIP);
    for (name, began, ended) in periods {
        report(&format!("PAUSE {name}: {:.1?}", log.longest_outage_between(began, ended).duration));
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_database_in_lockstep_loses_no_row_when_a_set_is_removed() {
    let second_set = "node02:/glvol00/brick, node01:/glvol00/b, node02:/glvol00/b]";
    let cluster =
        TunedCluster::deploy(Release::Bookworm, &["node01", "node02"], &[("node02:/glvol00/brick]", second_set)]);
    let (lab, began) = (&cluster.lab, now());
    let client = Client::start(lab, VIP);
    let absent = "absentBricks: [node01:/glvol00/b, node02:/glvol00/b]\n    profile:";
    converge(lab, &lab.spec_from(TUNED_SPEC, &[("profile:", absent)]));
    assert!(lab.gluster("volume info data00").contains("Number of Bricks: 1 x 2 = 2"));
    let ended = now();
    cluster.cold_start_and_failover();
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    report(&format!("PAUSE remove a set: {:.1?}", log.longest_outage_between(began, ended).duration));
}

/// Creates a numbered file every 100 ms, and records each number for which `fsync` has returned.
const WRITER: &str = "n=0; while [ ! -e /run/stop ]; do n=$((n + 1)); sleep 0.1
echo $n | dd of=/data/new/$n conv=fsync status=none && echo $n >>/run/acknowledged; done; touch /run/stopped";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_file_server_grows_and_shrinks_through_a_power_cut_without_losing_a_file() {
    const OLD: &str = "node02:/glvol00/old, node03:/glvol00/old";
    const NEW: &str = "node01:/glvol00/new, node02:/glvol00/new";
    const NODES: [&str; 3] = ["node01", "node02", "node03"];
    let lab = Lab::up(&NODES);
    let spec = |bricks: &str, absent: &str| {
        let volume = format!("replica: 2, lockstep: false, bricks: [{bricks}], absentBricks: [{absent}]");
        let volume = volume + ", options: {network.ping-timeout: 7}";
        lab.spec(&NODES, &format!("volumes:\n  data: {{{volume}}}\nmounts:\n  data: {{volume: data, path: /data}}\n"))
    };
    let sums = |node| lab.sh(node, &format!("cd /data/old && {SUMS} && readlink symbolic && stat -c %h hard"));
    let stored = |node, brick| lab.sh(node, &format!("find /glvol00/{brick}/old -type f -size +0")).lines().count();
    lab.apply(&spec(OLD, "")).exits(0);
    lab.sh(
        "node01",
        &format!("mkdir /data/old /data/new && cd /data/old && {FILL}; ln d1/f1 hard && ln -s d1 symbolic"),
    );
    let before = sums("node01");
    lab.sh(
        "node01",
        &format!("sync /data/old/* /data/old/*/* && echo '{WRITER}' >/run/writer && systemd-run sh /run/writer"),
    );

    let both = format!("{OLD}, {NEW}");
    lab.apply(&spec(&both, "")).exits(0);
    lab.bricklayer(&["volume", "rebalance", "data", &spec(&both, "")]).exits(0).prints("the rebalance is complete");
    assert!((20..100).contains(&stored("node01", "new")), "the files are not spread");

    let begin = || {
        let run = lab.start(&["apply", "--yes", "--allow", "destructive", &spec(NEW, OLD)]);
        lab.wait_until("node03", "grep -q decommissioned-bricks /var/lib/glusterd/vols/data/data.tcp-fuse.vol");
        run.signal("INT");
        run.end();
    };
    begin();
    lab.apply(&spec(&both, "")).exits(0).prints("cancel the removal of bricks");
    begin();
    lab.run(&["cut", "node03"]).exits(0);
    lab.run(&["boot", "node03"]).exits(0);
    lab.wait_until_booted("node03");
    converge(&lab, &spec(NEW, OLD));
    assert!(lab.gluster("volume info data").contains("Number of Bricks: 1 x 2 = 2"));

    sleep(STEADY_TIME);
    lab.sh("node01", "touch /run/stop");
    lab.wait_until("node01", "test -e /run/stopped");
    let acknowledged = lab.sh_unlogged("node01", "cat /run/acknowledged");
    lab.run(&["cut", "node01", "node02", "node03"]).exits(0);
    lab.run(&["boot", "node01", "node02", "node03"]).exits(0);
    for node in NODES {
        lab.wait_until_booted(node);
    }
    converge(&lab, &spec(NEW, ""));
    assert_eq!(sums("node02"), before);
    let present = lab.sh_unlogged("node02", "cat /data/new/*");
    let present: BTreeSet<&str> = present.lines().collect();
    let lost: Vec<&str> = acknowledged.lines().filter(|number| !present.contains(number)).collect();
    report(&format!("{} files acknowledged, {} on the volume", acknowledged.lines().count(), present.len()));
    assert!(lost.is_empty() && present.len() > 20, "lost: {lost:?}");
}
