//! Tests that the default ping-timeout leaves a reserve for a fence device that is slower than expected.

use crate::lab::harness::Lab;
use crate::lab::timing::failover::{SERVICE, VIP, deploy};
use crate::lab::timing::partition_safety::{SHORT_PING_TIMEOUT, limit_to_one_action, partition_under_load};

/// Reads the heal gate's fencing deadline in milliseconds. After it, an isolated node may have written to its own
/// replica only, so a failover is unsafe.
fn configured_fencing_deadline_ms(lab: &Lab) -> u64 {
    let patience = lab.sh("node01", "crm_resource --resource healgate-data00 --get-parameter patience");
    patience.trim().parse().expect("a number of milliseconds")
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_still_fails_over_if_fencing_takes_ten_seconds_longer_than_tested() {
    // In the cluster of the previous test, the survivor would always be the DC already, which is the easier case.
    let (lab, _) = deploy(&[SHORT_PING_TIMEOUT]);
    let short = configured_fencing_deadline_ms(&lab);
    // The mounted volume keeps the short ping-timeout until the service restarts.
    let spec = lab.spec_from("postgres-ha-tuned.yaml", &[]);
    lab.apply(&spec).exits(0);
    assert_eq!(configured_fencing_deadline_ms(&lab), short);
    lab.bricklayer(&["service", "restart", SERVICE, &spec]).exits(0);
    lab.apply(&spec).exits(0);
    assert!(configured_fencing_deadline_ms(&lab) >= short + 10_000);

    // Without a notification, the agent's monitor must detect the end of fencing in time.
    limit_to_one_action(&lab);
    lab.block_hypervisor("node01");
    lab.set_hypervisor_mode("slow");
    let log = partition_under_load(&lab, "node02", |_| lab.wait_for_service_on("node02", SERVICE));
    log.assert_no_rows_lost(&lab, VIP);
}
