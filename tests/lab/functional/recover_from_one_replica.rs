//! Tests disaster recovery: all nodes lose power, and one of two does not come back. After an administrator has
//! confirmed that the other node is off, the service starts from the only remaining replica.

use std::time::{Duration, Instant};

use crate::lab::harness::report;
use crate::lab::timing::failover::{SERVICE, VIP, deploy};

const COUNT: &str = "SELECT count(*) FROM kept";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_is_recovered_on_a_drained_node_after_the_loss_of_the_other_node() {
    let (lab, spec) = deploy(&[]);
    lab.psql(VIP, "CREATE TABLE kept AS SELECT generate_series(1, 1000) AS n");
    lab.bricklayer(&["node", "drain", "node01", &spec]).exits(0);
    lab.run(&["cut", "node02"]).exits(0);
    lab.set_hypervisor_mode("refuses");
    let recover = ["service", "recover", SERVICE, "--from", "node01", "--off", "node02", &spec];
    lab.bricklayer(&recover).exits(0).prints("service service01: started on node01");
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn after_a_total_power_loss_the_service_is_recovered_without_the_lost_node() {
    let (lab, spec) = deploy(&[]);
    lab.psql(VIP, "CREATE TABLE kept AS SELECT generate_series(1, 1000) AS n");
    lab.run(&["cut", "node01", "node02"]).exits(0);
    lab.set_hypervisor_mode("refuses");
    lab.run(&["boot", "node01"]).exits(0);
    lab.wait_until_booted("node01");

    // `status` names the command that unblocks the cluster.
    lab.wait_until("node01", "systemctl is-active --quiet pacemaker");
    lab.bricklayer(&["status", &spec]).exits(2).prints("node confirm-off");
    let refused = lab.bricklayer(&["node", "confirm-off", "node01", "--off", "node01", &spec]);
    refused.exits(3).prints("node01 answers, so it is not off");
    lab.bricklayer(&["node", "confirm-off", "node02", &spec]).exits(1);
    lab.bricklayer(&["node", "confirm-off", "node02", "--off", "node02", &spec])
        .exits(0)
        .prints("goes on without node02");
    lab.wait_until_within(
        Duration::from_secs(120),
        "node01",
        "crm_mon -1 --output-as=xml | grep -q 'resource id=\"healgate-data00\".*role=\"Started\"'",
    );
    assert_eq!(lab.owner("node01", SERVICE), None, "the service started although its replica may be stale");
    lab.bricklayer(&["status", &spec]).exits(2).prints("node02 is not available");

    let recover = ["service", "recover", SERVICE, "--from", "node01", "--off", "node02", &spec];
    let began = Instant::now();
    lab.bricklayer(&recover).exits(0).prints("service service01: started on node01");
    report(&format!("recovered in {:.1} s", began.elapsed().as_secs_f64()));
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
    lab.bricklayer(&recover).exits(0);

    // The lost node is repaired. The data on its disk is older, and bricklayer does not touch it until an administrator
    // deletes it.
    lab.set_hypervisor_mode("works");
    lab.run(&["boot", "node02"]).exits(0);
    lab.wait_until_booted("node02");
    lab.bricklayer(&["apply", "--yes", "--timeout", "15s", &spec]).prints("is no longer a brick of volume data00");
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
    lab.sh("node02", "rm -rf /glvol00/brick");
    lab.apply(&spec).exits(0);
    lab.assert_healed("data00");
    assert_eq!(lab.plan(&spec).code, 0);
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
}
