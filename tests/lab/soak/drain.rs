//! Tests maintenance while a client inserts rows: each node is drained, powered off and resumed. No row may be lost,
//! and only draining the active node may interrupt the service.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::lab::harness::{Client, Lab, now, report};
use crate::lab::timing::failover::{MAX_OUTAGE, MAX_RESYNC_PAUSE, SERVICE, STEADY_TIME, VIP, deploy};

/// The longest allowed interruption while the node that does not run the service is drained.
const MAX_PAUSE: Duration = Duration::from_secs(2);
/// Succeeds if no daemon of the cluster is running.
const NO_DAEMON_RUNS: &str = "\
for daemon in glusterd glusterfsd corosync pacemakerd; do if pgrep -x $daemon; then exit 1; fi; done
! pgrep -f '[g]lustershd'";

/// Runs `bricklayer node VERB` and reports how long it took.
#[track_caller]
fn run_node_command(lab: &Lab, verb: &str, node: &str, spec: &str, expected: &str) {
    let began = Instant::now();
    lab.bricklayer(&["node", verb, node, spec]).exits(0).prints(expected);
    report(&format!("{verb} {node} in {:.1} s", began.elapsed().as_secs_f64()));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn draining_and_resuming_each_node_under_load_loses_no_rows() {
    let (lab, spec) = deploy(&[]);
    let client = Client::start(&lab, VIP);
    sleep(STEADY_TIME);

    let left = now();
    run_node_command(&lab, "drain", "node02", &spec, "node02 is drained and can be switched off");
    lab.sh("node02", NO_DAEMON_RUNS);
    let resume = format!("`bricklayer node resume node02 {spec}` brings it back");
    lab.bricklayer(&["status", "-v", &spec]).exits(2).prints(&resume);
    lab.bricklayer(&["apply", "--yes", &spec]).exits(3).prints("node02 is drained");
    lab.sh("node02", NO_DAEMON_RUNS);
    lab.bricklayer(&["node", "drain", "node01", &spec]).exits(3).prints("cannot run on another node");
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    let resumed = now();
    run_node_command(&lab, "resume", "node02", &spec, "node02 is back");
    let back = now();
    lab.assert_healed_after_move();
    assert_eq!(lab.plan(&spec).code, 0);

    // Now the active node, which is also powered off in between.
    run_node_command(&lab, "drain", "node01", &spec, "node01 is drained and can be switched off");
    lab.sh("node01", NO_DAEMON_RUNS);
    assert_eq!(lab.owner("node02", SERVICE).as_deref(), Some("node02"));
    lab.run(&["cut", "node01"]).exits(0);
    lab.run(&["boot", "node01"]).exits(0);
    lab.wait_until_booted("node01");
    lab.bricklayer(&["apply", "--yes", "--timeout", "10s", &spec]).exits(3).prints("node01 is drained");
    assert_eq!(lab.owner("node02", SERVICE).as_deref(), Some("node02"), "the service moved back when node01 booted");
    run_node_command(&lab, "resume", "node01", &spec, "node01 is back");
    lab.wait_for_service_on("node01", SERVICE);
    sleep(STEADY_TIME);
    let log = client.stop();
    log.assert_no_rows_lost(&lab, VIP);
    lab.assert_healed_after_move();
    assert_eq!(lab.plan(&spec).code, 0);
    let outage = log.longest_outage_between(left, resumed);
    let resync = log.longest_outage_between(resumed, back);
    report(&format!(
        "longest outage: {:.1?} while node02 was drained, {:.1?} while it was resumed, {:.1?} overall",
        outage.duration,
        resync.duration,
        log.longest_outage().duration
    ));
    assert!(outage.duration < MAX_PAUSE, "an outage of {:?} while node02 was drained", outage.duration);
    assert!(resync.duration < MAX_RESYNC_PAUSE, "an outage of {:?} while node02 was resumed", resync.duration);
    assert!(log.longest_outage().duration < MAX_OUTAGE);
    let status = lab.sh("node02", "crm_mon -1 --output-as=xml");
    assert!(!status.contains("fence_event"), "a drained node was fenced: {status}");
}
