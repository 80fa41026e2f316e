//! Tests a backup that is added to a running database, ended and added again, with a directory as its repository.

use crate::lab::functional::backups::{BackedUp, NODES, SCHEDULED_WITHIN, text_of};
use crate::lab::harness::now;
use crate::lab::timing::failover::{SERVICE, VIP};

const STATE: &str = "/var/lib/bricklayer/backups/nightly";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_running_database_gets_a_backup_that_survives_a_cancelled_restore_and_a_break() {
    let cluster = BackedUp::with_database("ssh");
    let lab = &cluster.lab;
    // A second volume stands in for a share that both nodes mount.
    let write_spec = |backups: &str| {
        let share = "volumes:\n  share: {replica: 2, lockstep: false, bricks: [node01:/glvol00/share, node02:/glvol00/share]}\n";
        let mount = "mounts:\n  share: {volume: share, path: /share}\n";
        let backups = format!("\nbackups: {{{backups}}}\nservices:");
        lab.spec_from("lockstep.yaml", &[("volumes:\n", share), ("mounts:\n", mount), ("\nservices:", &backups)]);
    };
    let nightly = format!(
        "nightly: {{service: {SERVICE}, verify: hourly, password: {{file: ./password}}, repository: {{directory: /share}}}}"
    );
    let insert = |n: u32| lab.psql(VIP, &format!("CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES ({n})"));
    let numbers = || lab.query_numbers(VIP, "SELECT n FROM t").into_iter().collect::<Vec<_>>();
    write_spec("");
    cluster.run("apply --yes").exits(0);
    insert(1);

    write_spec(&nightly);
    cluster.run("apply --yes").exits(3).prints("--allow disruptive");
    cluster.run("apply --yes --allow disruptive").exits(0);
    cluster.wait_for_backups(1);
    let node = cluster.nodes().0;
    lab.wait_until_within(SCHEDULED_WITHIN, node, &format!("test -e {STATE}/verified"));

    insert(2);
    let restore_until = |condition: &str| {
        let restore = lab.start(&cluster.words("backup restore nightly --to latest --allow destructive"));
        let wait = format!("until {condition}; do sleep 0.1; done");
        lab.run_within(&SCHEDULED_WITHIN.as_secs().to_string(), &["in", node, "sh", "-c", &wait]).exits(0);
        restore.signal("INT");
        restore.end()
    };
    restore_until("test -e /gldata00/.bricklayer-restore/new/data");
    let relative = ["backup", "restore", "nightly", "--to", "1s ago", "--allow", "destructive", &cluster.spec];
    lab.bricklayer(&relative).exits(3).prints("has begun");
    cluster.run("backup restore nightly --cancel --allow destructive").exits(0);
    lab.sh(node, "test ! -e /gldata00/.bricklayer-restore");
    restore_until("test -e /gldata00/.bricklayer-restore/old/data").exits(2);
    cluster.run("backup restore nightly --cancel --allow destructive").exits(0).prints("put the old data back");
    lab.sh(node, "pg_isready");
    cluster.wait_for_backups(2);

    write_spec("nightly: {state: absent}");
    cluster.run("apply --yes").exits(0);
    insert(3);
    lab.psql(VIP, "SELECT pg_switch_wal()");
    lab.wait_until(node, "test -e /gldata00/pgsql/bricklayer-archive-gap");
    write_spec(&nightly);
    cluster.run("apply --yes").exits(0);
    cluster.wait_for_backups(3);
    insert(4);
    // Only the removal of the old data is left, so there is nothing to continue.
    restore_until("test -e /gldata00/.bricklayer-restore.old").exits(0);
    assert_eq!(numbers(), [1, 2, 3, 4]);

    // The old database cannot archive a row that it gets during a restore. A second restore still brings it back.
    cluster.wait_for_backups(4);
    lab.psql(VIP, "SELECT pg_sleep(1)");
    let target = text_of(now());
    let script = "/usr/local/lib/bricklayer/backup nightly";
    lab.sh(node, &format!("{script} job 1 stage {target} && grep ^staged /gldata00/.bricklayer-restore/phase"));
    lab.psql(VIP, "ALTER SYSTEM SET archive_command = 'false'");
    lab.psql(VIP, "SELECT pg_reload_conf()");
    insert(5);
    let later = text_of(now());
    insert(6);
    cluster.restore(&target).exits(0);
    assert_eq!(numbers(), [1, 2, 3, 4]);
    cluster.restore(&later).exits(0);
    assert_eq!(numbers(), [1, 2, 3, 4, 5]);
    assert!(NODES.iter().all(|node| lab.succeeds(node, &format!("test -e {STATE}/catalog"))));
}
