//! Tests that a resync in lockstep reads little, ends under load, and continues after an interruption.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::{Lab, Release};
use crate::lab::timing::failover::NODES;
use crate::lab::timing::lockstep::bad_sectors::await_status;
use crate::lab::timing::lockstep::checkpoints::VOLATILE;
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;

/// Four programs create files as fast as they can, and delete every second one.
const CHURN: &str = r"echo 'for k in 1 2 3 4; do (mkdir -p /gldata00/churn/$k; cd /gldata00/churn/$k; n=0
  while n=$((n + 1)); do echo $n >$n; echo $n >$n.tmp; rm $n.tmp; done) & done; wait' >/run/churn
  systemd-run --collect --unit churn sh /run/churn";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_checkpoint_outlasts_the_daemon_and_the_other_node_but_no_step_of_the_clock() {
    let cluster = Cluster::deploy();
    let lab = &cluster.lab;
    // After this comparison, no scheduled one is due that would report the bait.
    cluster.wait_until_resynced();
    lab.bricklayer(&["volume", "verify", "data00", &cluster.spec]).exits(0);
    cluster.lay_bait();
    let (active, standby) = cluster.active_and_standby();
    Fault::PowerCut.cause(lab, active);
    Fault::UnitDies("bricklayer-lockstep-data00").cause(lab, standby);
    cluster.wait_for_record(standby, standby);
    assert!(!cluster.has_read_bait());

    // A clean reboot needs no checkpoint.
    for (fault, is_read) in [(Fault::Reboot, false), (Fault::PowerCut, true)] {
        let (active, standby) = cluster.active_and_standby();
        Fault::LinkDown("storage").cause(lab, standby);
        lab.sh(active, "touch /gldata00/written");
        Fault::ClockIsSet.cause(lab, active);
        fault.cause(lab, standby);
        Fault::LinkDown("storage").repair(lab, standby);
        assert_eq!(cluster.has_read_bait(), is_read, "{fault:?}");
    }
    cluster.wait_until_resynced();
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_full_comparison_continues_after_a_power_cut_of_the_stale_node() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    // The comparison skips holes, but asks the other brick about each 16 MiB. So only huge files keep it busy.
    lab.sh(active, "mkdir /gldata00/sparse && cd /gldata00/sparse && seq 150 | xargs truncate -s 32G && sleep 3");
    Fault::PowerCut.cause(lab, standby);
    Fault::ClockIsSet.cause(lab, active);
    let compared = format!("read -r _ _ id <{VOLATILE}/checkpoint && grep -h \"^$id \" {VOLATILE}/compared.*-?");
    cluster.wait_until(active, &format!("{compared} | grep -E ' ([3-9].|[0-9]{{3,}}) '"));
    Fault::PowerCut.cause(lab, standby);
    let position = || {
        let text = lab.sh(active, &compared);
        let [id, files, _] = text.split_whitespace().collect::<Vec<_>>()[..] else { panic!("it has ended: {text}") };
        (id.to_owned(), files.parse::<u32>().expect("a number"))
    };
    sleep(Duration::from_secs(3));
    let (id, files) = position();
    lab.bricklayer(&["status", &cluster.spec]).exits(2);
    cluster.wait_until(active, &format!("{compared} | grep -v ' {files} '"));
    let later = position();
    assert!(later.0 == id && later.1 > files, "{later:?}");
    lab.bricklayer(&["status", &cluster.spec]).exits(2).prints(&format!("is comparing on {active}: "));
    lab.sh(active, "rm -r /gldata00/sparse");
    cluster.wait_until_resynced();
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_snapshot_of_a_clean_stop_is_detected_each_time_that_it_is_restored() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    lab.sh(standby, "systemctl stop pacemaker corosync glusterd && grep @ /glvol00/brick/.glusterfs/unlink/*");
    cluster.take_snapshot(standby);
    for file in ["first", "second"] {
        lab.sh(active, &format!("cd /gldata00 && echo kept >{file} && sync {file}"));
        lab.set_hypervisor_mode("only-off");
        lab.run(&["restore", standby]).exits(0);
        cluster.wait_for_record(active, active);
        lab.set_hypervisor_mode("works");
        cluster.take_snapshot(standby);
        assert_eq!(NODES.map(|node| lab.sh(node, &format!("cat /glvol00/brick/{file}"))), ["kept\n"; 2]);
    }
    cluster.lab.keep_for_next_test();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn under_constant_creating_and_deleting_a_resync_ends() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    lab.sh(active, CHURN);
    Fault::LinkDown("storage").cause(lab, standby);
    cluster.wait_for_record(active, active);
    sleep(Duration::from_secs(20));
    Fault::PowerCut.cause(lab, standby);
    Fault::LinkDown("storage").repair(lab, standby);
    cluster.wait_until_current();
    lab.sh(active, "systemctl stop churn && ! journalctl -q -u churn | grep -i cannot");
    cluster.wait_until_resynced();
}

