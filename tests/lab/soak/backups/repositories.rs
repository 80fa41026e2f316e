//! Tests a database whose repositories are unreachable, behind or full.

use crate::lab::functional::backups::{BackedUp, SCHEDULED_WITHIN, text_of};
use crate::lab::harness::now;
use crate::lab::timing::failover::{SERVICE, VIP};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_far_repository_that_is_down_does_not_hold_up_the_near_one_and_a_full_one_is_freed() {
    let cluster = BackedUp::with_database("ssh");
    let lab = &cluster.lab;
    cluster.limit_repository();
    cluster.deploy_with_offsite(lab.run(&["repository", "s3"]).exits(0).stdout.trim());
    let node = cluster.nodes().1;
    let insert = |number| {
        cluster.insert(number);
        lab.psql(VIP, "SELECT pg_switch_wal()");
    };
    lab.run(&["repository", "s3", "off"]).exits(0);
    (1..=3).for_each(insert);
    cluster.run("backup run nightly").exits(0);
    // The next node continues where the near archive ends.
    cluster.run(&format!("service relocate {SERVICE} --to {node}")).exits(0);
    lab.sh(node, "ls /gldata00/pgsql/pg_wal/archive_status/bricklayer/nightly/*");
    lab.run(&["repository", "s3"]).exits(0);
    cluster.run("backup run nightly").exits(0);
    cluster.run("backup verify offsite").exits(0);

    // A restore takes the files that wait for the archive from the volume.
    cluster.in_repository("cat /dev/zero >filler || :");
    (4..=5).for_each(insert);
    let time = text_of(now());
    insert(6);
    assert_eq!(cluster.numbers_beside("nightly", &time), (1..=5).collect());
    cluster.run("backup run nightly").exits(1);
    cluster.fail_for_weeks(node);
    cluster.run("backup run nightly").exits(0);
    assert_eq!(cluster.listed("nightly").len(), 2);
    lab.wait_until_within(SCHEDULED_WITHIN, node, "! ls /gldata00/pgsql/pg_wal/archive_status/*.ready");
    cluster.run("backup verify nightly").exits(0);
}
