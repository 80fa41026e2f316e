//! Tests a network partition in which the node that runs the service fences the other one.

use crate::lab::timing::active_partition::assert_waits_alone;
use crate::lab::timing::failover::{VIP, deploy};
use crate::lab::timing::partition_safety::{database_start_time, partition_under_load, reconnect};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn in_a_partition_the_active_node_wins_the_fencing_race_and_keeps_its_service() {
    let (lab, spec) = deploy(&[]);
    let since = database_start_time(&lab);
    let log = partition_under_load(&lab, "node01", |_| lab.wait_until_fenced("node01", "node02"));
    log.assert_no_rows_lost(&lab, VIP);
    assert_eq!(log.sessions(), 1, "the client has lost its session");
    assert_waits_alone(&lab, "node02", "node01");
    reconnect(&lab, &spec, "node01");
    assert_eq!(database_start_time(&lab), since);
    log.assert_no_rows_lost(&lab, VIP);
}
