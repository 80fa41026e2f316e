//! Causes a split-brain with slow fencing and a ping-timeout that `validate` would reject, and resolves it.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::Lab;
use crate::lab::timing::failover::{SERVICE, apply_and_assert_recovered};
use crate::lab::timing::heal_gate::deploy_without_lockstep;
use crate::lab::timing::partition_safety::{database_start_time, partition_under_load};

/// Fencing so slow that a client with a short ping-timeout gives up the unresponsive brick before its node is off.
const SLOW_FENCING: [(&str, &str); 1] = [("username: root}", "username: root, pcmk_delay_base: 5s}")];

/// Makes clients give up an unresponsive brick too early.
fn shorten_ping_timeout(lab: &Lab, spec: &str) {
    lab.gluster("volume set data00 network.ping-timeout 3");
    lab.sync_configuration(&["node01", "node02"]);
    // A mounted volume keeps the ping-timeout that it was mounted with.
    lab.bricklayer(&["service", "restart", SERVICE, spec]).exits(0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_split_brain_is_contained_and_resolved_while_the_service_runs() {
    let (lab, spec) = deploy_without_lockstep(&SLOW_FENCING);
    shorten_ping_timeout(&lab, &spec);
    lab.block_hypervisor("node01");
    partition_under_load(&lab, "node02", |_| lab.wait_for_service_on("node02", SERVICE));
    lab.wait_until_booted("node01");
    let since = database_start_time(&lab);
    lab.run(&["link", "node02", "up", "storage", "cluster"]).exits(0);

    sleep(BRICK_START_TIME);
    lab.sh("node01", "! systemctl is-active --quiet glusterd");
    lab.sh("node01", "journalctl -u glusterd -b | grep -q 'volume data00 is in split-brain'");
    lab.bricklayer(&["status", &spec])
        .exits(2)
        .prints("each replica of volume data00 has changes that the other lacks");
    lab.bricklayer(&["plan", &spec]).prints("volume data00 is in split-brain");
    assert_eq!(database_start_time(&lab), since, "the database was restarted");

    let recover = ["service", "recover", SERVICE, "--from", "node02", &spec];
    lab.bricklayer(&recover).exits(1).prints("--discard node01");
    lab.bricklayer(&[&recover[..], &["--discard", "node01"]].concat()).exits(0).prints("started on node02");
    assert_eq!(database_start_time(&lab), since);
    lab.sh("node01", "rm -rf /glvol00/brick");
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec]).exits(0);
    apply_and_assert_recovered(&lab, &spec);
}

/// After this time, a node that has booted would have started its bricks.
const BRICK_START_TIME: Duration = Duration::from_secs(25);