/// Without the wake-up, the daemon would answer only every 6 s.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_change_of_the_cib_wakes_an_idle_daemon() {
    for release in [Release::Bookworm, Release::Trixie] {
        let cluster = Cluster::deploy_on(Lab::up_with(release, &NODES));
        cluster.await_checkpoints();
        let close_gate = "for _ in 1 2 3 4 5; do
            sleep 2; attrd_updater -n healgate-data00 -U 0; sleep 3
            attrd_updater -n healgate-data00 -Q | grep 'value=.1' || exit
          done";
        cluster.lab.sh(cluster.active_and_standby().1, close_gate);
    }
}

/// Builds the program that takes the lock of a file on a brick, and keeps it.
fn lock_keeper() -> PathBuf {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--locked", "--quiet", "--package", "bricklayer-brick", "--example", "keep-lock"]);
    assert!(cargo.status().expect("Cargo runs").success());
    Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("debug/examples/keep-lock")
}

/// Changes a file while `stale` is away, and locks it on `current`. It is too large for a copy before the pause.
fn lock_changed_file(cluster: &Cluster, [current, stale]: [&str; 2], like: &str) {
    let lab = &cluster.lab;
    Fault::LinkDown("storage").cause(lab, stale);
    cluster.wait_for_record(current, current);
    lab.sh(current, "rm -f /run/locked && dd if=/dev/urandom of=/gldata00/locked bs=2M count=1 conv=notrunc,fsync");
    lab.copy(current, &lock_keeper(), "/root");
    lab.sh(current, &format!("systemd-run -u holder /root/keep-lock data00 {current}m locked {like}"));
    lab.wait_until(current, "test -e /run/locked");
    Fault::LinkDown("storage").repair(lab, stale);
}

const DAEMON_LOG: &str = "journalctl -u bricklayer-lockstep-data00";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_pause_releases_a_leaked_lock() {
    for release in [Release::Bookworm, Release::Trixie] {
        let cluster = Cluster::deploy_on(Lab::up_with(release, &NODES));
        let (client, (active, standby)) = (cluster.start_client(), cluster.active_and_standby());
        lock_changed_file(&cluster, [active, standby], "client");
        cluster.wait_until_resynced();
        cluster.lab.sh(active, &format!("{DAEMON_LOG} | grep 'released a lock' && systemctl stop holder"));
        cluster.assert_undisturbed(client);
    }
}

/// The lock is like that of a repair, which the pause must not release.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_healer_that_gets_no_lock_begins_again_and_status_says_why() {
    let cluster = Cluster::deploy();
    let (client, (active, standby)) = (cluster.start_client(), cluster.active_and_standby());
    lock_changed_file(&cluster, [active, standby], "repair");
    cluster.wait_until(active, &format!("{DAEMON_LOG} | sed '1,/did not release/d' | grep ' heal: '"));
    sleep(Duration::from_secs(10));
    await_status(&cluster, 2, "did not release the file");
    cluster.lab.sh(active, "systemctl stop holder");
    cluster.assert_undisturbed(client);
}
