//! Takes down the network of the floating address, first on one node and then on both.

use std::thread::sleep;

use super::power::TunedCluster;
use crate::lab::harness::{now, report};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_leaves_a_node_without_its_link_and_survives_the_reboot_of_a_switch() {
    let cluster = TunedCluster::in_lockstep(&[("failback: true", "failback: false")]);
    let lab = &cluster.lab;
    let link = |node, state| _ = lab.run(&["link", node, state, "management"]).exits(0);
    let has_link = |node, value| {
        let query = format!("attrd_updater --query --name ethmonitor-management --node {node}");
        lab.wait_until("node02", &format!("{query} | grep -q 'value=\"{value}\"'"));
    };
    lab.psql(VIP, "CREATE TABLE t AS SELECT 1 AS n");

    let began = now();
    link("node01", "down");
    lab.wait_for_service_on("node02", SERVICE);
    report(&format!("the service moved {:.0?} after the loss of its link", began.elapsed().unwrap()));
    assert_eq!(lab.psql(VIP, "SELECT n FROM t").trim(), "1");

    link("node02", "down");
    has_link("node02", 0);
    sleep(STEADY_TIME);
    assert_eq!(lab.owner("node02", SERVICE).as_deref(), Some("node02"));

    for node in NODES {
        link(node, "up");
    }
    for node in NODES {
        has_link(node, 1);
    }
    lab.wait_until("node01", &format!("pg_isready -h {VIP}"));
    cluster.run("apply --yes").exits(0);
    cluster.run("status").exits(0);
    cluster.assert_nobody_was_fenced();
}
