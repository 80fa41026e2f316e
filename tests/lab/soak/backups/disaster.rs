//! Tests restores after the loss of all nodes, and without bricklayer.

use std::thread::sleep;
use std::time::Duration;

use super::commands_by_hand;
use crate::lab::functional::backups::{BackedUp, NODES, text_of};
use crate::lab::harness::{Client, Release, now, report};
use crate::lab::timing::failover::{STEADY_TIME, VIP};
use crate::lab::timing::lockstep::with_image::WITH_IMAGE;

/// The documentation promises the rows that are older than a minute and the time for one upload.
const MAY_BE_LOST: Duration = Duration::from_secs(65);

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn bare_machines_get_every_archived_row_of_an_image_from_s3() {
    let cluster = BackedUp::boot(Release::Trixie, "s3");
    cluster.edit(WITH_IMAGE.0, WITH_IMAGE.1);
    cluster.run("apply --yes").exits(0);
    cluster.wait_for_backups(1);
    let lab = &cluster.lab;
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    cluster.fail_over();
    cluster.settle();
    sleep(MAY_BE_LOST + STEADY_TIME);
    let destroyed = now();
    lab.run(&["destroy", NODES[0], NODES[1]]).exits(0);
    let log = client.stop();

    lab.run(&["up", "--bare", NODES[0], NODES[1]]).exits(0);
    lab.add_host_names();
    let password = std::fs::read_to_string(lab.path("password")).unwrap();
    cluster.set_password("wrong");
    cluster.run("apply --yes").exits(1).prints("the password does not open");
    cluster.set_password(&password);
    cluster.run("apply --yes").exits(3).prints("another database").prints("--to latest");
    cluster.run("backup run nightly").exits(3);
    cluster.restore("latest").exits(0);
    log.until(destroyed - MAY_BE_LOST).assert_no_rows_lost(lab, VIP);
    let missed = format!("SELECT '{}' - max(at) FROM rows", text_of(destroyed));
    report(&format!("the restore misses the last {}", lab.psql(VIP, &missed)));
    cluster.run("apply --yes").exits(0);
    cluster.wait_for_backups(2);
    cluster.run("backup verify nightly").exits(0);
    cluster.run("status").exits(0).prints("healthy");
    cluster.fail_over();
    log.until(destroyed - MAY_BE_LOST).assert_no_rows_lost(lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_runbook_restores_with_pgbackrest_alone_and_a_later_restore_undoes_that() {
    let cluster = BackedUp::deploy(Release::Bookworm);
    let lab = &cluster.lab;
    let insert = |number: u32| {
        lab.psql(VIP, &format!("CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES ({number})"));
        sleep(Duration::from_secs(1));
        now()
    };
    let numbers = || lab.query_numbers(VIP, "SELECT n FROM t").into_iter().collect::<Vec<_>>();
    let (first, second) = (insert(1), insert(2));
    insert(3);
    cluster.run("backup verify nightly").exits(0);
    let (node, time) = (cluster.nodes().0, text_of(first).replace('T', " ").replace('Z', "+00"));
    for command in commands_by_hand(&cluster) {
        lab.sh(node, &command.replace("TIME", &format!("{}+00", &time[..26])));
    }
    assert_eq!(numbers(), [1]);
    insert(4);
    cluster.restore("latest").exits(0);
    assert_eq!(numbers(), [1, 4]);
    cluster.restore(&text_of(second)).exits(0);
    assert_eq!(numbers(), [1, 2]);
    cluster.run("apply --yes").exits(0);
}
