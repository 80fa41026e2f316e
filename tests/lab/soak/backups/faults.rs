//! Tests backups and restores of a database while nodes, repositories and their files fail.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::functional::backups::{BackedUp, NODES, SCHEDULED_WITHIN, text_of};
use crate::lab::harness::{Client, Release, now};
use crate::lab::timing::failover::{SERVICE, STEADY_TIME, VIP};

const PHASE: &str = "/gldata00/.bricklayer-restore/phase";

fn start_time(cluster: &BackedUp) -> String {
    cluster.lab.psql(VIP, "SELECT pg_postmaster_start_time()")
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn power_cuts_during_a_backup_and_in_each_part_of_a_restore_lose_nothing() {
    let cluster = BackedUp::with_database("ssh");
    let lab = &cluster.lab;
    cluster.run("apply --yes").exits(0);
    // The first scheduled backup is interrupted, and nobody asks for it again.
    lab.wait_until_within(SCHEDULED_WITHIN, cluster.nodes().0, "grep 'backup file' /run/bricklayer-backup/nightly/log");
    cluster.fail_over();
    let client = Client::start(lab, VIP);
    cluster.settle();
    cluster.wait_for_backups(1);
    sleep(STEADY_TIME);
    let (log, before) = (client.stop(), now());
    lab.psql(VIP, "DROP TABLE rows");

    let args = format!("backup restore nightly --to {} --allow destructive", text_of(before));
    for moment in ["test -e /gldata00/.bricklayer-restore/new/data/base/5", &format!("grep ^swapped {PHASE}")] {
        cluster.settle();
        let (active, standby) = cluster.nodes();
        let restore = lab.start(&cluster.words(&args));
        lab.sh(active, &format!("timeout 300 sh -c 'until {moment}; do sleep 0.05; done' 2>/dev/null"));
        restore.signal("KILL");
        lab.run(&["cut", active]).exits(0);
        lab.wait_until_within(SCHEDULED_WITHIN, standby, &format!("cat {PHASE}"));
    }
    cluster.run(&args).exits(0);
    cluster.settle();
    log.assert_no_rows_lost(lab, VIP);
    cluster.fail_over();
    log.assert_no_rows_lost(lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_wrong_password_a_time_outside_the_archive_and_damage_leave_the_service_alone() {
    let cluster = BackedUp::deploy(Release::Bookworm);
    let lab = &cluster.lab;
    let (client, started) = (Client::start(lab, VIP), start_time(&cluster));
    let password = std::fs::read_to_string(lab.path("password")).unwrap();
    cluster.set_password("wrong");
    cluster.run("apply --yes").exits(1).prints("the password does not open");
    cluster.restore("latest").exits(3).prints("is not set up");
    cluster.set_password(&password);
    cluster.run("apply --yes").exits(0);
    cluster.restore("2001-01-01T00:00:00Z").exits(1).prints("only times after");
    cluster.restore("2101-01-01T00:00:00Z").exits(1).prints("in the future");

    cluster.run("backup verify nightly").exits(0);
    let on_last = |files: &str, command: &str| {
        let repository = lab.ssh_dir().with_file_name("repository").display().to_string();
        let script = format!("file=$(find {repository} -type f -path '{files}' | sort | tail -n 1) && {command}");
        lab.run(&["admin", "sh", "-c", &script]).exits(0);
    };
    let damage = |files| on_last(files, "dd if=/dev/zero of=$file bs=64 seek=2 count=4 conv=notrunc");
    on_last("*/archive/*.zst", &format!("mv $file {0} && echo $file >{0}.path", lab.path("wal")));
    cluster.run("backup verify nightly").exits(1).prints("the archive has a gap");
    lab.run(&["admin", "sh", "-c", &format!("mv {0} $(cat {0}.path)", lab.path("wal"))]).exits(0);
    damage("*/archive/*.zst");
    cluster.restore("latest").exits(1).prints("the archive cannot be replayed").prints("was not changed");
    damage("*/bundle/*");
    cluster.restore("latest").exits(1).prints("cannot be restored");
    cluster.run("backup verify nightly").exits(1).prints("cannot be restored");
    cluster.run("status").exits(2).prints("the last verification has failed");
    assert_eq!(lab.sh(cluster.nodes().0, "ls -A /gldata00 | grep -v trashcan").trim(), "pgsql");
    assert_eq!(start_time(&cluster), started);
    client.stop().assert_no_rows_lost(lab, VIP);

    cluster.run("backup run nightly").exits(0);
    cluster.run("backup verify nightly").exits(0);
    cluster.run("status").exits(0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_database_that_cannot_start_after_a_crash_is_restored_with_its_last_commits() {
    let cluster = BackedUp::with_database("ssh");
    cluster.edit("nightly: {", "nightly: {scratch: /var/tmp, ");
    cluster.run("apply --yes").exits(0);
    cluster.wait_for_backups(1);
    cluster.run("backup verify nightly").exits(0);
    cluster.insert(1);
    let crash = "cd /gldata00/pgsql && echo damage >>postgresql.auto.conf && kill -QUIT $(head -n 1 postmaster.pid)";
    cluster.lab.sh(cluster.nodes().0, crash);
    let has_failed = format!("attrd_updater -Q -n 'fail-count-{SERVICE}-postgresql#start_0' | grep INFINITY");
    for node in NODES {
        cluster.lab.wait_until_within(SCHEDULED_WITHIN, node, &has_failed);
    }
    cluster.restore("latest").exits(0);
    assert_eq!(cluster.numbers(), [1].into());
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_unreachable_repository_neither_fills_the_volume_nor_delays_a_move() {
    let cluster = BackedUp::deploy(Release::Bookworm);
    let (lab, (active, standby)) = (&cluster.lab, cluster.nodes());
    lab.psql(VIP, "ALTER SYSTEM SET max_wal_size = '64MB'");
    lab.psql(VIP, "SELECT pg_reload_conf()");
    for node in [active, standby] {
        lab.sh(node, "fallocate -l $(($(df -m --output=avail /glvol00 | tail -n 1) - 400))M /glvol00/filler");
    }
    let client = Client::start(lab, VIP);
    lab.run(&["repository", "ssh", "off"]).exits(0);
    // Twice as much WAL as the volume has room for.
    for _ in 0..50 {
        lab.psql(VIP, "SELECT txid_current(), pg_switch_wal()");
        sleep(Duration::from_secs(1));
    }
    cluster.run("status -v").exits(2).prints("the archive has a gap");
    cluster.run(&format!("service relocate service01 --to {standby} --timeout 40s")).exits(0);

    lab.run(&["repository", "ssh"]).exits(0);
    cluster.wait_for_backups(2);
    let log = client.stop();
    for node in [active, standby] {
        lab.sh(node, "rm /glvol00/filler");
    }
    cluster.restore("latest").exits(0);
    log.assert_no_rows_lost(lab, VIP);
}
