//! Tests a network partition in which the node that runs the service is fenced. `soak/variations` lets it win.

use std::thread::sleep;

use crate::lab::harness::Lab;
use crate::lab::timing::failover::{SERVICE, VIP, deploy};
use crate::lab::timing::partition_safety::{OBSERVATION_TIME, end_hang_of_fencing, partition_under_load, reconnect};

/// Asserts that a fenced node boots, but neither starts the service nor fences the node that it cannot reach.
#[track_caller]
pub fn assert_waits_alone(lab: &Lab, node: &str, other: &str) {
    lab.wait_until_booted(node);
    lab.assert_never_two_owners(|| sleep(OBSERVATION_TIME));
    assert!(!lab.can_write_to_volume(node), "{node} can write to the volume although it cannot reach the other node");
    assert_eq!(lab.owner(other, SERVICE).as_deref(), Some(other));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn no_rows_are_lost_if_the_active_node_is_fenced_late_in_a_partition() {
    let (lab, spec) = deploy(&[]);
    lab.block_hypervisor("node01");
    lab.set_hypervisor_mode("hangs");
    let log = partition_under_load(&lab, "node02", |_| {
        end_hang_of_fencing(&lab);
        lab.wait_for_service_on("node02", SERVICE);
    });
    log.assert_no_rows_lost(&lab, VIP);
    assert_waits_alone(&lab, "node01", "node02");
    reconnect(&lab, &spec, "node02");
    log.assert_no_rows_lost(&lab, VIP);
    lab.keep_for_next_test();
}
