//! Tests disaster recovery: all nodes lose power, and one of two does not come back. The mail of the other node has the
//! command that starts the service from the only remaining replica.

use std::time::Instant;

use crate::lab::harness::inbox::Inbox;
use crate::lab::harness::{FinishedCommand, Lab, report};
use crate::lab::timing::failover::{SERVICE, VIP, apply_and_assert_recovered, deploy_on};

pub const COUNT: &str = "SELECT count(*) FROM kept";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn after_a_total_power_loss_the_mail_leads_to_a_running_service_without_the_lost_node() {
    let lab = Lab::up_with_database();
    let section = Inbox::open(&lab).with_chats().section;
    let (lab, spec) = deploy_on(lab, &[("\nservices:", &format!("\n{section}services:"))]);
    let mut inbox = Inbox::open(&lab).with_chats();
    black_out(&lab);

    let mail = inbox.next_message();
    assert!(mail.lines().next().unwrap().contains(": service01 is down (node02 has not come back"), "{mail}");
    assert_eq!(mail.matches("cluster recover").count(), 1, "{mail}");
    let command = mail.split_once("Type this on the computer").unwrap().1.lines().nth(2).unwrap().trim();
    assert_eq!(lab.owner("node01", SERVICE), None, "the service started although its replica may be stale");
    lab.shell(&format!("{command} --yes")).exits(1).prints("add `--off node02`");
    let began = Instant::now();
    let recovered =
        lab.shell(&format!("echo node02 | script -qec \"$0 {}\" /dev/null", &command["bricklayer ".len()..]));
    recovered.exits(0).prints("while node01 was offline are lost").prints("service01 runs on node01");
    report(&format!("recovered in {:.1} s", began.elapsed().as_secs_f64()));
    assert_eq!(lab.psql(VIP, COUNT).trim(), "1000");
    lab.shell(command).exits(0).prints("there is nothing to recover");
    assert_eq!(lab.current_replica("node01", "data00"), "node01");
    assert!(fenced_nodes(&lab.bricklayer(&["status", "-o", "json", &spec])).is_empty(), "a confirmation has counted");
    lab.psql(VIP, "INSERT INTO kept SELECT generate_series(1001, 2000)");

    // The lost node is repaired. Its replica is outdated, and is resynced although it was current when the node failed.
    lab.set_hypervisor_mode("works");
    lab.run(&["boot", "node02"]).exits(0);
    lab.wait_until_booted("node02");
    apply_and_assert_recovered(&lab, &spec);
    assert_eq!(lab.psql(VIP, COUNT).trim(), "2000");
    lab.bricklayer(&["node", "drain", "node01", &spec]).exits(0);
    assert_eq!(lab.psql(VIP, COUNT).trim(), "2000");
}

/// The nodes whose fencing has worked, according to `status -o json`.
pub fn fenced_nodes(status: &FinishedCommand) -> Vec<String> {
    let status: serde_json::Value = serde_json::from_str(&status.stdout).unwrap();
    let fenced = status["manager"]["fencing"].as_array().unwrap().iter().filter(|it| it["hasWorked"] == true);
    fenced.map(|it| it["node"].as_str().unwrap().to_owned()).collect()
}

/// Writes 1000 rows, cuts the power of both nodes and of their fence device, and boots node01.
#[track_caller]
pub fn black_out(lab: &Lab) {
    lab.psql(VIP, "CREATE TABLE kept AS SELECT generate_series(1, 1000) AS n");
    lab.run(&["cut", "node01", "node02"]).exits(0);
    lab.set_hypervisor_mode("refuses");
    lab.run(&["boot", "node01"]).exits(0);
    lab.wait_until_booted("node01");
}
